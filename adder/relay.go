package adder

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// relayBatches is how many more batches are queued for a destination with a relay. It gets each one only after the
// source, whose stream has that many in transit.
const relayBatches = 8

// relay makes a destination in another zone take its blocks from an earlier destination near it, so that they cross
// the link once. The destination keeps its own stream, which holds its lease, confirms that the blocks are durable,
// and carries those that it did not get. After any failure the stream carries all further blocks.
type relay struct {
	source   *target
	patience time.Duration // for one batch
	queue    int           // additional batches
	ended    *signal
}

// signal is an event that may be raised more than once.
type signal struct {
	raised chan struct{}
	raise  func()
}

func newSignal() *signal {
	raised := make(chan struct{})
	return &signal{raised, sync.OnceFunc(func() { close(raised) })}
}

// relayFor returns the relay for a new destination, or nil if no other is nearer to it than this peer.
func (s *sink) relayFor(id peer.ID) *relay {
	a := s.adder
	if a.deps.Reuse == nil || !a.distant(id) {
		return nil
	}
	locate := a.deps.Peer.Location
	there := locate(id)
	var source *target
	best := sharedDomains(there, locate(a.deps.Self))
	for _, t := range s.targets {
		if shared := sharedDomains(there, locate(t.peer)); shared > best {
			source, best = t, shared
		}
	}
	if source == nil {
		return nil
	}
	r := &relay{source: source, patience: a.config.StallTimeout / 3, ended: newSignal()}
	if s.reserveRelay() {
		r.queue = relayBatches
	}
	return r
}

func sharedDomains(a, b []string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// reserveRelay takes the memory for relayBatches if the peer has some to spare. All relays queue the same batches.
func (s *sink) reserveRelay() bool {
	size, budget := int64(relayBatches*s.adder.config.BatchBytes), s.adder.budget
	if s.relayBytes == 0 && budget.Used()+size <= budget.Share()/retainShare && s.memory.lease.Grow(size) == nil {
		s.relayBytes = size
	}
	return s.relayBytes > 0
}

func (s *sink) releaseRelay() {
	if s.relayBytes > 0 {
		s.memory.lease.Shrink(s.relayBytes)
		s.relayBytes = 0
	}
}

func (r *relay) queueLength() int {
	if r == nil {
		return 0
	}
	return r.queue
}

func (r *relay) works() bool {
	if r == nil {
		return false
	}
	select {
	case <-r.ended.raised:
	case <-r.source.doubted.raised:
	default:
		return true
	}
	return false
}

// copy has the peer fetch a batch once the source has stored it, and returns the blocks that must be sent.
func (a *asker) copy(ctx context.Context, batch []api.Block, number int64, stored <-chan struct{}) []api.Block {
	copying, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		select {
		case <-a.relay.ended.raised:
		case <-a.relay.source.doubted.raised:
		case <-copying.Done():
		}
	}()
	for _, ready := range []<-chan struct{}{a.leased, stored} {
		select {
		case <-ready:
		case <-copying.Done():
			return a.ask(ctx, batch, number)
		}
	}
	kept, err := a.peer.Copy(copying, reuse.CopyRequest{Lease: a.lease.ID(), Cids: cidsOf(batch), From: a.relay.source.peer})
	if err != nil || len(kept) != len(batch) {
		a.relay.ended.raise()
		return a.ask(ctx, batch, number)
	}
	return without(batch, kept)
}
