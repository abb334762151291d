//go:build race

package pintracker

// raced reports whether the race detector is on. It slows tests tenfold, so they do fewer iterations.
const raced = true
