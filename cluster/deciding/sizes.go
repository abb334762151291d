package deciding

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// maxCachedSizes limits the size cache to about 10 MB.
const maxCachedSizes = 1 << 18

// pinSize is the known size of a pin.
type pinSize struct {
	bytes   uint64 // bytes that some peer has fetched; 0 if unknown
	partial bool   // the fetch was incomplete, so bytes is a lower bound
}

// sizeCache caches pin sizes on the leader. The pinset does not store sizes, and holders are
// queried only if a pin might not fit on a chosen peer. Content is immutable, so entries never go stale.
type sizeCache struct {
	seed maphash.Seed

	mu    sync.Mutex
	known map[uint64]pinSize // keyed by a hash of the CID
}

func newSizeCache() *sizeCache {
	return &sizeCache{seed: maphash.MakeSeed(), known: map[uint64]pinSize{}}
}

// get returns the cached size of a pin.
func (s *sizeCache) get(id api.Cid) pinSize {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known[maphash.String(s.seed, id.KeyString())]
}

// update stores a size if it improves on the cached one. Eviction is random: repair scans pins in
// order, so the oldest entry is the one it needs next.
func (s *sizeCache) update(id api.Cid, now pinSize) {
	key := maphash.String(s.seed, id.KeyString())
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.bytes == 0 || !now.improves(s.known[key]) {
		return
	}
	s.known[key] = now
	for other := range s.known {
		if len(s.known) <= maxCachedSizes {
			break
		}
		delete(s.known, other)
	}
}

// improves reports whether s should replace before: it is larger, or equal and of a complete copy.
func (s pinSize) improves(before pinSize) bool {
	return s.bytes > before.bytes || s.bytes == before.bytes && !s.partial
}

// placeWithSize runs the allocator. If the pin might not fit on a chosen peer, or fits nowhere by a
// size that is only an estimate, it fetches the size from the holders and runs it again. A new pin
// has no known size; a peer that cannot fit it declines it.
func (c *Decider) placeWithSize(ctx context.Context, peers *allocator.Peers, req allocator.Request) (allocator.Decision, error) {
	decision, err := c.placeOn(peers, req)
	if needsSize := decision.Unsized || req.More && errors.Is(err, api.ErrNotEnoughPeers); !needsSize || len(req.Have) == 0 {
		return decision, err
	}
	// Query the holders only for an existing recursive pin: otherwise req.Have holds another pin's
	// holders, or they have only part of the DAG.
	pin, exists, failed := c.deps.State.Get(req.Cid)
	if failed != nil || !exists || pin.Mode != api.ModeRecursive {
		return decision, err
	}
	info, failed := c.ask().HoldingsOf(ctx, pin)
	if failed != nil {
		return decision, err
	}
	reported := largest(info)
	if !reported.improves(pinSize{req.Bytes, req.More}) {
		return decision, err
	}
	c.sizes.update(pin.Cid, reported)
	req.Bytes, req.More = reported.bytes, reported.partial
	return c.placeOn(peers, req)
}

// NoteSizes caches the pin sizes found in status replies. infos must be in the same order as pins,
// but may omit some.
func NoteSizes(c *Decider, pins []api.Pin, infos []api.GlobalPinInfo) {
	for _, info := range infos {
		at := slices.IndexFunc(pins, func(pin api.Pin) bool { return pin.Cid == info.Cid })
		if at < 0 {
			return
		}
		if pins[at].Mode == api.ModeRecursive { // other modes cover only part of the DAG
			c.sizes.update(info.Cid, largest(info))
		}
		pins = pins[at:]
	}
}

// largest returns the largest size that any holder reports for a pin, and whether that copy is partial.
func largest(info api.GlobalPinInfo) pinSize {
	reports := copies.In(info)
	finished := reports.Any(func(h copies.Holder) bool { return h.Finished() && h.Bytes == reports.Bytes })
	return pinSize{reports.Bytes, reports.Bytes > 0 && !finished}
}
