package gc

import (
	"context"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// After the database has gone back, GC waits for no pin that it never had, and on a full disk for none that is safe elsewhere.
func TestPinsToAwait(t *testing.T) {
	w := newWorld(t)
	pinned, failed, silent := api.PinInfoShort{Status: api.StatusPinned}, api.PinInfoShort{Status: api.StatusPinError}, api.PinInfoShort{Status: api.StatusClusterError}
	w.pin("absent", self())
	w.pin("foreign", other())
	w.pin("only here", self())
	w.pin("replicated", self(), other(), third())
	w.pin("unconfirmed", self(), other(), third())
	w.pin("beside a dead peer", self(), other(), third())
	w.holders = map[string][]api.PinInfoShort{"only here": {pinned}, "replicated": {failed, pinned, pinned}, "unconfirmed": {failed, failed, silent},
		"beside a dead peer": {failed, pinned, silent}}
	c := &Coordinator{deps: CoordinatorDeps{GuardDeps: GuardDeps{Pinset: w.pinset, Cluster: w, Node: w}, Self: self(),
		MayDelete:   func(context.Context) error { return nil },
		NeverStored: func(c cid.Cid) (bool, error) { return c == cidOf("absent").Cid, nil }}}
	for free, want := range map[uint64][]string{100 << 30: {"beside a dead peer", "only here", "replicated", "unconfirmed"}, 0: {"only here", "unconfirmed"}} {
		w.free = free
		var got []string
		index, err := c.Allocated(t.Context(), func(pin api.Pin) bool { got = append(got, pin.Name); return true })
		if slices.Sort(got); err != nil || index != w.pinset.Applied() || !slices.Equal(got, want) {
			t.Errorf("with %d bytes free GC waits for %q, want %q; %v", free, got, want, err)
		}
	}
}
