// Package adder imports uploaded files and CARs. It builds their blocks, streams them to the
// allocated peers, and pins the roots once the blocks are stored.
package adder
