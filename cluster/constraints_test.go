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

// Holders that lose their tags keep their copies and raise an alert, until other peers have the tags and the pin.
func TestConstraintsAreMetWhenPossible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 5, time.Minute, nil)
		f.tag("hdd", "hdd", "hdd", "ssd", "ssd")
		f.have(0, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 3, Require: []string{"disk=ssd"}})
		f.tag("hdd", "hdd", "hdd", "tape", "ssd")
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

func onDisk(disk string, lo, hi int) api.PinOptions {
	return api.PinOptions{ReplicationFactorMin: lo, ReplicationFactorMax: hi, Require: []string{"disk=" + disk}}
}

func (f *fetchWorld) wantHolders(i int, want ...int) {
	f.t.Helper()
	got := f.get(testCid(i)).Allocations
	if len(got) != len(want) || slices.ContainsFunc(want, func(n int) bool { return !slices.Contains(got, testPeer(n)) }) {
		f.t.Errorf("pin %d is on %v, want the peers %v", i, got, want)
	}
}

func (f *fetchWorld) bulkLine(line api.BulkLine) error {
	if err := bulkAll(f.t, f.cluster, []api.BulkLine{line})[0].Err; err != nil {
		return err
	}
	return nil
}

func TestWritesThatCannotMeetTheirTagsAreRefused(t *testing.T) {
	named, avoids, update := onDisk("ssd", 1, 1), factors(2, 2), onDisk("tape", 1, 1)
	named.UserAllocations, avoids.Avoid, update.PinUpdate = []peer.ID{testPeer(1)}, []string{"disk=hdd"}, testCid(0)
	for name, test := range map[string]struct {
		api.PinRequest
		code api.Code
	}{
		"no peer has the tag": {pinRequest(testCid(1), onDisk("tape", 1, 2)), api.CodeNotEnoughPeers},
		"too few have it":     {pinRequest(testCid(1), onDisk("ssd", 2, 2)), api.CodeNotEnoughPeers},
		"avoid":               {pinRequest(testCid(1), avoids), api.CodeNotEnoughPeers},
		"pinned again":        {pinRequest(testCid(0), onDisk("tape", 1, 1)), api.CodeNotEnoughPeers},
		"update":              {pinRequest(testCid(1), update), api.CodeNotEnoughPeers},
		"every peer":          {pinRequest(testCid(1), onDisk("ssd", -1, -1)), api.CodeInvalid},
		"named holder":        {pinRequest(testCid(1), named), api.CodeInvalid},
		"local add":           {api.PinRequest{Cid: testCid(1), Options: onDisk("ssd", 2, 2), Allocations: []peer.ID{testPeer(0)}}, api.CodeNotEnoughPeers},
		"block on a peer":     {api.PinRequest{Cid: testCid(1), Options: onDisk("tape", 1, 1), Allocations: []peer.ID{testPeer(1)}}, api.CodeNotEnoughPeers},
		"contradicts a claim": {api.PinRequest{Cid: testCid(2), Claim: "key", Options: onDisk("hdd", 1, 1)}, api.CodeNotEnoughPeers},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFetchWorld(t, 3, 0, nil)
			f.tag("ssd", "hdd", "hdd")
			f.have(0, factors(1, 1), 1)
			f.have(2, onDisk("ssd", 1, 1))
			index := f.state.Applied()
			_, err := f.cluster.Pin(t.Context(), test.PinRequest)
			if wantCode(t, name, err, test.code); test.Cid == testCid(1) && test.Allocations == nil && !test.Options.PinUpdate.Defined() {
				_, err = f.cluster.Allocate(t.Context(), test.Options)
				wantCode(t, name+" in an add", err, test.code)
				wantCode(t, name+" in bulk", f.bulkLine(api.BulkLine{Cid: test.Cid, Options: test.Options}), test.code)
			}
			if f.get(testCid(1)).Revision != 0 || f.get(testCid(0)).Revision > index || f.get(testCid(2)).Revision > index {
				t.Errorf("%s: the pinset has changed", name)
			}
		})
	}
}

func TestDefaultTagsBind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 2, 0, func(c *Config) { c.Require = []string{"disk=ssd"} })
		f.tag("hdd", "hdd")
		_, err := f.cluster.Pin(t.Context(), pinRequest(testCid(1), factors(1, 2)))
		wantCode(t, "pin", err, api.CodeNotEnoughPeers)
		wantCode(t, "import", f.bulkLine(importOf(1, 1, 2)), api.CodeNotEnoughPeers)
		f.tag("hdd", "ssd")
		wantCode(t, "import for every peer", f.bulkLine(importOf(1, -1, -1)), api.CodeInvalid)
		f.mustImport(importOf(1, 2, 2))
		f.wantHolders(1, 1)
	})
}

func TestUpdateStartsOnlyOnPeersWithItsTags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, 0, nil)
		f.tag("ssd", "hdd", "hdd")
		f.have(0, factors(1, 2), 1, 2)
		f.have(1, api.PinOptions{PinUpdate: testCid(0), Require: []string{"disk=ssd"}})
		f.wantHolders(1, 0)
	})
}

func TestRepairStaysBelowTheMinimumWithoutTaggedPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Second, nil)
		f.tag("ssd", "ssd", "hdd")
		f.have(0, onDisk("ssd", 2, 2))
		defer f.lead()()
		f.down(1)
		time.Sleep(10 * time.Minute)
		f.wantHolders(0, 0, 1)
		if alerts := f.cluster.Alerts(); !slices.ContainsFunc(alerts, func(a api.Alert) bool { return strings.Contains(a.Message, "require") }) {
			t.Errorf("no alert names the tags: %+v", alerts)
		}
		f.tag("ssd", "ssd", "ssd")
		time.Sleep(10 * time.Minute)
		f.wantHolders(0, 0, 2)
	})
}

func TestDrainWaitsForATaggedPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Second, nil)
		f.tag("hdd", "ssd", "hdd")
		f.have(0, onDisk("ssd", 1, 1))
		defer f.lead()()
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		time.Sleep(10 * time.Minute)
		f.wantHolders(0, 1)
	})
}
