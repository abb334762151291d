package gc

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/state"
)

// The content of an imported pin may be in shards that were unpinned long before, and to which no root leads.
func TestGCWaitsWhileAnImportBuildsNewShards(t *testing.T) {
	for id, waits := range map[string]bool{layout.NewImportedID(): true, "ABC": false} {
		withGuard(t, func(g *guarded) {
			g.accept("old", api.StatusPinned)
			g.unpin("old")
			time.Sleep(3 * lag)
			g.accept("built", api.StatusPinning)
			pin, _, _ := g.pinset.Get(cidOf("built").Cid)
			to := &api.Sharding{State: api.ShardsBuilding, Layout: id, ShardSize: api.MinShardSize}
			g.apply(state.PinCommand{At: time.Now(), Expect: pin.Revision, Pin: pin, Sharding: &state.ShardingChange{To: to}}.Encode())
			g.accept("recent", api.StatusPinned)
			g.unpin("recent")
			if proceed, err := g.guard.Await(g.Context()); proceed == waits {
				g.Errorf("with the layout %s, GC proceeds: %t (%v)", id, proceed, err)
			}
		})
	}
}
