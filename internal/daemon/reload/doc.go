// Package reload holds a running peer's settings and applies changes to them on SIGHUP.
package reload
