package mirror

import (
	"context"
	"iter"
	"runtime"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
)

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // pools keep their contents for one cycle
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// measuredClaims lists a claim for each entry, and measures the heap after the last one.
type measuredClaims struct {
	*world
	entries []pinindex.Entry
	peak    int64
}

func (m *measuredClaims) NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error] {
	return func(yield func(api.Claim, error) bool) {
		for _, e := range m.entries {
			c, err := cid.Cast(e.Cid.Bytes()) // a copy, as from the database
			if !yield(api.Claim{ID: api.ClaimID{Cid: api.NewCid(c), Key: "entryf1"}}, err) {
				return
			}
		}
		m.peak = max(m.peak, liveHeap())
	}
}

func TestFindingHeldEntriesNeedsLittleMemory(t *testing.T) {
	const count = 20_000
	for _, listed := range []int{count, 1} {
		f := newFollowing(t, 1<<40)
		claims := &measuredClaims{world: f.world, entries: f.entries(count, 10)}
		f.publish(claims.entries[:listed]...)
		deps := f.deps()
		deps.Pinset = claims
		r := NewFollower(deps).newRun(f.follow)
		r.Applied, r.Held = version{f.follow.Target, 1 << 40}, true
		before := liveHeap()
		if err := r.releaseHeld(t.Context()); err != nil || claims.peak == 0 {
			t.Fatalf("the claims were not listed: %v", err)
		}
		if each := (claims.peak - before) / count; each > 32 {
			t.Errorf("%d entries in the index: %d bytes for each claim", listed, each)
		}
	}
}
