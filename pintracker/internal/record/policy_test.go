package record

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// now is the current time in these tests.
var now = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC).UnixNano()

func newPolicy() *Policy {
	return &Policy{RetryMin: 10 * time.Second, RetryMax: time.Hour, DeadAfter: 12, DeadDelay: 6 * time.Hour,
		YoungFor: 24 * time.Hour, Rand: rand.New(rand.NewPCG(1, 1))}
}

// pinAged returns a pin that was requested some time ago.
func pinAged(ago time.Duration, mode api.PinMode, revision uint64) api.Pin {
	return api.Pin{PinOptions: api.PinOptions{Mode: mode}, Revision: revision, Timestamp: time.Unix(0, now).Add(-ago)}
}

func TestConverge(t *testing.T) {
	p := newPolicy()
	young, old := pinAged(time.Hour, api.ModeRecursive, 1), pinAged(48*time.Hour, api.ModeRecursive, 1)
	queued, _ := p.Converge(Record{}, false, young, true, now)
	pinned := Pinned(Started(queued, now), api.ModeRecursive, now)
	failed := p.Failed(queued, api.StatusPinError, errors.New("no"), now)
	full := GivenUp(p.Failed(queued, api.StatusPinError, api.Errorf(api.CodeNoSpace, "full"), now), "there is no room for it anywhere")
	high := young
	high.Priority, high.Revision = api.PriorityHigh, 2
	large := p.Failed(queued, api.StatusPinError, api.Errorf(api.CodeTooLarge, "too large"), now)
	large.Bytes = 1000
	sized := func(mode api.PinMode, size api.Bytes) api.Pin {
		pin := pinAged(0, mode, 2)
		pin.MaxSize = size
		return pin
	}
	for _, c := range []struct {
		name   string
		rec    Record
		known  bool
		pin    api.Pin
		wanted bool
		status api.TrackerStatus
		class  Class
		change bool
	}{
		{"nothing asked, nothing known", Record{}, false, api.Pin{}, false, 0, Idle, false},
		{"a new pin", Record{}, false, young, true, api.StatusPinQueued, Fresh, true},
		{"an old pin", Record{}, false, old, true, api.StatusPinQueued, Backlog, true},
		{"still queued", queued, true, young, true, api.StatusPinQueued, Fresh, false},
		{"more urgent by now", queued, true, high, true, api.StatusPinQueued, High, true},
		{"still pinned", pinned, true, young, true, api.StatusPinned, Idle, false},
		{"another name", pinned, true, pinAged(0, api.ModeRecursive, 2), true, api.StatusPinned, Idle, true},
		{"another mode", pinned, true, pinAged(0, api.ModeDirect, 2), true, api.StatusPinQueued, Fresh, true},
		{"failed, and not asked again", failed, true, young, true, api.StatusPinError, Retry, false},
		{"failed, and asked again", failed, true, pinAged(0, api.ModeRecursive, 2), true, api.StatusPinQueued, Retry, true},
		{"given up", full, true, young, true, api.StatusPinError, Idle, false},
		{"given up, and asked again", full, true, pinAged(0, api.ModeRecursive, 2), true, api.StatusPinQueued, Retry, true}, // it may have been added
		{"given up, and moved away", full, true, api.Pin{}, false, api.StatusUnpinQueued, Unpin, true},
		{"too large, and asked again", large, true, sized(api.ModeRecursive, 1000), true, api.StatusPinError, Idle, true},
		{"too large, and less of it asked", large, true, sized(api.ModeDirect, 1000), true, api.StatusPinQueued, Retry, true},
		{"too large, and may be larger", large, true, sized(api.ModeRecursive, 1001), true, api.StatusPinQueued, Retry, true},
		{"too large, and may be any size", large, true, sized(api.ModeRecursive, 0), true, api.StatusPinQueued, Retry, true},
		{"removed", pinned, true, api.Pin{}, false, api.StatusUnpinQueued, Unpin, true},
		{"removed before it was pinned", queued, true, api.Pin{}, false, api.StatusUnpinQueued, Unpin, true},
	} {
		rec, change := p.Converge(c.rec, c.known, c.pin, c.wanted, now)
		if rec.Status != c.status || rec.Class != c.class || change != c.change {
			t.Errorf("%s: %+v, %v", c.name, rec, change)
		}
		if again, change := p.Converge(rec, c.known || c.wanted, c.pin, c.wanted, now); change {
			t.Errorf("%s: it does not stay so: %+v", c.name, again)
		}
	}
}

// The delay doubles up to its maximum. Many failures or invalid content make a pin dead; a full
// disk never does.
func TestFailed(t *testing.T) {
	p := newPolicy()
	delay := func(rec Record) time.Duration { return time.Duration(rec.Due - now) }
	near := func(d, want time.Duration) bool { return d >= want*8/10 && d <= want*12/10 }
	var rec, full Record
	for n := 1; n <= 20; n++ {
		rec = p.Failed(rec, api.StatusPinError, errors.New("no"), now)
		full = p.Failed(full, api.StatusPinError, api.Errorf(api.CodeNoSpace, "full"), now)
		want, class := min(10*time.Second<<(n-1), time.Hour), Retry
		if n >= 12 {
			want, class = 6*time.Hour, Dead
		}
		if rec.Class != class || !near(delay(rec), want) {
			t.Errorf("after %d failures it waits %s in class %d, want about %s", n, delay(rec), rec.Class, want)
		}
		if full.Class != Retry || delay(full) > 200*time.Second {
			t.Errorf("after %d times without space it waits %s in class %d", n, delay(full), full.Class)
		}
	}
	if rec := p.Failed(Record{}, api.StatusPinError, api.Errorf(api.CodeInvalid, "no protobuf"), now); rec.Class != Dead {
		t.Errorf("content that cannot be pinned waits in class %d", rec.Class)
	}
	if rec := p.Failed(Record{}, api.StatusUnpinError, errors.New("no"), now); rec.Class != Unpin {
		t.Errorf("a failed unpin waits in class %d", rec.Class)
	}
}

// Retries of simultaneous failures are spread evenly within 20% of the delay.
func TestFailedAreSpread(t *testing.T) {
	p := newPolicy()
	for attempts, usual := range map[uint64]time.Duration{0: p.RetryMin, 10: p.RetryMax, 11: p.DeadDelay} {
		p.Rand = rand.New(rand.NewPCG(1, attempts))
		var parts [8]int
		for range 100 * len(parts) {
			delay := time.Duration(p.Failed(Record{Attempts: attempts}, api.StatusPinError, errors.New("no"), now).Due - now)
			if delay < usual*8/10 || delay >= usual*12/10 {
				t.Fatalf("one waits %s, want about %s", delay, usual)
			}
			parts[(delay-usual*8/10)/(usual/20)]++
		}
		if slices.Min(parts[:]) < 50 {
			t.Errorf("around %s they come back in heaps: %v", usual, parts)
		}
	}
}

func TestUnattemptedRetryKeepsItsBackoff(t *testing.T) {
	p := newPolicy()
	rec, _ := p.Converge(Record{}, false, pinAged(0, api.ModeRecursive, 1), true, now)
	for range p.DeadAfter {
		rec = p.Failed(rec, api.StatusPinError, errors.New("no provider found"), now)
	}
	got := p.Unattempted(Started(rec, now), now)
	if got.Status != api.StatusPinError || got.Class != Dead || got.Attempts != rec.Attempts || got.ErrText != rec.ErrText ||
		time.Duration(got.Due-now) < p.DeadDelay/2 {
		t.Errorf("%+v", got)
	}
}
