package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// useVersion2 raises the cluster to command version 2.
func (w *world) useVersion2() {
	for i := range w.members {
		w.propose(state.PutMemberCommand{Member: api.Member{ID: testPeer(i), CommandVersion: 2}}.Encode())
	}
	w.propose(state.RaiseVersionCommand{Version: 2}.Encode())
}

// An unpin can be conditional on a revision.
func TestUnpinAtRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		first, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{}))
		if err != nil {
			t.Fatal(err)
		}
		second, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{Name: "again"}))
		if err != nil {
			t.Fatal(err)
		}
		unpin := api.UnpinRequest{Cid: testCid(1), RequestID: "one", Revision: first.Pin.Revision}
		if _, err := w.cluster.Unpin(t.Context(), unpin); !errors.Is(err, api.ErrConflict) || w.get(testCid(1)).Revision != second.Pin.Revision {
			t.Errorf("at an earlier revision: %v", err)
		}
		unpin.Revision = second.Pin.Revision
		for range 2 { // the response may be lost
			if result, err := w.cluster.Unpin(t.Context(), unpin); err != nil || result.Pin.Name != "again" || w.get(testCid(1)).Revision != 0 {
				t.Errorf("at its revision: %+v, %v", result, err)
			}
		}
	})
}

// A protected pin is removed only by force or by its own expiry, not by a bulk write or by pinning it
// again.
func TestProtect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		protected := pinRequest(testCid(1), api.PinOptions{Protect: true, ExpireAt: time.Now().Add(time.Hour)})
		w.useVersion2()
		if _, err := w.cluster.Pin(t.Context(), protected); err != nil {
			t.Fatal(err)
		}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{Name: "again"})); err != nil || !w.get(testCid(1)).Protect {
			t.Errorf("pinned again it is %+v (%v)", w.get(testCid(1)), err)
		}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(2), api.PinOptions{PinUpdate: testCid(1)})); err != nil || !w.get(testCid(2)).Protect {
			t.Errorf("its update is %+v (%v)", w.get(testCid(2)), err)
		}
		if _, err := w.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: testCid(1)}); !errors.Is(err, api.ErrProtected) {
			t.Errorf("unpinned: %v", err)
		}
		unpin := api.BulkLine{Line: 1, Cid: testCid(1), Unpin: true}
		if result := bulkAll(t, w.cluster, []api.BulkLine{unpin})[0]; !errors.Is(result.Err, api.ErrProtected) || w.get(testCid(1)).Revision == 0 {
			t.Errorf("unpinned in a bulk: %+v", result)
		}
		unpin.Force = true
		if result := bulkAll(t, w.cluster, []api.BulkLine{unpin})[0]; result.Err != nil || w.get(testCid(1)).Revision != 0 {
			t.Errorf("forced in a bulk: %+v", result)
		}
		if _, err := w.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: testCid(2), Force: true}); err != nil || w.get(testCid(2)).Revision != 0 {
			t.Errorf("forced: %v", err)
		}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), protected.Options)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour + time.Second)
		if w.cluster.duties.Expire(t.Context()); w.get(testCid(1)).Revision != 0 {
			t.Error("its time is over, and it stands")
		}
	})
}

// Pinning again removes the protection or shortens the expiry only with force.
func TestForcedPinRemovesProtection(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.useVersion2()
	soon := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	for i := range 2 {
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), api.PinOptions{Protect: true})); err != nil {
			t.Fatal(err)
		}
	}
	again := pinRequest(testCid(0), api.PinOptions{ExpireAt: soon})
	again.Force, again.Reset.Clear = true, []string{"protect"}
	if _, err := w.cluster.Pin(t.Context(), again); err != nil {
		t.Error(err)
	}
	if err := bulkAll(t, w.cluster, []api.BulkLine{{Line: 1, Cid: testCid(1), Force: true, Options: again.Options, Reset: again.Reset}})[0].Err; err != nil {
		t.Error(err)
	}
	for i := range 2 {
		if got := w.get(testCid(i)); got.Protect || !got.ExpireAt.Equal(soon) {
			t.Errorf("pin %d: %+v", i, got)
		}
	}
}

// Pinning a protected pin with an earlier expiry is refused, and an import keeps the later one.
func TestProtectedPinEndsNoEarlier(t *testing.T) {
	soon := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	for _, test := range []struct {
		name      string
		has, asks time.Time
		refused   bool
	}{
		{"an end for one that has none", time.Time{}, soon, true},
		{"an earlier end", soon.Add(time.Hour), soon, true},
		{"the same end", soon, soon, false},
		{"a later end", soon, soon.Add(time.Hour), false},
		{"no end", soon, time.Time{}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.useVersion2()
			for i := range 3 {
				if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), api.PinOptions{Protect: true, ExpireAt: test.has})); err != nil {
					t.Fatal(err)
				}
			}
			want := test.asks
			if test.refused {
				want = test.has
			}
			_, err := w.cluster.Pin(t.Context(), pinRequest(testCid(0), api.PinOptions{ExpireAt: test.asks}))
			if (err != nil) != test.refused || test.refused && !errors.Is(err, api.ErrProtected) {
				t.Errorf("pinned again: %v", err)
			}
			line := api.BulkLine{Line: 1, Cid: testCid(1), Options: api.PinOptions{ExpireAt: test.asks}}
			if err := bulkAll(t, w.cluster, []api.BulkLine{line})[0].Err; (err != nil) != test.refused || test.refused && !errors.Is(err, api.ErrProtected) {
				t.Errorf("in a bulk: %v", err)
			}
			line.Cid, line.Import = testCid(2), &api.Import{}
			w.mustImport(line)
			for i := range 3 {
				if got := w.get(testCid(i)); !got.ExpireAt.Equal(want) || !got.Protect {
					t.Errorf("pin %d ends at %s, want %s", i, got.ExpireAt, want)
				}
			}
		})
	}
}
