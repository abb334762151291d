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

	"github.com/holdfast-ipfs/holdfast/api"
)

func nobody(peer.ID) bool { return false }

// upIf returns views in which the selected members have just reported.
func upIf(selected func(peer.ID) bool) func(peer.ID) api.PeerView {
	return func(id peer.ID) api.PeerView {
		if !selected(id) {
			return api.PeerView{State: api.PeerSuspect}
		}
		return api.PeerView{State: api.PeerUp, Report: api.PeerReport{Wall: time.Now()}}
	}
}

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
			connected: func(peer.ID) bool { return true }, view: upIf(func(peer.ID) bool { return !suspect.Load() }),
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
			for range rounds {
				b.checkLinks(t.Context(), links, &pings)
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

// The member is unreachable for 8 s, and this peer's view says all the time that it is up.
func TestStoppedMemberIsNoCutLink(t *testing.T) {
	for name, change := range map[string]func(*api.PeerView, time.Duration){
		"cut":       func(v *api.PeerView, _ time.Duration) { v.Silent = 2 * addressInterval },
		"stopping":  func(v *api.PeerView, _ time.Duration) { v.Report.Stopping = true },
		"killed":    func(v *api.PeerView, since time.Duration) { v.Silent = since },
		"restarted": func(v *api.PeerView, since time.Duration) { v.Report.Process = uint64(since / cutAfter) },
	} {
		synctest.Test(t, func(t *testing.T) {
			began, links := time.Now(), []memberLink{{&api.Member{ID: "other"}, &link{}}}
			b := &AddressBook{self: "self", liveness: responsive(), connected: nobody, transfers: nobody, view: func(peer.ID) api.PeerView {
				view := api.PeerView{State: api.PeerUp, Report: api.PeerReport{Wall: began}}
				change(&view, time.Since(began))
				return view
			}}
			raised := false
			for range 5 {
				b.checkLinks(t.Context(), links, new(sync.WaitGroup))
				raised = raised || len(b.Conditions()) > 0
				time.Sleep(addressInterval)
			}
			if raised != (name == "cut") {
				t.Errorf("%s: alert %t", name, raised)
			}
		})
	}
}

// Only the destination's own pings get through, whenever in its round the sender probes.
func TestSlowDestinationIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := func(ctx context.Context, _ peer.ID) error { <-ctx.Done(); return ctx.Err() }
		all := func(peer.ID) bool { return true }
		sender := &liveness{signs: &signs{}, ping: stuck}
		destination := &AddressBook{self: "to", down: nobody, view: upIf(all), connected: all, transfers: all,
			liveness: liveness{signs: &signs{}, ping: func(ctx context.Context, id peer.ID) error {
				sender.signs.hear("to")
				return stuck(ctx, id)
			}}}
		const rounds = 30
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() {
			links := []memberLink{{&api.Member{ID: "from"}, &link{}}}
			for range rounds {
				destination.checkLinks(t.Context(), links, &running)
				time.Sleep(addressInterval)
			}
		})
		for at := time.Millisecond; at < (rounds-1)*addressInterval; at += 130 * time.Millisecond {
			running.Go(func() {
				time.Sleep(at)
				if err := sender.Probe(t.Context(), "to"); err != nil {
					t.Errorf("at %s: %v", at, err)
				}
			})
		}
	})
}

// On real connections, a transfer is noticed, and any data ends a member's silence.
func TestTransferIsASignOfLife(t *testing.T) {
	secret, gater := newSecret(), NewGater()
	from, err := Open(Config{Key: newKey(t), Secret: secret, Connections: 64, Gater: gater})
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	to, state := openHost(t, secret), new(atomic.Int32)
	serveNames(to)
	state.Store(silent)
	gater.signs.states.Store(to.ID(), state)
	openStream(t, from, to, api.BlocksProtocol)
	if transfers := carriesBlocks(to, from.ID()); !transfers || state.Load() != heard {
		t.Errorf("transfer: %t, state %d", transfers, state.Load())
	}
}
