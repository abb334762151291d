package index

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// maxLocated limits the shards in one answer.
	maxLocated = 64
	// maxAsked is the number of blocks in one request, well below what a peer accepts.
	maxAsked      = 512
	locateTimeout = 5 * time.Second
)

// Coded returns loaded erasure-coded shards that have some of the blocks.
func (x *Index) Coded(wanted []api.Cid) (shards []api.Cid) {
	seen := cid.NewSet()
	for _, c := range wanted {
		_, places := x.find(c.Cid)
		for _, p := range places {
			if !seen.Visit(p.shard) {
				continue
			}
			if shard, _, _ := x.deps.Pinset.Get(p.shard); shard.Stripe != nil { // a missing shard has no stripe
				shards = append(shards, shard.Cid)
			}
		}
		if len(shards) >= maxLocated {
			break
		}
	}
	return shards
}

// Locate is Coded on this peer or, if that finds nothing, on the first other holder of a coded pin that finds something.
// Shards without a pin do not end the search, because they may have been replaced as unreadable. Nor do those in except.
func (x *Index) Locate(ctx context.Context, cids []cid.Cid, except map[api.Cid]bool) []api.Cid {
	known := x.codedLayouts()
	if len(known.holders) == 0 && !known.everywhere {
		return nil
	}
	wanted := make([]api.Cid, len(cids))
	for i, c := range cids {
		wanted[i] = api.NewCid(c)
	}
	endsSearch := func(id api.Cid) bool {
		shard, _, _ := x.deps.Pinset.Get(id.Cid) // it only decides whether to search on
		_, orphan := known.orphans[shard.ShardOf]
		return !orphan && !except[id]
	}
	found := x.Coded(wanted)
	if slices.ContainsFunc(found, endsSearch) {
		return found
	}
	asked := slices.DeleteFunc(x.deps.Peers().Available(), func(id peer.ID) bool { return !known.everywhere && !known.holders[id] })
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer cancel()
	answers := make(chan []api.Cid, len(asked))
	for _, id := range asked {
		calls.Go(func() {
			shards, _ := x.deps.CodedOn(ctx, id, wanted) // the search for the block reports a peer that fails
			answers <- shards
		})
	}
	for range asked {
		shards := <-answers
		if found = slices.Concat(shards, found); slices.ContainsFunc(shards, endsSearch) {
			break
		}
	}
	return found
}

// InStripes reports whether Locate finds any of the blocks. Without coded pins it asks no peer.
func (x *Index) InStripes(ctx context.Context, cids []cid.Cid) bool {
	for part := range slices.Chunk(cids, maxAsked) {
		if len(x.Locate(ctx, part, nil)) > 0 {
			return true
		}
	}
	return false
}

// codedLayouts says which peers may have indexed stripes. It is never modified.
type codedLayouts struct {
	holders    map[peer.ID]bool // of erasure-coded pins
	everywhere bool             // such a pin is on every peer, or there are orphans
	orphans    map[string]api.Stripe
}

// codedRoots caches the codedLayouts.
type codedRoots struct {
	mu        sync.Mutex
	known     *codedLayouts // nil until the pins have been listed
	changed   <-chan struct{}
	keepUntil time.Time // even after a change, so that listing many pins takes a small share of the time
}

func (x *Index) codedLayouts() codedLayouts {
	r := &x.roots
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-r.changed:
		if !time.Now().Before(r.keepUntil) {
			r.known = nil
		}
	default:
	}
	if r.known != nil {
		return *r.known
	}
	known, owned := codedLayouts{holders: map[peer.ID]bool{}}, map[string]bool{}
	r.changed, r.keepUntil = x.deps.Pinset.Changed(), time.Now()
	for pin, err := range x.deps.Pinset.ShardedPins() {
		if err != nil {
			return codedLayouts{everywhere: true}
		}
		owned[pin.Sharding.Layout], owned[pin.Sharding.Target().Layout] = true, true
		if r.keepUntil = r.keepUntil.Add(pausePerPin / 10); pin.Sharding.Erasure == "" && pin.Sharding.Target().Erasure == "" && pin.Sharding.Base == "" {
			continue
		}
		known.everywhere = known.everywhere || len(pin.Allocations) == 0
		for _, id := range pin.Allocations {
			known.holders[id] = true
		}
	}
	orphans, err := x.listOrphans(owned)
	if err != nil {
		return codedLayouts{everywhere: true}
	}
	known.orphans, known.everywhere = orphans, known.everywhere || len(orphans) > 0
	r.known = &known
	return known
}
