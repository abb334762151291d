package join

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// oneMember is a pinset that lists the peer until it is removed.
type oneMember struct {
	Pinset
	changed chan struct{} // closed by the removal
}

func (p oneMember) Changed() <-chan struct{} { return p.changed }

func (p oneMember) Member(id peer.ID) (api.Member, bool, error) {
	select {
	case <-p.changed:
		return api.Member{}, false, nil
	default:
		return api.Member{ID: id}, true, nil
	}
}

// A removed peer keeps running and reports its removal, also after a restart and while Raft still
// remembers a leader.
func TestRemovedPeerKeepsRunning(t *testing.T) {
	own, err := datadir.Bootstrap(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		pinset := oneMember{changed: make(chan struct{})}
		m := NewMembership(own, true, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		var watching sync.WaitGroup
		watching.Go(func() {
			if err := m.Watch(ctx, pinset); err != nil || ctx.Err() == nil {
				t.Errorf("the peer ended: %v", err)
			}
		})
		watching.Go(func() {
			if err := m.WatchStatus(ctx, pinset, Others{HasLeader: func() bool { return true }}); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if why := m.Outside(); why != nil {
			t.Errorf("a member is outside: %v", why)
		}
		close(pinset.changed)
		time.Sleep(time.Minute)
		if why := m.Outside(); why == nil || !strings.Contains(why.Message, "peers rm") {
			t.Errorf("a removed peer is outside because of %v", why)
		}
		cancel()
		watching.Wait()
	})
	retry, err := datadir.Load(own.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if alerts := NewMembership(retry, true, slog.New(slog.DiscardHandler)).Conditions(); len(alerts) != 1 || alerts[0].Name != api.AlertNotMember {
		t.Errorf("after a restart it says %+v", alerts)
	}
}

// A removed peer backs off its status queries, and resets the backoff once it has a leader.
func TestRemovedPeerBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMembership(datadir.Peer{}, false, slog.New(slog.DiscardHandler))
		var asked atomic.Int32
		var led atomic.Bool
		others := Others{HasLeader: led.Load,
			Known:    func() ([]api.Member, error) { return []api.Member{{ID: "other"}}, nil },
			Standing: func(context.Context, peer.ID) (api.Standing, error) { asked.Add(1); return api.Standing{}, nil }}
		ctx, cancel := context.WithCancel(t.Context())
		var watching sync.WaitGroup
		watching.Go(func() { _ = m.WatchStatus(ctx, oneMember{changed: make(chan struct{})}, others) })
		for range 2 {
			asked.Store(0)
			time.Sleep(3 * time.Second)
			synctest.Wait()
			if asked.Load() != 1 || m.Outside() == nil {
				t.Errorf("asked %d times at first, and is outside because of %v", asked.Load(), m.Outside())
			}
			time.Sleep(time.Hour)
			synctest.Wait()
			if n := asked.Load(); n < 50 || n > 70 {
				t.Errorf("asked %d times in an hour", n)
			}
			led.Store(true)
			time.Sleep(4 * time.Second)
			synctest.Wait()
			led.Store(false)
			if m.Outside() != nil {
				t.Errorf("a peer with a leader is outside: %v", m.Outside())
			}
		}
		cancel()
		watching.Wait()
	})
}
