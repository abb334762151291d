// Package divergence compares this peer's replica of the pinset with those of the voters, and
// saves and replaces a replica that has diverged from their majority.
package divergence
