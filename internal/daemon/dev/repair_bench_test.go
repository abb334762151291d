package dev

import (
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// BenchmarkPinDuringRepair measures the pin rate of 64 clients before, during and after moving the
// b.N pins of one of four peers, which is removed or drained.
func BenchmarkPinDuringRepair(b *testing.B) {
	for _, test := range []struct {
		name  string
		leave func(*testing.B, *client.Client, peer.ID)
	}{{"lost", lose}, {"drained", drain}} {
		b.Run(test.name, func(b *testing.B) {
			c := startCluster(b, 4)
			gone, stay := spared(b, c)
			bulkOf(b, c, func(key uint64) api.BulkLine {
				return api.BulkLine{Cid: inlineCid(b, key), Options: api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: []peer.ID{gone, stay[key%uint64(len(stay))]}}}
			})
			waitNone(b, c, api.StatusQuery{Filter: api.StatusQueued | api.StatusPinning})
			others := startPinLoad(b, c, func(b *testing.B, key uint64) api.Cid { return inlineCid(b, key+uint64(b.N)) })
			alone := func() float64 {
				rate, _ := others.during(func() { backoff.Sleep(b.Context(), *aloneFor/2) })
				return rate
			}
			before := alone()
			b.ResetTimer()
			moving, seconds := others.during(func() { test.leave(b, c, gone) })
			b.StopTimer()
			after := alone()
			others.end()
			b.ReportMetric(before, "before-pins/s")
			b.ReportMetric(moving, "moving-pins/s")
			b.ReportMetric(after, "after-pins/s")
			b.ReportMetric(200*moving/(before+after), "moving-%")
			b.ReportMetric(float64(b.N)/seconds, "moved-pins/s")
		})
	}
}

// spared returns a peer that is neither the leader nor the client's peer, and the others.
func spared(b *testing.B, c *client.Client) (gone peer.ID, stay []peer.ID) {
	self, err := c.ID(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	now, err := c.Repair(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	for p, err := range c.Peers(b.Context()) {
		if err != nil {
			b.Fatal(err)
		}
		if gone == "" && p.ID != self.ID && p.ID != now.Leader {
			gone = p.ID
		} else {
			stay = append(stay, p.ID)
		}
	}
	return gone, stay
}

// lose removes a peer and waits until its pins are reallocated, which for recent pins may take a
// second pass.
func lose(b *testing.B, c *client.Client, id peer.ID) {
	remove := func() error { return c.RemovePeer(b.Context(), api.RemoveRequest{Peer: id, Force: true}) }
	err := remove()
	for errors.Is(err, api.ErrUnknownOutcome) { // like the concurrent pins
		if err = remove(); errors.Is(err, api.ErrNotFound) {
			err = nil
		}
	}
	if err != nil {
		b.Fatal(err)
	}
	for backoff.Sleep(b.Context(), 100*time.Millisecond) {
		now, err := c.Repair(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		for _, source := range now.Sources {
			// A new leader does not count the pins that the previous one has moved.
			if source.Reason == api.RepairLost && (source.PinsMoved >= uint64(b.N) || *source.PinsLeft == 0 && !hasPins(b, c, id)) {
				return
			}
		}
	}
}

// hasPins reports whether any pin is allocated to a peer.
func hasPins(b *testing.B, c *client.Client, id peer.ID) bool {
	for _, err := range c.Allocations(b.Context(), api.PinFilter{Peer: id, Limit: 1}) {
		if err != nil {
			b.Fatal(err)
		}
		return true
	}
	return false
}

// drain drains a peer and waits until 99% of its pins have moved; the last ones wait for one another.
func drain(b *testing.B, c *client.Client, id peer.ID) {
	first := uint64(0)
	for begin := true; ; begin = false {
		now, err := c.Drain(b.Context(), api.DrainRequest{Peer: id, Begin: begin})
		if err != nil {
			b.Fatal(err)
		}
		first = max(first, now.PinsLeft)
		if now.PinsLeft <= max(uint64(b.N)/100, first-min(first, uint64(b.N))) || !backoff.Sleep(b.Context(), 100*time.Millisecond) {
			return
		}
	}
}
