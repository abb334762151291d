package rpc

import (
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Reading stops for a member that receives nothing, and goes on for another.
func TestUnsentBlocksAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, block := share.NewBytes("memory", 8<<20), api.Block{Data: make([]byte, 1<<20)}
		hundred := func(yield func(api.Block, error) bool) {
			for n := 0; n < 100 && yield(block, nil); n++ {
			}
		}
		for _, c := range []struct {
			member string
			want   int
		}{{"frozen", 7}, {"healthy", 100}} {
			lease, read := pool.Lease(c.member), 0
			for b, err := range chargedBlocks(t.Context(), lease, hundred) {
				if err == nil {
					read++
				}
				if c.member == "healthy" {
					lease.Shrink(lentMemory(b))
				}
			}
			if read != c.want {
				t.Errorf("%d blocks were read for the %s member, want %d", read, c.member, c.want)
			}
		}
	})
}
