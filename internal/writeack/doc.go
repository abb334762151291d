// Package writeack decides when a write may be acknowledged: it waits until enough peers have a
// complete copy of a pin, and replaces holders that fail meanwhile (INV-COPIES).
//
// It uses only requests that every release answers, so it works under a leader of an earlier one.
package writeack
