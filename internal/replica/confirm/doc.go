// Package confirm has the holders of a pin hash their copies before another peer drops its own (INV-INTACT). Their
// status is not enough: a block can be corrupt for a month before a scrub reads it.
package confirm
