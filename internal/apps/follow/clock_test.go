package follow

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A version that was found while the clock was a year ahead ends like any other.
func TestVersionFromTheFutureEnds(t *testing.T) {
	for name, change := range map[string]func(*world){
		"removed link": func(w *world) { clear(w.txt) },
		"DNS outage":   func(w *world) { w.dnsDown = true },
	} {
		t.Run(name, func(t *testing.T) {
			followedDomain(t, func(t *testing.T, w *world, _ func(name, text string)) {
				ahead := time.Now().AddDate(1, 0, 0)
				if _, err := w.leader.deps.update(w.as("bob"), "bob", domain, func(r *record) { r.Resolved, r.Complete.Resolved = ahead, ahead }); err != nil {
					t.Fatal(err)
				}
				w.locked(func() { change(w) })
				_, _ = w.service.Check(w.as("bob"), domain) // the lookup fails
				time.Sleep(time.Minute)
				r, err := w.leader.deps.update(w.as("bob"), "bob", domain, func(*record) {})
				if err != nil || r.Complete.Until.IsZero() || time.Until(r.Complete.Until) > outageGrace {
					t.Errorf("got %+v, %v", r, err)
				}
			})
		})
	}
}

func TestFailureFromTheFutureRaisesTheAlert(t *testing.T) {
	for ahead, want := range map[time.Duration]int{time.Second: 0, 2 * time.Hour: 1} {
		l := NewLeader(Deps{Wall: time.Now})
		l.workers[followKey{"acme", "site"}] = &worker{namespace: "acme", name: "site",
			health: api.FollowHealth{LastError: "no record", FailingSince: time.Now().Add(ahead)}}
		if got := l.Conditions(); len(got) != want {
			t.Errorf("%s ahead: the alerts are %+v", ahead, got)
		}
	}
}
