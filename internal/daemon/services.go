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

// answers are what this peer tells others: as the leader, if it leads, and as a
// member.
type answers struct {
	cluster.Leader
	member
	whereabouts func(peer.ID) api.Member
}

// member knows itself and the other members.
type member interface {
	LocalID(context.Context) (api.ID, error)
	IsMember(context.Context, peer.ID) (bool, error)
}

func (a answers) Whereabouts(_ context.Context, id peer.ID) (api.Member, error) {
	return a.whereabouts(id), nil
}

// joiner answers those that are no members, or do not know whether they are.
type joiner struct {
	rpc.Joiner
	leaderless func(peer.ID) // is told who asks, as one does that hears of no leader
}

func (j joiner) Standing(ctx context.Context, id peer.ID) (api.Standing, error) {
	j.leaderless(id)
	return j.Joiner.Standing(ctx, id)
}

// roleOf says what another peer is to this one.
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

// Blocks reads from the node's own store alone: others ask every peer. They compare what they
// get with the CIDs, and ask again for the one block that was wrong; so of one alone it is
// compared here, and damage noticed.
func (b ownNode) Blocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	if len(wanted) == 1 {
		return contract.EachBlock(ctx, wanted, b.node.LocalBlock)
	}
	return b.node.LentBlocks(ctx, wanted)
}

// watched are the peers whose end this one has to notice at once: all others if it
// leads, else the one that does. None: it is not known who leads.
func watched(self peer.ID, log *consensus.Log) []peer.ID {
	leader, known := log.Leader()
	switch {
	case !known:
		return nil
	case leader != self:
		return []peer.ID{leader}
	}
	return slices.DeleteFunc(idsOf(log.Members()), func(id peer.ID) bool { return id == self })
}

// lenders are the other peers that may have what a peer's gateway is asked for.
func lenders(d *Daemon) blocktransfer.Lenders {
	return blocktransfer.Lenders{Ask: d.remote.Blocks, Up: func() (up []peer.ID, all bool) {
		return askable(d.ID(), idsOf(d.log.Members()), d.monitor.View())
	}, WithNode: func(node peer.ID) peer.ID {
		for _, v := range d.monitor.View() {
			if v.Report.IPFS == node && !v.State.Lost() {
				return v.Report.Peer
			}
		}
		return ""
	}}
}

// askable are the other members but for those that are known to be down. One that
// was not heard of yet, such as soon after a start, may well answer.
func askable(self peer.ID, members []peer.ID, views []api.PeerView) (up []peer.ID, all bool) {
	all = len(members) > 0 // else this peer does not know its cluster yet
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

// PutBlocks checks each block against its CID, for it comes from elsewhere.
func (b ownNode) PutBlocks(ctx context.Context, batch []api.Block) error {
	verified := make([]blocks.Block, 0, len(batch))
	for _, in := range batch {
		sum, err := in.Cid.Prefix().Sum(in.Data)
		if err != nil {
			return api.Errorf(api.CodeInvalid, "block %s: %w", in.Cid, err)
		}
		if !sum.Equals(in.Cid.Cid) {
			return api.Errorf(api.CodeInvalid, "block %s arrived damaged: its content has CID %s", in.Cid, sum)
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

// holders are the IPFS nodes that surely or likely have a pin's blocks: those
// of the other peers it is allocated to, and its origins.
func holders(views []api.PeerView, self peer.ID, pin api.Pin) []peer.AddrInfo {
	var out []peer.AddrInfo
	for _, view := range views {
		r := view.Report
		if r.Peer == self || r.IPFS == "" || view.State.Lost() || !pin.AllocatedTo(r.Peer) {
			continue
		}
		out = append(out, ipfsInfo(r))
	}
	for _, origin := range pin.Origins {
		if info, err := peer.AddrInfoFromP2pAddr(origin); err == nil {
			out = append(out, *info)
		}
	}
	return out
}

// ipfsInfo is how to reach a peer's IPFS node.
func ipfsInfo(r api.PeerReport) peer.AddrInfo {
	info := peer.AddrInfo{ID: r.IPFS}
	for _, addr := range r.IPFSAddresses {
		if transport, _ := peer.SplitAddr(addr); transport != nil {
			info.Addrs = append(info.Addrs, transport)
		}
	}
	return info
}

// idsOf are the members by the raft log.
func idsOf(members []api.RaftMember) []peer.ID {
	var ids []peer.ID
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}
