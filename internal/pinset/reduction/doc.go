// Package reduction decides who may make an existing pin keep less: an unpin, fewer copies, a weaker code, a
// smaller depth, an earlier expiry or no protection. See docs/internals/decisions/writes.md.
package reduction
