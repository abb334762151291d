// Package watch polls the holders of unfinished pins for all the parts of a peer that wait for them. The polls
// share one budget, one backoff per pin and one batch per holder. See docs/internals/decisions/watching.md.
package watch
