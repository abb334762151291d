package gc

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// watchingNode records the block that each DAG waits for.
type watchingNode struct {
	*world
	awaited map[string]api.Cid
}

func (n watchingNode) KeepOnArrival(_ context.Context, block cid.Cid, pin api.Pin) error {
	if pin.Mode != api.ModeRecursive {
		return fmt.Errorf("the mode is %s", pin.Mode)
	}
	n.awaited[n.names[pin.Cid]] = api.NewCid(block)
	return nil
}

// A run watches every incomplete pin and a limited number of others, and only in its first listing. (INV-SOURCE)
func TestAbsentBlocksAreAwaited(t *testing.T) {
	withGuard(t, func(g *guarded) {
		for i := range 10 {
			g.accept(fmt.Sprint(i), api.StatusPinned)
		}
		clear(g.whole)
		g.names[cidOf("base")] = "base"
		g.pinWith(api.PinOptions{Name: "stalled", PinUpdate: cidOf("base")}, other())
		g.set("stalled", notFound(1))
		g.pin("refused", other())
		g.set("refused", api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Timestamp: time.Now()})
		g.whole["refused"] = false
		_ = g.collect(full, "root of refused")
		g.collecting.Store(true)
		g.accept("pending", api.StatusPinQueued)
		want := map[string]api.Cid{"stalled": cidOf("stalled"), "base": cidOf("base"), "pending": cidOf("pending"), "refused": cidOf("a leaf")}
		for _, spare := range []int{0, 3} {
			list, node := g.list(), watchingNode{g.world, map[string]api.Cid{}}
			list.deps.Node, list.spareWatches = node, spare
			g.expect(list, "root of refused")
			if len(node.awaited) != len(want)+spare || spare == 0 && !maps.Equal(node.awaited, want) {
				g.Errorf("with %d spare watches, %v are awaited", spare, node.awaited)
			}
			clear(node.awaited)
			if g.expect(list); len(node.awaited) > 0 {
				g.Errorf("a later listing awaits %v", node.awaited)
			}
		}
	})
}
