package writeowner

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Owner is one request, or without an ID any request of Peer.
type Owner struct {
	Name string  // for an operator, such as "an add in namespace alice"
	Peer peer.ID // the member that has sent the request; empty for a request of this peer
	ID   ID
}

// ID is a random number that identifies a request. Zero means that the request is unknown.
type ID uint64

const (
	// MinID is the lowest ID. It is above any count of blocks, so that a message can carry either.
	MinID ID = 1 << 63
	// NoLease is the ID of a request that needs no protection.
	NoLease ID = math.MaxUint64
)

// New returns the Owner of a new request.
func New(name string, from peer.ID) Owner {
	return Owner{Name: name, Peer: from, ID: MinID + rand.N(NoLease-MinID)}
}

// Covers reports whether a lease of o must protect a write. It does unless the write is known to be of another
// request: programs may call Node.Lease and Node.PutBlocks with unrelated contexts (INV-KEPT).
func (o Owner) Covers(write Owner) bool {
	switch {
	case o.ID == 0:
		return true
	case write.ID != 0:
		return write.ID == o.ID
	}
	return write.Peer == "" || write.Peer == o.Peer
}

type key struct{}

// In returns a context whose leases and writes belong to o.
func (o Owner) In(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, o) }

// With returns a context whose leases and writes belong to a new request of this peer.
func With(ctx context.Context, name string) context.Context { return New(name, "").In(ctx) }

// Join returns a context whose writes belong to an existing request. If id is zero it returns ctx.
func Join(ctx context.Context, id ID) context.Context {
	if id == 0 {
		return ctx
	}
	return Owner{ID: id}.In(ctx)
}

// From returns the Owner of ctx, or the zero Owner.
func From(ctx context.Context) Owner {
	owner, _ := ctx.Value(key{}).(Owner)
	return owner
}

// Remote receives the ID that another peer gives to the lease of one block stream. Without it, reused blocks count
// for all streams from this peer. It also tells when the peer has written batches under that lease.
type Remote struct {
	id atomic.Uint64

	mu      sync.Mutex
	unacked [][]chan<- struct{} // for each batch without a reply, the channels that the reply closes
	ended   bool
}

type remoteKey struct{}

// In returns a context with which to open the stream.
func (r *Remote) In(ctx context.Context) context.Context {
	return context.WithValue(ctx, remoteKey{}, r)
}

// RemoteOf returns the Remote of ctx, or a new one.
func RemoteOf(ctx context.Context) *Remote {
	if r, ok := ctx.Value(remoteKey{}).(*Remote); ok {
		return r
	}
	return new(Remote)
}

// Set records the ID.
func (r *Remote) Set(id ID) { r.id.Store(uint64(id)) }

// ID is zero until an empty batch has been drained, and for a peer of an earlier release.
func (r *Remote) ID() ID { return ID(r.id.Load()) }

// Sent records a batch, before its reply can arrive.
func (r *Remote) Sent() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended {
		r.unacked = append(r.unacked, nil)
	}
}

// Written records the reply to the oldest batch that has none.
func (r *Remote) Written() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.unacked) == 0 {
		return
	}
	for _, written := range r.unacked[0] {
		close(written)
	}
	r.unacked = r.unacked[1:]
}

// End records that no more replies will arrive.
func (r *Remote) End() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, written := range slices.Concat(r.unacked...) {
		close(written)
	}
	r.unacked, r.ended = nil, true
}

// Notify closes written once the peer has written the batches sent so far, or the stream has ended.
func (r *Remote) Notify(written chan<- struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := len(r.unacked) - 1; last >= 0 {
		r.unacked[last] = append(r.unacked[last], written)
	} else {
		close(written)
	}
}
