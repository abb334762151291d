// Package alertlog keeps a persistent history of the alerts that a peer has seen, with their start
// and end times.
package alertlog
