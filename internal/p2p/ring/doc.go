// Package ring chooses the members to which a peer stays connected, so that the number of
// connections in an idle cluster is linear in its size.
package ring
