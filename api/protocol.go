package api

// Protocol IDs on the cluster's libp2p hosts.
const (
	RPCProtocol    = "/holdfast/rpc/1"    // RPC between members
	BlocksProtocol = "/holdfast/blocks/1" // pushing the blocks of an add to other members
	ReadsProtocol  = "/holdfast/reads/1"  // confirming the leader for consistent reads
	LendProtocol   = "/holdfast/lend/1"   // fetching blocks from other members
	JoinProtocol   = "/holdfast/join/1"   // requests from non-members, such as joining
	HTTPProtocol   = "/libp2p-http"       // the HTTP APIs over libp2p, as in IPFS Cluster
)
