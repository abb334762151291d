// Package node embeds an IPFS node in the peer: a Kubo core and its repository, without Kubo's
// daemon. It implements the interfaces of package contract, and adds its own fetching, garbage
// collection, corruption handling and space limits. See DESIGN.md.
package node
