package blocktransfer

import (
	"context"
	"hash/maphash"
	"sync"
	"time"
	"unique"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// rememberedPins is the minimum number of pins whose receivers are kept. Twice as many take 2.4 MB.
	rememberedPins = 50_000
	// lookupTimeout is how long fetches wait for the leader to name the receivers of their pins.
	lookupTimeout = time.Second
)

// Receivers remembers, on the leader, the peers through which the latest pins were requested. A client
// often stores blocks on a peer and then pins them there. The zero value is ready for concurrent use.
type Receivers struct {
	mu         sync.Mutex
	seed       maphash.Seed
	young, old map[uint64]unique.Handle[peer.ID] // by hash of the CID; a full young map replaces the old one
}

// Note records the peer that received a request to pin c.
func (r *Receivers) Note(c api.Cid, receiver peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.young == nil {
		r.seed = maphash.MakeSeed()
	}
	if r.young == nil || len(r.young) >= rememberedPins {
		r.young, r.old = map[uint64]unique.Handle[peer.ID]{}, r.young
	}
	r.young[maphash.String(r.seed, c.KeyString())] = unique.Make(receiver)
}

// Of returns the peer that received the last request to pin c, or "" if it is not remembered.
func (r *Receivers) Of(c api.Cid) peer.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.young == nil {
		return ""
	}
	key := maphash.String(r.seed, c.KeyString())
	if id, known := r.young[key]; known {
		return id.Value()
	}
	if id, known := r.old[key]; known {
		return id.Value()
	}
	return ""
}

// ReceiverLookup reads the leader's Receivers from any peer.
type ReceiverLookup struct {
	Self   peer.ID
	Local  *Receivers
	Leader func() (peer.ID, bool)
	// Remote returns one ID for each CID.
	Remote func(ctx context.Context, leader peer.ID, cids []api.Cid) ([]peer.ID, error)
	// ViewOf returns the reports of the selected members.
	ViewOf func(selected func(peer.ID) bool) []api.PeerView
}

// Nodes returns the IPFS nodes of the peers that received the pins of roots. It omits this peer, lost
// peers and whatever the leader does not tell promptly.
func (l ReceiverLookup) Nodes(ctx context.Context, roots []cid.Cid) map[cid.Cid]peer.ID {
	received := map[peer.ID][]cid.Cid{}
	for i, id := range l.peers(ctx, roots) {
		received[id] = append(received[id], roots[i])
	}
	nodes := make(map[cid.Cid]peer.ID, len(roots))
	for _, view := range l.ViewOf(func(id peer.ID) bool { return id != l.Self && received[id] != nil }) {
		if view.State.Lost() || view.Report.IPFS == "" {
			continue
		}
		for _, root := range received[view.Report.Peer] {
			nodes[root] = view.Report.IPFS
		}
	}
	return nodes
}

func (l ReceiverLookup) peers(ctx context.Context, roots []cid.Cid) (ids []peer.ID) {
	leader, known := l.Leader()
	if !known || leader == l.Self {
		for _, root := range roots {
			ids = append(ids, l.Local.Of(api.NewCid(root)))
		}
		return ids
	}
	cids := make([]api.Cid, len(roots))
	for i, root := range roots {
		cids[i] = api.NewCid(root)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ids, _ = l.Remote(ctx, leader, cids) // without them the fetches search for the content
	return ids
}
