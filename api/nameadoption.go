package api

import "github.com/libp2p/go-libp2p/core/peer"

// NameAdoption is a request to move an IPNS key from a peer's IPFS node to the cluster.
type NameAdoption struct {
	Peer  peer.ID
	Label string // of the owned name
	Key   string // the key's name in the node, if it differs from Label
}
