// Package drainwarning warns of what stays behind on a peer's IPFS node when a drain moves its
// cluster pins to other peers: the node's own pins and its IPNS keys.
package drainwarning
