// Package peerfetch gets blocks from the members of a cluster that hold a pin, without bitswap.
package peerfetch
