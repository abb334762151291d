package remote

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
)

// A temporary pin stays during its add, for some time after, and until the pins started by then have ended.
func TestTempPinExpiry(t *testing.T) {
	h := &tempPins{linger: time.Hour, running: map[uint64]time.Time{}, pins: map[cid.Cid]tempPin{}}
	began := time.Now()
	at := func(after time.Duration) []cid.Cid { return h.takeExpired(began.Add(after)) }
	h.track(ownerMarker, began.Add(-time.Second)) // left by a killed process
	end := h.beginAdd()
	if !h.adding() {
		t.Error("an add at work is not noticed")
	}
	root, err := wrapperOf(ownerMarker)
	if err != nil {
		t.Fatal(err)
	}
	h.track(root, time.Now())
	if due := at(5 * time.Hour); len(due) != 0 {
		t.Errorf("%v go while an add is at work", due)
	}
	end()
	end() // idempotent
	pinned := h.begin()
	if due := at(6 * time.Hour); h.adding() || len(due) != 0 {
		t.Errorf("%v go right after the add", due)
	}
	if due := at(20 * time.Hour); len(due) != 0 {
		t.Errorf("%v go before the pin is there", due)
	}
	pinned()
	if due := at(20 * time.Hour); len(due) != 2 || !slices.Contains(due, root) {
		t.Errorf("%v go in the end", due)
	}
	if due := at(40 * time.Hour); len(due) != 0 {
		t.Errorf("%v go twice", due)
	}
}

// A temporary pin that is recreated while expired ones are being removed stays.
func TestTempPinRecreated(t *testing.T) {
	h := &tempPins{running: map[uint64]time.Time{}, pins: map[cid.Cid]tempPin{}}
	began := time.Now()
	root, err := wrapperOf(ownerMarker)
	if err != nil {
		t.Fatal(err)
	}
	roots := []cid.Cid{ownerMarker, root}
	for _, c := range roots {
		h.track(c, began)
	}
	var removed []cid.Cid
	h.removeExpired(began.Add(time.Hour), func() bool { return true }, func(c cid.Cid) error {
		removed = append(removed, c)
		for _, other := range roots {
			if other != c {
				h.track(other, began.Add(time.Hour)) // by an add that has just pinned it
			}
		}
		return nil
	})
	if len(removed) != 1 {
		t.Errorf("%d pins were removed, one of them pinned again before", len(removed))
	}
}

// A peer that may not have seen an add's pin keeps the temporary pins (INV-KEPT).
func TestTempPinWithoutLeader(t *testing.T) {
	h := &tempPins{linger: time.Hour, running: map[uint64]time.Time{}, pins: map[cid.Cid]tempPin{}}
	began := time.Now()
	h.track(ownerMarker, began)
	heard, removed := began.Add(150*time.Minute), time.Time{}
	for now := began; removed.IsZero() && now.Sub(began) < 24*time.Hour; now = now.Add(time.Minute) {
		h.removeExpired(now, func() bool { return now.After(heard) }, func(cid.Cid) error { removed = now; return nil })
	}
	if !removed.After(heard) || removed.Sub(heard) > time.Hour+2*time.Minute {
		t.Errorf("there is a leader after %s, and the pin goes after %s", heard.Sub(began), removed.Sub(began))
	}
}

func TestTempPinRemovalFails(t *testing.T) {
	h := &tempPins{running: map[uint64]time.Time{}, pins: map[cid.Cid]tempPin{}}
	h.track(ownerMarker, time.Now())
	refused := errors.New("refused")
	err := h.removeExpired(time.Now().Add(time.Hour), func() bool { return true }, func(cid.Cid) error { return refused })
	if !errors.Is(err, refused) || len(h.pins) != 1 {
		t.Errorf("got %v with %d pins left to remove", err, len(h.pins))
	}
}
