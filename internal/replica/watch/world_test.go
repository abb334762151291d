package watch

import (
	"context"
	"encoding/binary"
	"iter"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	never          = 1000 * time.Hour // the completion time of a pin that cannot be fetched
	reportInterval = 2 * time.Second
	callTimeout    = 5 * time.Second
)

type modelPin struct {
	holders  []peer.ID
	done     time.Duration // when it completes, since the start
	fetching bool
	gone     bool
	sharding *api.Sharding
	settled  time.Duration // when a subscriber saw it complete; 0 if none has
}

// world is a pinset and three holders, with pins of known completion times.
type world struct {
	*Watcher
	t     *testing.T
	start time.Time

	others []peer.ID // further members

	lock                 sync.Mutex
	pins                 []modelPin
	changes              []api.Change
	report               api.PeerReport // of every holder
	reported             time.Duration
	stalls               *api.Stalls // nil, as from an earlier release
	silent               bool        // reports have no counts
	frozen               peer.ID
	calls, polls, listed int
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, start: time.Now(), reported: -reportInterval}
		w.Watcher = New(Deps{Pinset: w, Peers: w, Ask: w.ask, List: w.list})
		test(w)
	})
}

func cidOf(i int) api.Cid {
	return api.NewCid(cid.NewCidV1(cid.Raw, binary.BigEndian.AppendUint32([]byte{0, 4}, uint32(i))))
}

func numberOf(c cid.Cid) int { return int(binary.BigEndian.Uint32([]byte(c.KeyString()[4:]))) }

func in(d time.Duration) func(int) time.Duration { return func(int) time.Duration { return d } }

func (w *world) locked() (unlock func()) {
	w.lock.Lock()
	return w.lock.Unlock
}

func (w *world) with(change func()) {
	defer w.locked()()
	change()
}

func (w *world) now() time.Duration { return time.Since(w.start) }
func (w *world) Self() peer.ID      { return "a" }
func (w *world) Members() []peer.ID { return append([]peer.ID{"a", "b", "c"}, w.others...) }

// accept adds count pins, on holder a unless others are given. after gives each one's time to completion.
func (w *world) accept(count int, after func(i int) time.Duration, holders ...peer.ID) (cids []api.Cid) {
	defer w.locked()()
	if holders == nil {
		holders = []peer.ID{"a"}
	}
	for i := range count {
		cids, w.pins = append(cids, cidOf(len(w.pins))), append(w.pins, modelPin{holders: holders, done: w.now() + after(i)})
	}
	return cids
}

func (w *world) pin(c api.Cid) *modelPin { return &w.pins[numberOf(c.Cid)] }

func (w *world) Applied() uint64 {
	defer w.locked()()
	return uint64(len(w.changes))
}

func (w *world) SomeChanges(since uint64, _ int) ([]api.Change, error) {
	defer w.locked()()
	return slices.Clone(w.changes[since:]), nil
}

func (w *world) Get(c cid.Cid) (api.Pin, bool, error) {
	defer w.locked()()
	p := w.pins[numberOf(c)]
	return api.Pin{Cid: api.NewCid(c), Allocations: p.holders, Sharding: p.sharding, PinOptions: api.PinOptions{ReplicationFactorMin: 1}}, !p.gone, nil
}

func (w *world) WithView(use func([]api.PeerView)) {
	var views []api.PeerView
	w.with(func() {
		if at := w.now().Truncate(reportInterval); at != w.reported && !w.silent {
			w.reported, w.report = at, api.PeerReport{Held: &api.Held{}, PinsKnown: new(uint64(len(w.pins))), Stalls: w.stalls}
			for i := range w.pins {
				if w.pins[i].done <= at {
					w.report.Held.First.Pins++
				}
			}
		}
		for _, w.report.Peer = range w.Members() {
			views = append(views, api.PeerView{State: api.PeerUp, Report: w.report})
		}
	})
	use(views)
}

func (w *world) status(p *modelPin) api.PinInfoShort {
	switch {
	case p.done <= w.now():
		return api.PinInfoShort{Status: api.StatusPinned}
	case p.fetching:
		return api.PinInfoShort{Status: api.StatusPinning, Blocks: 1}
	}
	return api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonNoProviders}
}

func (w *world) ask(ctx context.Context, holder peer.ID, pins []api.Pin, _ bool) (answers []api.PinInfoShort) {
	if holder == w.frozen {
		backoff.Sleep(ctx, callTimeout)
		return slices.Repeat([]api.PinInfoShort{{Status: api.StatusClusterError}}, len(pins))
	}
	defer time.Sleep(time.Millisecond)
	defer w.locked()()
	w.calls, w.polls = w.calls+1, w.polls+len(pins)
	for _, pin := range pins {
		answers = append(answers, w.status(w.pin(pin.Cid)))
	}
	return answers
}

func (w *world) list(_ context.Context, holder peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		defer w.locked()()
		i := 0
		if w.calls++; q.After.Defined() {
			i = numberOf(q.After.Cid) + 1
		}
		for left := q.Limit; i < len(w.pins) && left > 0; i++ {
			if short := w.status(&w.pins[i]); short.Status.Match(q.Filter) && slices.Contains(w.pins[i].holders, holder) {
				if left, w.listed = left-1, w.listed+1; !yield(api.PinInfo{Cid: cidOf(i), PinInfoShort: short}, nil) {
					return
				}
			}
		}
	}
}

// settles records when a pin was first seen with a copy, and reports whether it has one.
func (w *world) settles(u Update) bool {
	defer w.locked()()
	p := w.pin(u.Pin.Cid)
	if p.settled == 0 && u.Copies().HasCopy() {
		p.settled = w.now()
	}
	return p.settled > 0
}

// background runs a function until the test ends.
func (w *world) background(run func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { run(w.t.Context()) })
	w.t.Cleanup(running.Wait)
}

// subscriber returns a subscription from which pins are removed when they have a copy.
func (w *world) subscriber(options Options) *Subscription {
	s := w.Subscribe(options)
	w.background(func(ctx context.Context) {
		defer s.Close()
		for ctx.Err() == nil {
			updates, _ := s.Next(ctx)
			for _, u := range updates {
				if w.settles(u) {
					s.Remove(u.Pin.Cid)
				}
			}
		}
	})
	return s
}

// run lets time pass, and returns the calls made and the statuses requested meanwhile.
func (w *world) run(d time.Duration) (calls, polls int) {
	w.with(func() { w.calls, w.polls, w.listed = 0, 0, 0 })
	time.Sleep(d)
	defer w.locked()()
	return w.calls, w.polls + w.listed
}

// wantDelay checks that pins were settled within limit of their completion.
func (w *world) wantDelay(cids []api.Cid, limit time.Duration) {
	w.t.Helper()
	defer w.locked()()
	for i, c := range cids {
		if p := w.pin(c); p.settled == 0 || p.settled-p.done > limit {
			w.t.Fatalf("pin %d completed at %s and was settled at %s, want within %s", i, p.done, p.settled, limit)
		}
	}
}
