// Package relay lets bitswap's server send blocks that other members store.
//
// The server has a few workers for all its peers, so they wait only briefly for a block, and not at all while
// one is overdue. The server remembers the wants that it could not satisfy, and the relay reminds it of them.
package relay
