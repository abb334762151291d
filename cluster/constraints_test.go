package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// tag sets the tag "disk" of each peer.
func (f *fetchWorld) tag(values ...string) {
	for i, value := range values {
		f.change(i, func(v *api.PeerView) { v.Report.Version, v.Report.Tags = "1", map[string]string{"disk": value} })
	}
}

// A pin's constraints are met as far as its minimum allows, raise an alert where they are not, and
// are met later. No holder is released before the others have the pin.
func TestConstraintsAreMetWhenPossible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 5, time.Minute, nil)
		f.tag("hdd", "hdd", "hdd", "tape", "ssd")
		f.have(0, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 3, Require: []string{"disk=ssd"}})
		f.have(1, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 3, Avoid: []string{"disk=hdd"}})
		f.have(2, api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3, SpreadBy: []string{"disk"}})
		f.have(3, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}, 0, 1)
		holders := func(i int) []peer.ID { return slices.Sorted(slices.Values(f.get(testCid(i)).Allocations)) }
		if got := holders(0); len(got) != 2 || !slices.Contains(got, testPeer(4)) {
			t.Errorf("required: on %v", got)
		}
		if got := holders(1); len(got) != 2 || !slices.Contains(got, testPeer(3)) || !slices.Contains(got, testPeer(4)) {
			t.Errorf("avoided: on %v", got)
		}
		if got := holders(2); len(got) != 3 || !slices.Contains(got, testPeer(3)) || !slices.Contains(got, testPeer(4)) {
			t.Errorf("spread: on %v", got)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		mover := f.cluster.duties.Mover()
		running.Go(func() { mover.Run(ctx) })
		unmet := func() string {
			alerts := slices.DeleteFunc(f.cluster.Alerts(), func(a api.Alert) bool { return a.Name != api.AlertPlacement })
			if len(alerts) == 0 {
				return ""
			}
			return alerts[0].Message
		}
		time.Sleep(20 * time.Second)
		if text := unmet(); !strings.Contains(text, "too few peers satisfy them: 1.") || !strings.Contains(text, testCid(0).String()) {
			t.Errorf("alert %q", text)
		}
		before := holders(0)
		f.tag("ssd", "ssd", "ssd", "hdd", "hdd")
		time.Sleep(40 * time.Second)
		for _, id := range before {
			if !slices.Contains(holders(0), id) {
				t.Errorf("%s let go before others have it", id)
			}
		}
		time.Sleep(10 * time.Minute)
		ssd := slices.Sorted(slices.Values([]peer.ID{testPeer(0), testPeer(1), testPeer(2)}))
		for i := range 2 {
			if got := holders(i); !slices.Equal(got, ssd) {
				t.Errorf("pin %d is on %v, want %v", i, got, ssd)
			}
		}
		if got := holders(3); len(got) != 2 || slices.Contains(got, testPeer(4)) {
			t.Errorf("a pin without wishes moved to %v", got)
		}
		if text := unmet(); text != "" {
			t.Errorf("still told: %s", text)
		}
		cancel()
		running.Wait()
	})
}

// Like any pin, a local add uses a peer without the required tags to reach its minimum.
func TestLocalAddReachesItsMinimum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 2, time.Minute, nil)
		f.tag("ssd", "hdd")
		request := pinRequest(testCid(1), api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, Require: []string{"disk=ssd"}})
		request.Allocations = []peer.ID{testPeer(0)}
		if result, err := f.cluster.Pin(t.Context(), request); err != nil || len(result.Pin.Allocations) != 2 {
			t.Errorf("held by %v; %v", result.Pin.Allocations, err)
		}
	})
}
