//go:build race

package daemon

// raceEnabled reports whether the race detector is on, which slows tests tenfold.
const raceEnabled = true
