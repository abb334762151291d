//go:build race

package dag

// raced reports whether the race detector is on.
const raced = true
