// Package capacity decides what a peer does about pins that do not fit on its disk: it tells
// the leader, gives them up, and takes them up again.
package capacity
