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

// awaited lists the roots, and returns the block that each DAG waits for, and the number of DAGs that are kept at once.
func (g *guarded) awaited(list *Roots) (blocks map[string]api.Cid, kept int) {
	blocks = map[string]api.Cid{}
	list.deps.Watch = func(_ context.Context, block cid.Cid, pin api.Pin) error {
		if pin.Mode != api.ModeRecursive {
			return fmt.Errorf("the mode is %s", pin.Mode)
		}
		blocks[g.names[pin.Cid]] = api.NewCid(block)
		return nil
	}
	if err := list.Each(g.Context(), func(api.Pin) bool { kept++; return true }); err != nil {
		g.Fatal(err)
	}
	return blocks, kept
}

// A run watches every incomplete pin and a limited number of others, and only in its first listing. (INV-SOURCE)
func TestAbsentBlocksAreAwaited(t *testing.T) {
	withGuard(t, func(g *guarded) {
		for i := range 10 {
			g.accept(fmt.Sprint(i), api.StatusPinned)
		}
		g.locked(func() { clear(g.whole) })
		g.addName("base")
		g.pinWith(api.PinOptions{Name: "stalled", PinUpdate: cidOf("base")}, other())
		g.set("stalled", notFound(1))
		g.pin("refused", other())
		g.set("refused", api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Timestamp: time.Now()})
		g.setWhole("refused", false)
		_ = g.collect(full, "root of refused")
		g.collecting.Store(true)
		g.accept("pending", api.StatusPinQueued)
		want := map[string]api.Cid{"stalled": cidOf("stalled"), "base": cidOf("base"), "pending": cidOf("pending"), "refused": cidOf("a leaf")}
		for _, spare := range []int{0, 3} {
			list := g.list()
			list.spareWatches = spare
			if awaited, kept := g.awaited(list); kept != 1 || len(awaited) != len(want)+spare || spare == 0 && !maps.Equal(awaited, want) {
				g.Errorf("with %d spare watches, %d DAGs are kept and %v are awaited", spare, kept, awaited)
			}
			if awaited, kept := g.awaited(list); kept+len(awaited) > 0 {
				g.Errorf("a later listing keeps %d DAGs and awaits %v", kept, awaited)
			}
		}
	})
}
