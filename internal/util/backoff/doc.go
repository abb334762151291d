// Package backoff provides cancellable sleeps and exponential backoff for retry loops.
package backoff
