// Package daemon builds one peer from its settings, and starts and stops its components in order.
// It only wires other packages together. Production, tests and the simulation share one
// constructor; Seams lists the dependencies that they can replace.
package daemon
