package ops

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// maxSearched is the most blocks in a BlockSearch.
const maxSearched = 512

// BlockSearch lists blocks that a peer has not found.
type BlockSearch struct {
	Blocks []api.Cid
	Delay  time.Duration // how long the leader may collect the searches of other peers
}

// BlockFinding is the result of a BlockSearch. Its zero value says that some member has not answered.
type BlockFinding struct {
	Holder []byte // the ID of an IPFS node that has one of the blocks
	// DeniedBy is set if no node that is up has any. It is the SHA-256 of the sorted IDs of those nodes.
	DeniedBy []byte
}

// SearchBlocks is sent by the peers of a large cluster.
var SearchBlocks = operation.Op[BlockSearch, BlockFinding]{
	Name: "Fetches.Search", ReadOnly: true, Roles: operation.Members, Scope: api.ScopeAdmin,
	Summary: "Asks every member for some blocks, and names one that has any of them.",
	Validate: func(s BlockSearch) error {
		if len(s.Blocks) > maxSearched || slices.Contains(s.Blocks, api.Cid{}) {
			return api.Errorf(api.CodeInvalid, "the search has an empty CID, or too many; send at most %d", maxSearched)
		}
		return nil
	},
}
