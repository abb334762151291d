// Package diskmonitor raises alerts when a peer's disks are full, unwritable or hold corrupt data.
package diskmonitor
