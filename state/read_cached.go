package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Applied returns the index of the last applied log entry.
func (r *reader) Applied() uint64 { return r.databases.current().cached().meta.Applied }

// ClusterID returns the cluster's ID, or "" before InitClusterCommand is applied.
func (r *reader) ClusterID() string { return r.databases.current().cached().cluster }

// Stats holds the counters that Apply maintains.
type Stats struct {
	Applied    uint64
	Pins       uint64                 // all pins
	Everywhere uint64                 // pins allocated to every peer
	Types      map[api.PinType]uint64 // omits types without pins
	Peers      map[peer.ID]uint64     // pins explicitly allocated to each peer, not counting Everywhere
}

// Stats returns a consistent snapshot of the counters.
func (r *reader) Stats() Stats {
	g := r.databases.current()
	g.mu.RLock()
	defer g.mu.RUnlock()
	meta, peers := g.meta, *g.peers.Load()
	out := Stats{Applied: meta.Applied, Pins: meta.Pins, Everywhere: meta.Everywhere,
		Types: map[api.PinType]uint64{}, Peers: map[peer.ID]uint64{}}
	for number, count := range meta.Types {
		if count > 0 {
			out.Types[layout.TypeNames[statepb.Type(number)]] = count
		}
	}
	for number, count := range g.peerPins {
		if count > 0 {
			out.Peers[peers[number-1]] = count
		}
	}
	return out
}

// Size returns the number of pins.
func (r *reader) Size() uint64 { return r.databases.current().cached().meta.Pins }

// Version returns the highest command version that the cluster has enabled.
func (r *reader) Version() uint32 { return layout.EnabledVersion(r.databases.current().cached().meta) }

// Maintenance returns the cluster-wide maintenance period, or the zero Span if none is set. Each
// member also has its own.
func (r *reader) Maintenance() api.Span { return r.databases.current().cached().ops.maintenance }

// Rebalance returns the most recently requested rebalance. The caller must not modify it.
func (r *reader) Rebalance() api.RebalanceOrder { return r.databases.current().cached().ops.rebalance }

// Policy returns the most recent request to apply a policy to existing pins. The caller must not modify it.
func (r *reader) Policy() api.PolicyOrder { return r.databases.current().cached().ops.policy }

// Members returns the members, sorted by ID.
func (r *reader) Members() ([]api.Member, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return nil, err
	}
	defer r.databases.release(g)
	g.mu.RLock()
	defer g.mu.RUnlock()
	out := make([]api.Member, 0, len(g.members))
	for _, member := range g.members {
		out = append(out, member)
	}
	slices.SortFunc(out, func(a, b api.Member) int { return cmp.Compare(a.ID, b.ID) })
	return out, nil
}

// MembersChanged returns a log index that increases whenever the result of Members changes.
func (r *reader) MembersChanged() uint64 { return r.databases.current().cached().membersChanged }

// Member returns the record of a member and whether the peer is one.
func (r *reader) Member(id peer.ID) (api.Member, bool, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return api.Member{}, false, err
	}
	defer r.databases.release(g)
	g.mu.RLock()
	defer g.mu.RUnlock()
	member, ok := g.members[id]
	return member, ok, nil
}

// Admits returns the error with which a JoinCommand's token would be rejected, or nil. It lets the
// caller reject unauthorized peers without writing to the log.
func (r *reader) Admits(hash [32]byte, id peer.ID, at time.Time) error {
	g, err := r.databases.acquire()
	if err != nil {
		return err
	}
	defer r.databases.release(g)
	g.mu.RLock()
	defer g.mu.RUnlock()
	tok, known := g.tokens[hash]
	_, member := g.members[id]
	if refused := checkToken(tok, known, member, id, at.Unix()); refused != nil {
		return refused
	}
	return nil
}

// Unused reports whether hash is that of a single-use join token that no peer has used yet. It does
// not check the token's expiry.
func (r *reader) Unused(hash [32]byte) (bool, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return false, err
	}
	defer r.databases.release(g)
	g.mu.RLock()
	defer g.mu.RUnlock()
	tok, known := g.tokens[hash]
	return known && !tok.reusable && tok.usedBy == "", nil
}
