package cluster

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The leader confirms or replaces a holder that a writer cannot reach, and keeps one that may have blocks (INV-LAST).
func TestWriterReachesNoHolder(t *testing.T) {
	searching := api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonNoProviders}
	for name, test := range map[string]struct {
		status        api.PinInfoShort
		written       uint64
		silent, moves bool
		confirmed     int
	}{
		"complete":          {status: api.PinInfoShort{Status: api.StatusPinned}, confirmed: 1},
		"without blocks":    {status: searching, moves: true},
		"with some blocks":  {status: api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonUnanswered, Blocks: 1}},
		"cut off":           {status: api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonUnanswered}, moves: true},
		"just started":      {status: api.PinInfoShort{Status: api.StatusPinning}},
		"node is down":      {status: api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonNodeDown}},
		"lost the root":     {status: api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonIncomplete}},
		"queued":            {status: api.PinInfoShort{Status: api.StatusPinQueued}},
		"written by an add": {status: searching, written: 1},
		"silent":            {status: searching, silent: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, far := newWorld(t, 3, nil), []peer.ID{testPeer(1)}
				before, err := w.cluster.Pin(t.Context(), api.PinRequest{Cid: testCid(1), Options: factors(1, 1), Allocations: far})
				if err != nil {
					t.Fatal(err)
				}
				pin, holder := before.Pin, w.others[far[0]]
				holder.statusOf = func(api.Cid) (api.PinInfoShort, bool) { return test.status, true }
				holder.silent.Store(test.silent)
				got, err := w.cluster.Pin(t.Context(), api.PinRequest{Cid: pin.Cid, Options: pin.PinOptions, Revision: pin.Revision,
					Reallocate: true, Failed: far, Written: test.written})
				after := w.get(pin.Cid)
				if err != nil || got.Confirmed != test.confirmed || len(after.Allocations) != 1 ||
					slices.Equal(after.Allocations, far) == test.moves || (after.Revision == pin.Revision) == test.moves {
					t.Errorf("%+v, %v", got, err)
				}
			})
		})
	}
}

// The leader counts the copies of shared content as the writer's own status request would.
func TestLeaderConfirmsForTheNamespace(t *testing.T) {
	whole := api.PinInfoShort{Status: api.StatusPinned, Blocks: 5, Bytes: 500, Shared: true}
	completed := whole
	completed.CompletedFor = []string{"b/"}
	root := api.PinInfoShort{Status: api.StatusPinning, Shared: true, Shallow: []api.ShallowCopy{{Mode: api.ModeDirect, Complete: true}}}
	for name, test := range map[string]struct {
		options   api.PinOptions
		status    api.PinInfoShort
		confirmed int
	}{
		"above its max-size": {api.PinOptions{MaxSize: 100}, whole, 0},
		"completed for it":   {api.PinOptions{}, completed, 1},
		"direct":             {api.PinOptions{Mode: api.ModeDirect}, root, 1},
	} {
		tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
			w.pin("a", 1, api.PinOptions{})
			w.pin("b", 1, test.options)
			w.tracker.statusOf = func(api.Cid) (api.PinInfoShort, bool) { return test.status, true }
			pin := w.get(testCid(1))
			got := w.write("b", api.PinRequest{Cid: pin.Cid, Revision: pin.Revision, Reallocate: true, Failed: pin.Allocations})
			if got.Confirmed != test.confirmed {
				t.Errorf("%s: %d copies are confirmed", name, got.Confirmed)
			}
		})
	}
}
