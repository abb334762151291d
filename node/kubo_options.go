package node

import (
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/peer"
	"go.uber.org/fx"

	"github.com/holdfast-ipfs/holdfast/node/internal/peerread"
)

// extendedRepo carries a node's additions to the fx options registered in init, which Kubo applies
// to all nodes of the process.
type extendedRepo struct {
	repo.Repo
	serves  func(peer.ID, cid.Cid) bool // bitswap's denylist filter; nil without denylists
	members *peerread.Members           // nil if only bitswap supplies missing blocks
}

func init() {
	core.RegisterFXOptionFunc(func(info core.FXNodeInfo) ([]fx.Option, error) {
		return append(info.FXOptions,
			fx.Provide(fx.Annotate(bitswapFilter, fx.ResultTags(`group:"bitswap-options,flatten"`))),
			fx.Decorate(decorateBlocks, readFromMembers)), nil
	})
}
