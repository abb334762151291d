package earlystatus

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const roundTrip = 80 * time.Millisecond

func cidOf(number int) api.Cid { return api.NewCid(blocks.NewBlock(fmt.Append(nil, number)).Cid()) }

// world is a pinset of the namespace "a", and holders that give one status for everything.
type world struct {
	pins   map[api.Cid]api.Pin
	root   api.Cid
	shards []api.Cid

	mu     sync.Mutex
	status api.TrackerStatus
	err    error
	called []peer.ID
}

func newWorld(shards int) *world {
	w := &world{root: cidOf(0), status: api.StatusPinning}
	root := api.Pin{Cid: w.root, Revision: 1, Allocations: []peer.ID{"self", "holder", "down"}}
	w.pins = map[api.Cid]api.Pin{}
	for i := range shards {
		root.Sharding = &api.Sharding{Layout: "layout"}
		w.shards = append(w.shards, cidOf(i+1))
		w.pins[cidOf(i+1)] = api.Pin{Cid: cidOf(i + 1), Revision: 1, ShardOf: "layout", Allocations: []peer.ID{"holder"}}
	}
	w.pins[w.root] = root
	return w
}

func (w *world) HasClaims() bool { return true }

func (w *world) Get(c cid.Cid) (api.Pin, bool, error) {
	pin, exists := w.pins[api.NewCid(c)]
	return pin, exists, nil
}

func (w *world) View(namespace string, c cid.Cid) (api.Pin, bool, error) {
	pin, exists, err := w.Get(c)
	return pin, exists && namespace == "a", err
}

func (w *world) Shards(string) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for _, id := range w.shards {
			if !yield(w.pins[id], nil) {
				return
			}
		}
	}
}

func (w *world) Status(ctx context.Context, to peer.ID, id api.Cid) (api.PinInfo, error) {
	w.mu.Lock()
	info, err := api.PinInfo{Cid: id, PinInfoShort: api.PinInfoShort{Status: w.status}}, w.err
	w.called = append(w.called, to)
	w.mu.Unlock()
	select {
	case <-time.After(roundTrip):
		return info, err
	case <-ctx.Done():
		return api.PinInfo{}, ctx.Err()
	}
}

func (w *world) StatusAll(ctx context.Context, to peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		info, err := w.Status(ctx, to, api.Cid{})
		for _, info.Cid = range q.Cids {
			if !yield(info, err) || err != nil {
				return
			}
		}
	}
}

func (w *world) change(id api.Cid) {
	pin := w.pins[id]
	pin.Revision++
	w.pins[id] = pin
}

// begin starts a request. The holders answer later calls with pinned, which tells those from the early ones.
func (w *world) begin(t *testing.T, namespace string) (context.Context, *Asker) {
	a := New(Deps{Self: "self", Pinset: w, Remote: w, Answers: func(id peer.ID) bool { return id != "down" },
		Members: func() []peer.ID { return []peer.ID{"self", "holder", "other", "down"} }})
	ctx, cancel := a.Begin(api.WithCaller(t.Context(), api.Caller{Namespace: namespace}), w.root)
	t.Cleanup(cancel)
	synctest.Wait()
	w.status, w.err = api.StatusPinned, nil
	slices.Sort(w.called)
	return ctx, a
}

func TestEarlyAnswerIsOnlyForTheSamePin(t *testing.T) {
	nothing := func(*world) {}
	for name, c := range map[string]struct {
		before, meanwhile func(*world)
		want              api.TrackerStatus
	}{
		"unchanged":    {nothing, nothing, api.StatusPinning},
		"changed":      {nothing, func(w *world) { w.change(w.root) }, api.StatusPinned},
		"unpinned":     {nothing, func(w *world) { clear(w.pins) }, api.StatusPinned},
		"new":          {func(w *world) { clear(w.pins) }, func(w *world) { w.change(w.root) }, api.StatusPinned},
		"holder lags":  {func(w *world) { w.status = api.StatusUnpinned }, nothing, api.StatusPinned},
		"holder fails": {func(w *world) { w.err = api.ErrUnavailable }, nothing, api.StatusPinned},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(0)
				c.before(w)
				ctx, a := w.begin(t, "a")
				c.meanwhile(w)
				if info, err := a.Status(ctx, "holder", w.root); err != nil || info.Status != c.want {
					t.Errorf("got %s and %v, want %s", info.Status, err, c.want)
				}
				if info, _ := a.Status(t.Context(), "holder", w.root); info.Status != api.StatusPinned {
					t.Error("another request got the early answer")
				}
			})
		})
	}
}

func TestWhoIsAskedEarly(t *testing.T) {
	for _, c := range []struct {
		namespace  string
		everywhere bool
		want       []peer.ID
	}{
		{"a", false, []peer.ID{"holder"}},
		{"a", true, []peer.ID{"holder", "other"}},
		{"b", false, nil},
		{api.DefaultNamespace, false, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(0)
			if pin := w.pins[w.root]; c.everywhere {
				pin.ReplicationFactorMin, pin.Allocations = api.Everywhere, nil
				w.pins[w.root] = pin
			}
			if w.begin(t, c.namespace); !slices.Equal(w.called, c.want) {
				t.Errorf("%+v: called %q", c, w.called)
			}
		})
	}
}

func TestEarlyAnswersForShards(t *testing.T) {
	for name, c := range map[string]struct {
		shards    int
		meanwhile func(*world, *api.StatusQuery)
		want      api.TrackerStatus
	}{
		"unchanged": {maxShards, func(*world, *api.StatusQuery) {}, api.StatusPinning},
		"too many":  {maxShards + 1, func(*world, *api.StatusQuery) {}, api.StatusPinned},
		"changed":   {3, func(w *world, _ *api.StatusQuery) { w.change(w.shards[2]) }, api.StatusPinned},
		"moved off": {3, func(_ *world, q *api.StatusQuery) { q.Cids = q.Cids[1:] }, api.StatusPinned},
		"another":   {3, func(w *world, q *api.StatusQuery) { q.Cids[0] = w.root }, api.StatusPinned},
		"filtered":  {3, func(_ *world, q *api.StatusQuery) { q.Filter = api.StatusPinned }, api.StatusPinned},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(c.shards)
				ctx, a := w.begin(t, "a")
				q, count := api.StatusQuery{Cids: slices.Clone(w.shards), SignedOnce: true}, 0
				c.meanwhile(w, &q)
				for info, err := range a.StatusAll(ctx, "holder", q) {
					if count++; err != nil || info.Status != c.want {
						t.Fatalf("got %s and %v, want %s", info.Status, err, c.want)
					}
				}
				if count != len(q.Cids) {
					t.Errorf("got %d statuses, want %d", count, len(q.Cids))
				}
			})
		})
	}
}

func TestWaitForEarlyAnswerKeepsItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(0)
		ctx, a := w.begin(t, "a")
		ctx, cancel := context.WithTimeout(ctx, roundTrip/2)
		defer cancel()
		began := time.Now()
		if _, err := a.Status(ctx, "holder", w.root); err == nil || time.Since(began) != roundTrip/2 {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
	})
}
