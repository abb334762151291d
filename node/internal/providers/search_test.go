package providers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/httpguard"
)

const (
	hitTime  = 2 * time.Second
	missTime = 8 * time.Second
)

// internet is a router and a network. The ID of a provider says how its dial ends.
type internet struct {
	records map[cid.Cid][]peer.ID

	mu            sync.Mutex
	asked         []cid.Cid
	running, most int
	cleared       []peer.ID
}

func (n *internet) count(key cid.Cid, change int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.running += change; change > 0 {
		n.asked, n.most = append(n.asked, key), max(n.most, n.running)
	}
}

func (n *internet) lookups() []cid.Cid {
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.asked)
}

func (n *internet) FindProvidersAsync(ctx context.Context, key cid.Cid, _ int) <-chan peer.AddrInfo {
	out := make(chan peer.AddrInfo, len(n.records[key]))
	n.count(key, 1)
	go func() {
		defer close(out)
		defer n.count(key, -1)
		if len(n.records[key]) == 0 {
			backoff.Sleep(ctx, missTime)
		} else if backoff.Sleep(ctx, hitTime) {
			for _, id := range n.records[key] {
				out <- peer.AddrInfo{ID: id}
			}
		}
	}()
	return out
}

func (n *internet) Self() peer.ID { return "self" }

func (n *internet) Connect(ctx context.Context, provider peer.AddrInfo) error {
	switch provider.ID[:2] {
	case "up":
		return nil
	case "pr":
		return httpguard.ErrPrivate
	}
	<-ctx.Done()
	return ctx.Err()
}

func (n *internet) IsConnectedToPeer(_ context.Context, id peer.ID) bool { return id[:2] == "up" }

func (n *internet) ClearBackoff(id peer.ID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cleared = append(n.cleared, id)
}

func key(name string, n int) cid.Cid { return blocks.NewBlock(fmt.Append(nil, name, n)).Cid() }

func noHint() string { return "" }

func look(t *testing.T, f *Finder, namespace string, root cid.Cid) *Search {
	return lookFor(t, f, api.Pin{Cid: api.NewCid(root), Timestamp: time.Now(), Namespace: namespace})
}

func lookFor(t *testing.T, f *Finder, pin api.Pin) *Search {
	s, _ := f.Start(t.Context(), pin, noHint)
	t.Cleanup(s.Close)
	s.Look(pin.Cid.Cid)
	synctest.Wait()
	return s
}

func stateOf(s *Search) trackerseam.Lookup {
	return trackerseam.LookupOf(s.Explain(errors.New("stalled")))
}

func TestSessionFindsProvidersOfRootAndBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, leaf := key("root", 0), key("leaf", 0)
		n := &internet{records: map[cid.Cid][]peer.ID{root: {"down", "up1", "self"}, leaf: {"up2", "up1"}}}
		f := NewFinder(n, n, nil)
		s, ctx := f.Start(t.Context(), api.Pin{Cid: api.NewCid(root)}, noHint)
		defer s.Close()
		var got []peer.ID
		for provider := range f.FindProvidersAsync(ctx, leaf, 0) {
			got = append(got, provider.ID)
		}
		if slices.Sort(got); !slices.Equal(got, []peer.ID{"up1", "up2"}) || !slices.Contains(n.cleared, "down") {
			t.Errorf("providers %q, backoff cleared for %q", got, n.cleared)
		}
		began := time.Now()
		if _, sent := <-f.FindProvidersAsync(ctx, leaf, 0); !sent || time.Since(began) > 0 || len(n.lookups()) != 2 {
			t.Errorf("the next session got no provider at once, or repeated the lookup: %v", n.lookups())
		}
	})
}

func TestOtherSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pins, reads := &internet{}, &internet{}
		f := NewFinder(pins, pins, reads)
		<-f.FindProvidersAsync(WithoutLookups(t.Context()), key("batch", 0), 0)
		<-f.FindProvidersAsync(t.Context(), key("read", 0), 0)
		if len(pins.lookups()) > 0 || !slices.Equal(reads.lookups(), []cid.Cid{key("read", 0)}) {
			t.Errorf("pins %v, reads %v", pins.lookups(), reads.lookups())
		}
	})
}

func TestFindings(t *testing.T) {
	root := key("root", 0)
	for want, found := range map[string][]peer.ID{
		"no provider found":                 {"self"},
		"found 3 providers, none reachable": {"down1", "down2", "down3", "down1"},
		"found 1 provider, none reachable: " + httpguard.ErrPrivate.Error():                     {"private"},
		"found 2 providers and connected to 1, which lacks or withholds block " + root.String(): {"down", "up"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &internet{records: map[cid.Cid][]peer.ID{root: found}}
			s := look(t, NewFinder(n, n, nil), "", root)
			time.Sleep(time.Minute)
			if got := stateOf(s); got != (trackerseam.Lookup{Finding: want}) || s.Pending() || len(n.cleared) > 0 {
				t.Errorf("%+v, want %q; backoff cleared for %q", got, want, n.cleared)
			}
		})
	}
}

func TestDeadContentDelaysNoOtherNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		live := key("live", 0)
		n := &internet{records: map[cid.Cid][]peer.ID{live: {"up"}}}
		f := NewFinder(n, n, nil)
		for i := range 900 {
			look(t, f, fmt.Sprint("noisy", i%3), key("dead", i))
		}
		time.Sleep(missTime + time.Second) // the first namespace has given up the slots that it took alone
		s := look(t, f, "quiet", live)
		time.Sleep(hitTime)
		synctest.Wait()
		if len(s.Reached()) != 1 || n.most > maxLookups*3/2 {
			t.Errorf("reached %q, with up to %d lookups at once", s.Reached(), n.most)
		}
	})
}

func TestFirstAttemptsGoBeforeRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const many = 10 * maxLookups
		n := &internet{}
		f := NewFinder(n, n, nil)
		retries := map[cid.Cid]bool{}
		for i := range many {
			look(t, f, "", key("retry", i))
			retries[key("retry", i)] = true
		}
		time.Sleep(time.Hour)
		for _, name := range []string{"retry", "first"} {
			for i := range many {
				look(t, f, "", key(name, i))
			}
		}
		time.Sleep(4*missTime + time.Second)
		next := n.lookups()[many+maxLookups:] // the first retries found free slots
		first := slices.DeleteFunc(slices.Clone(next), func(c cid.Cid) bool { return retries[c] })
		if len(next) != 4*maxLookups || len(next)-len(first) != len(next)/retryEvery {
			t.Errorf("%d of %d lookups were first attempts", len(first), len(next))
		}
	})
}

func TestQueuedLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &internet{}
		f := NewFinder(n, n, nil)
		for i := range maxLookups {
			look(t, f, "", key("dead", i))
		}
		waiting, served := look(t, f, "", key("waiting", 0)), look(t, f, "", key("served", 0))
		served.Received()
		time.Sleep(missTime - time.Second)
		if got := stateOf(waiting); !got.Queued || !waiting.Pending() || stateOf(served).Queued || served.Pending() {
			t.Errorf("in the queue: %+v", got)
		}
		<-waiting.Working()
		if got := stateOf(waiting); got.Queued || !waiting.Pending() {
			t.Errorf("while it runs: %+v", got)
		}
		time.Sleep(time.Minute)
		if slices.Contains(n.lookups(), key("served", 0)) || f.queue.slots.Used() != 0 || len(f.queue.lines) > 0 {
			t.Errorf("a withdrawn lookup ran, or %d slots are still taken", f.queue.slots.Used())
		}
	})
}

func TestStallDuringAnEarlierLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, leaf := key("root", 0), key("leaf", 0)
		n := &internet{records: map[cid.Cid][]peer.ID{leaf: {"up"}}}
		s := look(t, NewFinder(n, n, nil), "", root)
		time.Sleep(time.Second)
		s.Received()
		s.Look(leaf)
		time.Sleep(missTime + hitTime)
		if len(s.Reached()) != 1 {
			t.Errorf("lookups: %v", n.lookups())
		}
	})
}

func TestNewAndUrgentPinsPassABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &internet{}
		f := NewFinder(n, n, nil)
		for i := range 10 * maxLookups {
			look(t, f, "", key("dead", i))
		}
		time.Sleep(time.Second)
		lookFor(t, f, api.Pin{Cid: api.NewCid(key("urgent", 0)), PinOptions: api.PinOptions{Priority: api.PriorityHigh}})
		look(t, f, "", key("new", 0))
		time.Sleep(missTime)
		for _, want := range []cid.Cid{key("urgent", 0), key("new", 0), key("dead", maxLookups)} {
			if !slices.Contains(n.lookups(), want) {
				t.Errorf("%s is not among the first %d lookups", want, len(n.lookups()))
			}
		}
	})
}

func TestSlowLookupSignalsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := key("root", 0)
		n := &internet{records: map[cid.Cid][]peer.ID{root: {"down"}}}
		s, began := look(t, NewFinder(n, n, nil), "", root), time.Now()
		if <-s.Working(); time.Since(began) != workingInterval || !s.Pending() {
			t.Errorf("signal after %s", time.Since(began))
		}
	})
}

func TestFindingOfARunningSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, leaf := key("root", 0), key("leaf", 0)
		n := &internet{records: map[cid.Cid][]peer.ID{root: {"up"}}}
		f := NewFinder(n, n, nil)
		want := func(when string, after time.Duration, block cid.Cid) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			text := ""
			if block.Defined() {
				text = "found 1 provider and connected to 1, which lacks or withholds block " + block.String() + "; hint"
			}
			if got := f.Finding(root); got != text {
				t.Errorf("%s: %q, want %q", when, got, text)
			}
		}
		idle, _ := f.Start(t.Context(), api.Pin{Cid: api.NewCid(root)}, noHint)
		s, _ := f.Start(t.Context(), api.Pin{Cid: api.NewCid(root)}, func() string { return "; hint" })
		s.Look(root)
		want("before the provider can answer", hitTime, cid.Undef)
		want("after the lookup", answerTime, root)
		idle.Close()
		s.Repeat()
		want("during the next lookup", hitTime/2, root)
		want("after the next lookup", hitTime/2, root)
		s.Received()
		want("after a block", 0, cid.Undef)
		s.Look(leaf)
		want("during a lookup of the next block", hitTime, cid.Undef)
		s.Received()
		want("after a lookup that a block overtook", time.Minute, cid.Undef)
		s.Look(leaf)
		want("after the next stall", missTime+answerTime, leaf)
		s.Close()
		want("after the fetch", 0, cid.Undef)
		if len(f.searches) > 0 || (*Finder)(nil).Finding(root) != "" {
			t.Errorf("%d roots are left, or a node without routing has a finding", len(f.searches))
		}
	})
}
