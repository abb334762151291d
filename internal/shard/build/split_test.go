package build

import (
	"context"
	"iter"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// listedPinset counts the listings of its sharded pins, of which it has none.
type listedPinset struct {
	Pinset
	applied, listings atomic.Uint64
}

func (p *listedPinset) Applied() uint64 { return p.applied.Load() }

func (p *listedPinset) ShardedPins() iter.Seq2[api.Pin, error] {
	return func(func(api.Pin, error) bool) { p.listings.Add(1) }
}

func TestPinsAreListedOnlyAfterAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pinset := &listedPinset{}
		pinset.applied.Store(1)
		for i := range 3 {
			time.AfterFunc(time.Duration(i+1)*time.Minute, func() { pinset.applied.Add(1) })
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		if (&Builder{Pinset: pinset}).Run(ctx); pinset.listings.Load() != 4 {
			t.Errorf("%d listings, want one at the start and one for each of three changes", pinset.listings.Load())
		}
	})
}
