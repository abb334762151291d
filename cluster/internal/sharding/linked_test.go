package sharding

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// addStripe stores a pin with one 2+1 stripe, in a layout of the same name, and returns the shards.
func (m *term) addStripe(name string) []api.Cid {
	stripe := &api.Stripe{Erasure: "2+1"}
	for i := range stripe.Erasure.Width() {
		stripe.Shards = append(stripe.Shards, namedCid(fmt.Sprint(name, i)))
	}
	m.apply(m.write(name, &api.Sharding{State: api.ShardsStored, Layout: name, Erasure: stripe.Erasure,
		ShardSize: api.MinShardSize, Shards: 3, Blocks: 2, Bytes: 2}))
	for i := range stripe.Shards {
		shard := m.write(fmt.Sprint(name, i), nil)
		shard.Pin.ShardOf, shard.Pin.Stripe, shard.Sharding = name, stripe, nil
		shard.Pin.Allocations = []peer.ID{peer.ID(namedCid(fmt.Sprint("holder", i)).Hash())}
		m.apply(shard)
	}
	return stripe.Shards
}

// fullGuard is the Guard of a full cluster: all stripes yield, and its horizon is set by the test.
type fullGuard struct{ horizon uint64 }

func (g *fullGuard) StripeHorizon(context.Context) (uint64, error) { return g.horizon, nil }
func (g *fullGuard) GCHorizon() uint64                             { return 0 }

func (g *fullGuard) YieldingStripes(context.Context) func(api.Cid) bool {
	return func(api.Cid) bool { return true }
}

// Degraded stripes do not yield in their grace period, nor while a pin from that period is pending. (INV-LINKED)
func TestStripesWithAGracePeriodDoNotYield(t *testing.T) {
	inTerm(t, func(m *term) {
		guard := &fullGuard{}
		m.sweeper.guard = guard
		pending := pendingPins{
			horizon:  func() (uint64, error) { return guard.StripeHorizon(m.t.Context()) },
			yielding: func() func(api.Cid) bool { return guard.YieldingStripes(m.t.Context()) },
		}
		expect := func(when, layout string, want bool) {
			m.t.Helper()
			if needed, err := m.sweeper.mayBeNeeded(m.t.Context(), layout, pending); needed != want || err != nil {
				m.t.Errorf("%s, the %s stripe is kept: %t (%v)", when, layout, needed, err)
			}
		}
		m.addStripe("intact")
		m.lost = m.addStripe("degraded")[0]
		m.run(roundInterval)
		m.unpin("intact")
		m.unpin("degraded")
		m.run(roundInterval)
		expect("after the unpin", "intact", false)
		expect("after the unpin", "degraded", true)
		guard.horizon = m.Applied()
		m.apply(m.write("pending", nil))
		expect("in the grace period", "degraded", true)
		time.Sleep(degradedGrace)
		expect("after the grace period", "degraded", true)
		guard.horizon = m.Applied()
		expect("without a pending pin", "degraded", false)
	})
}
