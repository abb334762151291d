package node

import (
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/peer"
	"go.uber.org/fx"

	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
	"github.com/holdfast-ipfs/holdfast/node/internal/ipnssync"
	"github.com/holdfast-ipfs/holdfast/node/internal/relay"
)

// extendedRepo carries a node's additions to the fx options registered in init, which Kubo applies
// to all nodes of the process.
type extendedRepo struct {
	repo.Repo
	names   *ipnssync.Names
	provide Provide
	cycle   *announce.Cycle
	denied  *denylist.Lists             // may be nil
	serves  func(peer.ID, cid.Cid) bool // bitswap's denylist filter; nil without denylists
	members *peerread.Members           // nil if only bitswap supplies missing blocks
	relay   *relay.Relay                // may be nil
	seams   *nodeseam.Seams             // may be nil

	retrieval *retrieval
}

func init() {
	core.RegisterFXOptionFunc(func(info core.FXNodeInfo) ([]fx.Option, error) {
		return append(info.FXOptions,
			fx.Provide(fx.Annotate(bitswapFilter, fx.ResultTags(`group:"bitswap-options,flatten"`))),
			fx.Provide(fx.Annotate(traceBlocks, fx.ResultTags(`group:"bitswap-options"`))),
			fx.Provide(fx.Annotate(peerread.ReplyTimeout, fx.ResultTags(`group:"bitswap-options"`))),
			fx.Decorate(newBitswap, renewNewest, decorateBlocks, readFromMembers, filterWrites, relayBlocks, seamExchange, seamRouting)), nil
	})
}

// renewNewest returns the name system that Kubo's republisher gets.
func renewNewest(r repo.Repo, base namesys.NameSystem) namesys.NameSystem {
	if own, _ := r.(extendedRepo); own.names != nil {
		return ipnssync.Renewer{NameSystem: base, Names: own.names}
	}
	return base
}

// publishForUsers replaces the result of renewNewest for the node's APIs. Call it before building them.
func publishForUsers(kubo *core.IpfsNode) {
	kubo.Namesys = ipnssync.Publisher(kubo.Namesys.(ipnssync.Renewer))
}
