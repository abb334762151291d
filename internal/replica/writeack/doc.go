// Package writeack decides when a write may be acknowledged: it waits until enough of a pin's
// holders (the peers that it is allocated to) have a complete copy, and replaces holders that fail
// meanwhile (INV-COPIES).
//
// It uses only requests that every release answers, so it works under a leader of an earlier one.
package writeack
