// Package delta sends each message of a stream as its differences from the messages before it. That suits
// heartbeats and reports, which repeat almost all of their bytes. See docs/internals/decisions/connections.md.
package delta
