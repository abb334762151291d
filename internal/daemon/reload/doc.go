// Package reload holds a running peer's settings and applies changes to them: its own on SIGHUP, and the
// cluster-wide ones when their record changes.
package reload
