package api

// NodeKey is an IPNS key in the IPFS node of one peer.
type NodeKey struct {
	Label string
	Name  string // its /ipns/ name
}
