// Package serverpath removes the paths of a peer's files from the messages that customers read.
package serverpath
