// Package simnode has the in-memory libp2p host, bitswap and keystore on which the simulation runs the
// embedded IPFS node. An idle node costs no goroutine and no timer here.
package simnode
