package sim

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// The blocks were unpinned before the horizon, and a GC runs between the import of the pin and that of its shards.
func TestGCWaitsForTheShardsOfAnImport(t *testing.T) {
	slow.Test(t)
	for _, code := range []api.Erasure{"", "2+1"} {
		t.Run("code "+string(code), func(t *testing.T) {
			simulate(t, three, func(c *Cluster) {
				d := c.newMovedDAG().store(inLargeShards(code))
				export := d.exportPinset()
				root, _ := d.stored()
				d.unpinAndSweep()
				time.Sleep(22 * time.Minute)
				d.importWithoutShards(root)
				d.collectRunning()
				d.wantCopies(1)
				d.importPinset(export)
				d.awaitForm(true)
				d.wantCopies(2)
			})
		})
	}
}
