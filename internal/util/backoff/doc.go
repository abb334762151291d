// Package backoff waits between two tries, and never longer than its context lives.
package backoff
