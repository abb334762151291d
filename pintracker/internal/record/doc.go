// Package record defines the status record of a pin and its state transitions, including retry
// backoff and queue classes. It does no I/O.
package record
