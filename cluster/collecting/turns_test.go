package collecting

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

func TestOtherCollector(t *testing.T) {
	view := func(id peer.ID, state api.PeerState, collecting time.Duration) api.PeerView {
		return api.PeerView{State: state, Report: api.PeerReport{Peer: id, Collecting: collecting}}
	}
	for _, tc := range []struct {
		name  string
		views []api.PeerView
		want  peer.ID
	}{
		{"nobody is known", nil, ""},
		{"nobody collects", []api.PeerView{view("a", api.PeerUp, 0), view("b", api.PeerUp, 0)}, ""},
		{"only this one does", []api.PeerView{view("a", api.PeerUp, time.Second), view("b", api.PeerUp, 0)}, ""},
		{"another does", []api.PeerView{view("a", api.PeerUp, time.Second), view("b", api.PeerUp, 1), view("c", api.PeerUp, 0)}, "b"},
		{"another does, and its reports are late", []api.PeerView{view("b", api.PeerSuspect, time.Minute)}, "b"},
		{"another did, and is gone", []api.PeerView{view("b", api.PeerDown, time.Minute), view("c", api.PeerNodeDown, time.Minute)}, ""},
		{"another did when there was a leader", []api.PeerView{view("b", api.PeerUnknown, time.Minute)}, ""},
		{"another hangs", []api.PeerView{view("b", api.PeerUp, maxTurn)}, ""},
		{"one hangs and one does", []api.PeerView{view("b", api.PeerUp, maxTurn), view("c", api.PeerUp, time.Minute)}, "c"},
	} {
		if got := otherCollector(tc.views, "a"); got != tc.want {
			t.Errorf("%s: %q is waited for, not %q", tc.name, got, tc.want)
		}
	}
}

// fakeLeader holds the leader's view, which each peer receives in reply to its report.
type fakeLeader struct {
	mu   sync.Mutex
	view map[peer.ID]api.PeerView
}

type fakeMonitor struct {
	board *fakeLeader
	self  *Collector
	view  atomic.Pointer[[]api.PeerView]
	lost  bool // there is no leader
}

func (s *fakeMonitor) Report(context.Context) error {
	if s.lost {
		return api.ErrNoLeader
	}
	time.Sleep(time.Millisecond) // network delay
	report := api.PeerReport{Peer: s.self.deps.Self, Collecting: s.self.Collecting()}
	s.board.mu.Lock()
	s.board.view[report.Peer] = api.PeerView{State: api.PeerUp, Report: report}
	told := slices.Collect(maps.Values(s.board.view))
	s.board.mu.Unlock()
	time.Sleep(time.Millisecond)
	s.view.Store(&told)
	return nil
}

func (s *fakeMonitor) View() []api.PeerView {
	if told := s.view.Load(); told != nil && !s.lost { // without a leader no peer's state is known
		return *told
	}
	return nil
}

func newFakeMonitor(b *fakeLeader, id int) (*fakeMonitor, *Collector) {
	s := &fakeMonitor{board: b}
	s.self = New(Deps{Self: peer.ID(fmt.Sprint(id)), Monitor: s, Logger: slog.New(slog.DiscardHandler)})
	return s, s.self
}

// Peers whose GC is due at the same moment run it one at a time.
func TestOneCollectsAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &fakeLeader{view: map[peer.ID]api.PeerView{}}
		ctx, cancel := context.WithCancel(t.Context())
		var atWork, most atomic.Int32
		var all sync.WaitGroup
		for id := range 10 {
			s, c := newFakeMonitor(b, id)
			go worker.Every(ctx, 2*time.Second, func(ctx context.Context) error { _ = s.Report(ctx); return nil })
			chance := rand.New(rand.NewPCG(11, uint64(id)))
			all.Go(func() {
				end := c.Turn(t.Context(), false)
				for end == nil {
					time.Sleep(time.Minute + time.Duration(chance.Int64N(int64(time.Minute))))
					end = c.Turn(t.Context(), false)
				}
				most.Store(max(most.Load(), atWork.Add(1)))
				time.Sleep(5 * time.Minute)
				atWork.Add(-1)
				end()
			})
		}
		all.Wait()
		cancel()
		if most.Load() != 1 {
			t.Errorf("%d peers collected at once", most.Load())
		}
	})
}

// A full peer does not wait for another's GC, but does wait for a leader.
func TestUrgentTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &fakeLeader{view: map[peer.ID]api.PeerView{}}
		_, first := newFakeMonitor(b, 1)
		if first.Turn(t.Context(), false) == nil {
			t.Fatal("nobody else collects")
		}
		s, second := newFakeMonitor(b, 2)
		if second.Turn(t.Context(), false) != nil || second.Collecting() != 0 {
			t.Error("two collect at once")
		}
		end := second.Turn(t.Context(), true)
		if end == nil || second.Collecting() == 0 {
			t.Fatal("a full disk waits")
		}
		end()
		s.lost = true
		if second.Turn(t.Context(), true) != nil || second.Collecting() != 0 {
			t.Error("it begins without a leader")
		}
	})
}
