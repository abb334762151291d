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
	maxLocated    = 64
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
func (x *Index) Locate(ctx context.Context, cids []cid.Cid) []api.Cid {
	holders, everywhere := x.roots.get(x.deps.Pinset)
	if len(holders) == 0 && !everywhere {
		return nil
	}
	wanted := make([]api.Cid, len(cids))
	for i, c := range cids {
		wanted[i] = api.NewCid(c)
	}
	if shards := x.Coded(wanted); len(shards) > 0 {
		return shards
	}
	asked := slices.DeleteFunc(x.deps.Peers().Available(), func(id peer.ID) bool { return !everywhere && !holders[id] })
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
		if shards := <-answers; len(shards) > 0 {
			return shards
		}
	}
	return nil
}

// codedRoots caches the holders of erasure-coded pins.
type codedRoots struct {
	mu         sync.Mutex
	holders    map[peer.ID]bool // never modified; nil until the pins have been listed
	everywhere bool             // such a pin is on every peer
	changed    <-chan struct{}
	keepUntil  time.Time // even after a change, so that listing many pins takes a small share of the time
}

func (r *codedRoots) get(pinset Pinset) (holders map[peer.ID]bool, everywhere bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-r.changed:
		if !time.Now().Before(r.keepUntil) {
			r.holders = nil
		}
	default:
	}
	if r.holders != nil {
		return r.holders, r.everywhere
	}
	holders, r.changed, r.keepUntil = map[peer.ID]bool{}, pinset.Changed(), time.Now()
	for pin, err := range pinset.ShardedPins() {
		if err != nil {
			return nil, true
		}
		if r.keepUntil = r.keepUntil.Add(pausePerPin / 10); pin.Sharding.Erasure == "" && pin.Sharding.Target().Erasure == "" && pin.Sharding.Base == "" {
			continue
		}
		everywhere = everywhere || len(pin.Allocations) == 0
		for _, id := range pin.Allocations {
			holders[id] = true
		}
	}
	r.holders, r.everywhere = holders, everywhere
	return holders, everywhere
}
