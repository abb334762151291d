package node

import (
	"context"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// A resumed run keeps all of a pin once the awaited inner block is stored, and nothing of it otherwise. (INV-SOURCE)
func TestGCKeepsOnArrival(t *testing.T) {
	for when, kept := range map[string]bool{"never": false, "lost": false, "before the watch": true, "during the sweep": true} {
		t.Run(when, func(t *testing.T) {
			withGCRig(t, func(r *gcRig) {
				below, beside := gendag.File{Seed: 1, Leaves: 10, LeafBytes: 16}, gendag.File{Seed: 2, Leaves: 10, LeafBytes: 16}
				r.limits.GCMarks = 300
				r.start()
				r.must(r.node.Pin(r.Context(), []api.Pin{r.put(gendag.File{Seed: 3, Leaves: 3000, LeafBytes: 16})}))
				inner := protobufBlock(r.T, r.put(below).Cid.Cid)
				root := protobufBlock(r.T, inner.Cid(), r.put(beside).Cid.Cid)
				r.must(r.node.PutBlocks(r.Context(), []blocks.Block{root}))
				r.interruptGC(2)
				listed := false
				r.config.Wanted = always(func(ctx context.Context, _ func(api.Pin) bool) error {
					if listed {
						return nil
					}
					listed = true
					return r.node.keepOnArrival(ctx, inner.Cid(), dataPin(root.Cid()))
				})
				r.start()
				if when == "lost" {
					r.must(r.node.ops.current().corrupt.RecordMissing(r.Context(), blockrepo.Key(inner.Cid())))
				}
				arrive := func(now string) {
					if now == when {
						r.must(r.node.PutBlocks(r.Context(), []blocks.Block{inner}))
					}
				}
				arrive("before the watch")
				release, err := r.node.HoldOff(r.Context())
				r.must(err)
				ended := make(chan error, 1)
				go func() { ended <- r.node.GC(r.Context(), nil) }()
				time.Sleep(time.Second)
				arrive("during the sweep")
				release()
				r.must(<-ended)
				r.expect(below, kept)
				r.expect(beside, kept)
			})
		})
	}
}
