// Package nodeseam declares what the simulation replaces in the embedded IPFS node, so that it runs
// without sockets and real files, and what the daemon shares with it.
// It is internal so that package node exports none of it.
package nodeseam
