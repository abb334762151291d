//go:build race

package state_test

// raced is true under the race detector, which is ten times slower. Tests then run fewer
// iterations, since races need concurrency and not repetition.
const raced = true
