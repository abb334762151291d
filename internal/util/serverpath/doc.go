// Package serverpath removes the paths of a peer's files, and the remedies that need an operator, from the
// messages that customers read.
package serverpath
