package daemon

import (
	"context"
	"iter"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// clusterHandler implements rpc.Cluster.
type clusterHandler struct {
	cluster.Leader
	memberHandler
	whereabouts func(peer.ID) api.Member
}

type memberHandler interface {
	LocalID(context.Context) (api.ID, error)
	IsMember(context.Context, peer.ID) (bool, error)
}

func (a clusterHandler) Whereabouts(_ context.Context, id peer.ID) (api.Member, error) {
	return a.whereabouts(id), nil
}

// joinHandler implements rpc.Joiner.
type joinHandler struct {
	rpc.Joiner
	leaderless func(peer.ID) // notes that the caller has no leader, which is why peers call Standing
}

func (j joinHandler) Standing(ctx context.Context, id peer.ID) (api.Standing, error) {
	j.leaderless(id)
	return j.Joiner.Standing(ctx, id)
}

// roleOf returns the RPC role of another peer.
func (d *Daemon) roleOf(id peer.ID) rpc.Role {
	if !d.trust.IsMember(id) {
		return rpc.Stranger
	}
	if leader, led := d.log.Leader(); led && leader == id {
		return rpc.Leader
	}
	if slices.ContainsFunc(d.log.Members(), func(m api.RaftMember) bool { return m.ID == id && m.Voter }) {
		return rpc.Voter
	}
	return rpc.Learner
}

// ownNode lets other peers work with this peer's node.
type ownNode struct{ *Daemon }

func (b ownNode) LocalRepoStat(ctx context.Context) (api.RepoStat, error) {
	return b.cluster.LocalRepoStat(ctx)
}

func (b ownNode) LocalRepoGC(ctx context.Context) (api.RepoGC, error) {
	return b.cluster.LocalRepoGC(ctx)
}

func (b ownNode) CollectGarbage(ctx context.Context, emit func(api.RepoGCKey)) error {
	return b.cluster.CollectGarbage(ctx, emit)
}

func (b ownNode) Lease(ctx context.Context) (func(), error) { return b.node.Lease(ctx) }
func (b ownNode) Sync(ctx context.Context) error            { return b.node.Sync(ctx) }

// Blocks reads from the local store only. Receivers verify the blocks and request a corrupt one
// again on its own, so a single block is verified here, which detects the corruption.
func (b ownNode) Blocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	if len(wanted) == 1 {
		return contract.EachBlock(ctx, wanted, b.node.LocalBlock)
	}
	return b.node.LentBlocks(ctx, wanted)
}

// probeTargets returns the peers whose exit must be noticed quickly: all others on the leader, the
// leader on a follower, and none while the leader is unknown.
func probeTargets(self peer.ID, log *consensus.Log) []peer.ID {
	leader, known := log.Leader()
	switch {
	case !known:
		return nil
	case leader != self:
		return []peer.ID{leader}
	}
	return slices.DeleteFunc(memberIDs(log.Members()), func(id peer.ID) bool { return id == self })
}

// lenders are the other peers that may have what a peer's gateway is asked for.
func lenders(d *Daemon) blocktransfer.Lenders {
	return blocktransfer.Lenders{Ask: d.remote.Blocks, Up: func() (up []peer.ID, all bool) {
		return candidates(d.ID(), memberIDs(d.log.Members()), d.monitor.View())
	}, WithNode: func(node peer.ID) peer.ID {
		for _, v := range d.monitor.View() {
			if v.Report.IPFS == node && !v.State.Lost() {
				return v.Report.Peer
			}
		}
		return ""
	}}
}

// candidates returns the other members that are not known to be down, and whether that is all of
// them. A member without a report yet is included.
func candidates(self peer.ID, members []peer.ID, views []api.PeerView) (up []peer.ID, all bool) {
	all = len(members) > 0 // otherwise the membership is not known yet
	for _, id := range members {
		down := slices.ContainsFunc(views, func(v api.PeerView) bool { return v.Report.Peer == id && v.State.Lost() })
		switch {
		case id == self:
		case down:
			all = false
		default:
			up = append(up, id)
		}
	}
	return up, all
}

// PutBlocks verifies blocks from another peer against their CIDs and stores them.
func (b ownNode) PutBlocks(ctx context.Context, batch []api.Block) error {
	verified := make([]blocks.Block, 0, len(batch))
	for _, in := range batch {
		sum, err := in.Cid.Prefix().Sum(in.Data)
		if err != nil {
			return api.Errorf(api.CodeInvalid, "block %s: %w", in.Cid, err)
		}
		if !sum.Equals(in.Cid.Cid) {
			return api.Errorf(api.CodeInvalid, "block %s is corrupt: its content has CID %s", in.Cid, sum)
		}
		block, err := blocks.NewBlockWithCid(in.Data, in.Cid.Cid)
		if err != nil {
			return err
		}
		verified = append(verified, block)
	}
	return b.node.PutBlocks(ctx, verified)
}

// openDestination begins to send blocks of an add to a peer, or to ourselves.
func (d *Daemon) openDestination(ctx context.Context, to peer.ID) (adder.Destination, error) {
	if to == d.ID() {
		return &localDestination{node: d.node, sync: func() error { return d.node.Sync(ctx) }}, nil
	}
	return remoteDestination{d.remote.OpenBlocks(ctx, to)}, nil
}

type remoteDestination struct{ *rpc.BlockStream }

func (r remoteDestination) Put(_ context.Context, batch []api.Block) error {
	return r.BlockStream.Put(batch)
}

func (r remoteDestination) Close() bool { return r.BlockStream.Close() != nil || r.Broke() }

// localDestination writes to this peer's own node. The importer has just
// hashed the blocks, so they are not verified again.
type localDestination struct {
	node Node
	sync func() error
}

func (l *localDestination) Put(ctx context.Context, batch []api.Block) error {
	out := make([]blocks.Block, 0, len(batch))
	for _, in := range batch {
		block, err := blocks.NewBlockWithCid(in.Data, in.Cid.Cid)
		if err != nil {
			return err
		}
		out = append(out, block)
	}
	return l.node.PutBlocks(ctx, out)
}

func (l *localDestination) Flush() error { return l.sync() }

// Close has nothing to do: the add itself holds the lease of this peer.
func (l *localDestination) Close() bool { return false }

// Holders returns the IPFS nodes that probably have a pin's blocks: those of the other allocated
// peers, and the pin's origins.
func Holders(views []api.PeerView, self peer.ID, pin api.Pin) []peer.AddrInfo {
	var out []peer.AddrInfo
	for _, view := range views {
		r := view.Report
		if r.Peer == self || r.IPFS == "" || view.State.Lost() || !pin.AllocatedTo(r.Peer) {
			continue
		}
		out = append(out, nodeAddrInfo(r))
	}
	for _, origin := range pin.Origins {
		if info, err := peer.AddrInfoFromP2pAddr(origin); err == nil {
			out = append(out, *info)
		}
	}
	return out
}

func nodeAddrInfo(r api.PeerReport) peer.AddrInfo {
	info := peer.AddrInfo{ID: r.IPFS}
	for _, addr := range r.IPFSAddresses {
		if transport, _ := peer.SplitAddr(addr); transport != nil {
			info.Addrs = append(info.Addrs, transport)
		}
	}
	return info
}

func memberIDs(members []api.RaftMember) []peer.ID {
	var ids []peer.ID
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}
