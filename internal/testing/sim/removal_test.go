package sim

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// A peer is removed while pins are added. The leader's disk is slow, so many pins are allocated
// before the removal and logged after it.
func TestPinsDuringRemoval(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		leader := c.Leader()
		victim := c.others(leader)[0]
		pinset := leader.proc.Load().daemon.Pinset()
		options := replicas(1, 4) // every peer
		options.Origins = c.Origin.addresses()
		leader.slow.Store(int64(200 * time.Millisecond))

		var pinning sync.WaitGroup
		var mu sync.Mutex
		var results []api.PinResult
		for client := range 20 {
			pinning.Go(func() {
				for n := range 10 {
					_ = c.Use(leader, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
						result, err := via.Pin(ctx, api.PinRequest{Cid: Cid(10*client + n), Options: options})
						mu.Lock()
						defer mu.Unlock()
						results = append(results, result)
						return err
					})
					time.Sleep(10 * time.Millisecond)
				}
			})
		}
		gone := uint64(0) // an index at or after the removal
		pinning.Go(func() {
			for gone == 0 {
				time.Sleep(time.Millisecond)
				if _, known, err := pinset.Member(victim.ID); !known && err == nil {
					gone = pinset.Applied()
				}
			}
		})
		time.Sleep(500 * time.Millisecond)
		victim.proc.Load().mayExit.Store(true) // it exits when it learns of its removal
		c.must(c.Use(leader, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
			return via.RemovePeer(ctx, api.RemoveRequest{Peer: victim.ID, Force: true})
		}))
		victim.removed = true
		victim.Crash(50)
		pinning.Wait()
		leader.slow.Store(0)
		after := 0
		for _, result := range results {
			if result.Index <= gone {
				continue
			}
			if after++; result.Pin.AllocatedTo(victim.ID) {
				c.fail("INV-REPLICAS", "%s was given to %s, which had been removed", result.Pin.Cid, victim.Name)
			}
		}
		if after == 0 {
			t.Error("nothing was pinned after the removal")
		}
	})
}
