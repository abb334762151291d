// Package receiver is a peer's side of the restore of a content backup. The client pushes batches of pins
// with their blocks. The peer sends the blocks to the future holders and only then stores the pins, so no
// tracker searches for content, and no peer needs room for everything.
package receiver
