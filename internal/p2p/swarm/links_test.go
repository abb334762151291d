package swarm

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

func nobody(peer.ID) bool { return false }

func responsive() liveness {
	return liveness{signs: &signs{}, ping: func(context.Context, peer.ID) error { return nil }}
}

// A member whose answer is stuck behind blocks is alive as long as anything arrives from it.
func TestProbeTellsSlowFromSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &liveness{signs: &signs{}, ping: func(ctx context.Context, _ peer.ID) error { <-ctx.Done(); return ctx.Err() }}
		time.AfterFunc(addressInterval, func() { l.signs.hear("a") })
		if err := l.Probe(t.Context(), "a"); err != nil {
			t.Errorf("a slow member: %v", err)
		}
		began := time.Now()
		for range 3 { // only the first waits
			if err := l.Probe(t.Context(), "a"); err == nil || time.Since(began) != silenceLimit {
				t.Errorf("a silent member: %v after %s", err, time.Since(began))
			}
		}
		if l.signs.hear("a"); l.Unresponsive("a") {
			t.Error("the member is unresponsive although it has sent data")
		}
	})
}

func TestCutLinkRaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut, suspect atomic.Bool
		var sent atomic.Int64
		b := &AddressBook{self: "m10", down: nobody, transfers: func(id peer.ID) bool { return id == "m50" },
			connected: func(peer.ID) bool { return true }, up: func(peer.ID) bool { return !suspect.Load() },
			liveness: liveness{signs: &signs{}, ping: func(ctx context.Context, id peer.ID) error {
				if sent.Add(1); id == "m11" && cut.Load() {
					<-ctx.Done()
				}
				return ctx.Err()
			}}}
		var links []memberLink
		for _, m := range numbered(100) {
			if m.Name = string(m.ID); m.ID != b.self {
				links = append(links, memberLink{&m, &link{}})
			}
		}
		const rounds = 2 * idleCheckRounds
		alert := func() (text string) {
			var pings sync.WaitGroup
			defer pings.Wait()
			for round := range rounds {
				b.checkLinks(t.Context(), links, round, &pings)
				time.Sleep(addressInterval)
			}
			for _, c := range b.Conditions() {
				text += c.Message
			}
			return text
		}
		if got := alert(); got != "" || sent.Load() != 2*6+rounds {
			t.Errorf("with six neighbours and one transfer: %d pings, alert %q", sent.Load(), got)
		}
		cut.Store(true)
		suspect.Store(true)
		if got := alert(); got != "" {
			t.Errorf("for a member that the leader misses too: %q", got)
		}
		suspect.Store(false)
		if got := alert(); !strings.Contains(got, "cannot reach m11,") {
			t.Errorf("for a cut link: %q", got)
		}
		cut.Store(false)
		if got := alert(); got != "" {
			t.Errorf("after the repair: %q", got)
		}
	})
}
