// Package reduction decides who may make an existing pin keep less: fewer copies, a smaller depth, an earlier
// expiry or no protection. See docs/internals/decisions/writes.md.
package reduction
