package daemon

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/drainwarning"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// clusterHandler implements rpc.Cluster.
type clusterHandler struct {
	cluster.Leader
	memberHandler
	whereabouts func(peer.ID) api.Member
	checkJoin   func(context.Context, api.JoinRequest) error
}

func (h clusterHandler) Join(ctx context.Context, request api.JoinRequest) (api.JoinReply, error) {
	if err := h.checkJoin(ctx, request); err != nil {
		return api.JoinReply{}, err
	}
	return h.Leader.Join(ctx, request)
}

type memberHandler interface {
	LocalID(context.Context) (api.ID, error)
	IsMember(context.Context, peer.ID) (bool, error)
}

func (h clusterHandler) Whereabouts(_ context.Context, id peer.ID) (api.Member, error) {
	return h.whereabouts(id), nil
}

// joinHandler implements rpc.Joiner.
type joinHandler struct {
	rpc.Joiner
	leaderless   func(peer.ID) // records that the caller has no leader, which is why peers call Standing
	restrictions func() api.Restrictions
	checkJoin    func(context.Context, api.JoinRequest) error
	kuboDefaults bool
}

func (j joinHandler) Join(ctx context.Context, request api.JoinRequest) (api.JoinReply, error) {
	if err := j.checkJoin(ctx, request); err != nil {
		return api.JoinReply{}, err
	}
	reply, err := j.Joiner.Join(ctx, request)
	if err == nil && request.Inherits {
		reply.Restrictions = new(j.restrictions())
		reply.KuboDefaults = j.kuboDefaults && request.InheritsDefaults
	}
	return reply, err
}

// access compares this peer's restrictions with those of the other members.
func (d *Daemon) access() join.Access {
	return join.Access{Self: d.ID(), Config: d.opts.Config, WithView: d.monitor.WithView, Users: d.requiresUsers,
		Restored: func() []string { return d.settingsStore().ClosedBeforeRestore() }}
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

// nodeHandler implements rpc.Node and rpc.DrainWarner.
type nodeHandler struct {
	repoHandler
	blocktransfer.Server
	drainwarning.Checker
	keyMover
	node Node
}

type repoHandler interface {
	LocalRepoStat(context.Context) (api.RepoStat, error)
	LocalRepoGC(context.Context) (api.RepoGC, error)
	CollectGarbage(ctx context.Context, emit func(api.RepoGCKey)) error
}

func (h nodeHandler) Lease(ctx context.Context) (func(), error) { return h.node.Lease(ctx) }
func (h nodeHandler) Sync(ctx context.Context) error            { return h.node.Sync(ctx) }
func (h nodeHandler) Connected(context.Context) ([]peer.ID, error) {
	return h.node.Stats().Connected, nil
}

// ConnectedNodes returns the IPFS nodes that a peer's node is connected to.
func (d *Daemon) ConnectedNodes(ctx context.Context, id peer.ID) ([]peer.ID, error) {
	if id == d.ID() {
		return d.node.Stats().Connected, nil
	}
	return d.remote.ConnectedNodes(ctx, id)
}

// probeTargets returns the peers whose exit must be noticed quickly: all others on the leader, the
// leader on a follower, and none while the leader is unknown.
func (d *Daemon) probeTargets() []peer.ID {
	leader, known := d.log.Leader()
	switch {
	case !known:
		return nil
	case leader != d.ID():
		return []peer.ID{leader}
	}
	return slices.DeleteFunc(d.members(), func(id peer.ID) bool { return id == d.ID() })
}

// blockSources returns the means to fetch blocks directly from the other members.
func (d *Daemon) blockSources() blocktransfer.Peers {
	return blocktransfer.Peers{
		Fetch: d.remote.Blocks,
		State: d.remote.FetchState,
		Up:    func() ([]peer.ID, bool) { return blocktransfer.Candidates(d.ID(), d.members(), d.monitor.View()) },
		ByNode: func(node peer.ID) (id peer.ID) {
			d.monitor.WithView(func(views []api.PeerView) { id = blocktransfer.PeerOfNode(views, node) })
			return id
		},
		Holders:    d.holdersOfBlock,
		Health:     d.health.Peers,
		Stripes:    d.readStripes,
		Uncoded:    d.isUncoded,
		LostShards: d.lostShards,
	}
}

// openDestination returns the writer through which an add stores its blocks on the given peer,
// which may be this one.
func (d *Daemon) openDestination(ctx context.Context, to peer.ID) (adder.Destination, error) {
	if to == d.ID() {
		scope := new(writescope.Scope)
		return localDestination{blocktransfer.Server{Store: d.node}, scope, func() error { return d.node.Sync(scope.In(ctx)) }}, nil
	}
	return remoteDestination{d.remote.OpenBlocks(ctx, to)}, nil
}

type remoteDestination struct{ *rpc.BlockStream }

func (r remoteDestination) Put(_ context.Context, batch []api.Block) error {
	return r.BlockStream.Put(batch)
}

func (r remoteDestination) Close() bool { return r.BlockStream.Close() != nil || r.Broke() }

// localDestination writes an add's blocks to this peer's node. The add itself keeps GC from running
// meanwhile.
type localDestination struct {
	server blocktransfer.Server
	scope  *writescope.Scope
	sync   func() error
}

func (l localDestination) Put(ctx context.Context, batch []api.Block) error {
	return l.server.PutUnverified(l.scope.In(ctx), batch)
}
func (l localDestination) Flush() error { return l.sync() }
func (l localDestination) Close() bool  { return false }

func (d *Daemon) members() []peer.ID {
	members := d.log.Members()
	ids := slices.Grow([]peer.ID(nil), len(members))
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}

// completeSize returns the size of a pin in bytes as reported by a peer that has pinned it, or 0.
func completeSize(ctx context.Context, c *cluster.Cluster, id api.Cid) uint64 {
	info, err := c.Status(ctx, id, false)
	if err != nil {
		return 0
	}
	return copies.In(info).Size
}

// lateTransport lets the RPC client exist before the transport, whose services need that client.
type lateTransport struct{ rpc.Transport }
