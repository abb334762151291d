package files

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// world fakes both the node's MFS and the cluster.
type world struct {
	mu       sync.Mutex // guards what follows
	root     cid.Cid
	changed  chan struct{}
	pins     []api.Pin
	repo     string
	holders  []peer.ID             // holders of every pin; this peer is always complete
	down     peer.ID               // does not answer
	complete map[cid.Cid]bool      // complete on all holders
	at       map[cid.Cid][]peer.ID // complete on these holders
	requests []api.PinRequest
	race     func() // called before a pin is removed; may be nil
	failing  error
	logged   uint64
}

func newWorld() *world {
	return &world{changed: make(chan struct{}, 1), repo: "first", holders: []peer.ID{"self", "b", "c"}, complete: map[cid.Cid]bool{}, at: map[cid.Cid][]peer.ID{}}
}

func tree(n int) cid.Cid {
	hash, err := multihash.Sum(fmt.Append(nil, n), multihash.IDENTITY, -1)
	if err != nil {
		panic(err)
	}
	return cid.NewCidV1(cid.DagProtobuf, hash)
}

// do changes the world under its lock.
func (w *world) do(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) write(n int) {
	w.do(func() { w.root = tree(n) })
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

func (w *world) FilesChanged() <-chan struct{} { return w.changed }

func (w *world) Files(context.Context) (root cid.Cid, _ error) {
	w.do(func() { root = w.root })
	return root, nil
}

func (w *world) RepoID(context.Context) (id string, _ error) {
	w.do(func() { id = w.repo })
	return id, nil
}

func (w *world) Pin(_ context.Context, r api.PinRequest) (api.PinResult, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failing != nil {
		return api.PinResult{}, w.failing
	}
	w.logged++
	w.requests = append(w.requests, r)
	pin := api.Pin{Cid: r.Cid, PinOptions: r.Options, Allocations: w.holders, Revision: w.logged}
	w.pins = append(slices.DeleteFunc(slices.Clone(w.pins), func(p api.Pin) bool { return p.Cid.Equals(r.Cid.Cid) }), pin)
	return api.PinResult{Pin: pin}, nil
}

func (w *world) Unpin(_ context.Context, r api.UnpinRequest) (api.PinResult, error) {
	if r.After != nil { // the cluster is held below api.FallbackSince
		return api.PinResult{}, api.Errorf(api.CodeUnsupported, "the command version is too low")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failing != nil {
		return api.PinResult{}, w.failing
	}
	if w.race != nil {
		w.race()
	}
	at := slices.IndexFunc(w.pins, func(p api.Pin) bool { return p.Cid.Equals(r.Cid.Cid) })
	if at >= 0 && w.pins[at].Revision != r.Revision {
		return api.PinResult{}, api.ErrConflict
	}
	w.pins = slices.DeleteFunc(slices.Clone(w.pins), func(p api.Pin) bool { return p.Cid.Equals(r.Cid.Cid) })
	return api.PinResult{}, nil
}

func (w *world) Allocations(_ context.Context, f api.PinFilter) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		var pins []api.Pin
		w.do(func() { pins = slices.Clone(w.pins) })
		for _, pin := range pins {
			if pin.Metadata[api.MetaFilesOf] == f.Meta[api.MetaFilesOf] && !yield(pin, nil) {
				return
			}
		}
	}
}

func (w *world) Status(_ context.Context, c api.Cid, _ bool) (api.GlobalPinInfo, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	status := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{peer.ID("none").String(): {Status: api.StatusRemote}}}
	holders := w.holders
	if at := slices.IndexFunc(w.pins, func(p api.Pin) bool { return p.Cid == c }); at >= 0 && slices.Contains(w.pins[at].Allocations, "none") {
		holders = w.pins[at].Allocations // "none" stays a member when it gets no new pins
	}
	for _, id := range holders {
		short := api.PinInfoShort{Status: api.StatusPinning}
		if id == w.down {
			short.Status = api.StatusClusterError
		} else if id == "self" || w.complete[c.Cid] || slices.Contains(w.at[c.Cid], id) {
			short.Status = api.StatusPinned
		}
		status.PeerMap[id.String()] = short
	}
	return status, nil
}

// trees returns the pinned roots.
func (w *world) trees() []int {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	out := []int{}
	for n := range 100 {
		if slices.ContainsFunc(w.pins, func(p api.Pin) bool { return p.Cid.Cid == tree(n) }) {
			out = append(out, n)
		}
	}
	return out
}

// expect checks the pinned roots.
func (w *world) expect(t *testing.T, what string, want ...int) {
	t.Helper()
	if got := w.trees(); !slices.Equal(got, want) {
		t.Errorf("%s: the trees %v are pinned; want %v", what, got, want)
	}
}

func (w *world) run(t *testing.T, cfg Config) (stop func()) {
	return w.runLogged(t, cfg, slog.New(slog.DiscardHandler))
}

func (w *world) runLogged(t *testing.T, cfg Config, logger *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- New(cfg, w, w, logger).Run(ctx) }()
	return func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

func TestKeeper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		expect := func(what string, want ...int) { t.Helper(); w.expect(t, what, want...) }
		foreign := api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.DagProtobuf, multihash.Multihash(tree(90).Hash()))), PinOptions: api.PinOptions{Metadata: map[string]string{api.MetaFilesOf: "other"}}}
		w.do(func() { w.pins = []api.Pin{foreign} })
		stop := w.run(t, Config{Self: "self", Name: "peer0"})
		time.Sleep(time.Hour)
		expect("nothing was written", 90)

		w.write(1)
		time.Sleep(maxInterval + minInterval)
		expect("the first tree", 1, 90)
		if r := w.requests[0]; r.Options.Name != "files of peer0" || r.Options.PinUpdate.Defined() || !slices.Equal(r.Options.Prefer, []peer.ID{"self"}) {
			t.Errorf("pinned with %+v", r.Options)
		}
		w.do(func() { w.complete[tree(1)] = true })

		w.write(2)
		time.Sleep(maxInterval + minInterval)
		expect("the second, which nobody has yet", 1, 2, 90)
		if r := w.requests[1]; !r.Options.PinUpdate.Equals(tree(1)) {
			t.Errorf("pinned with %+v", r.Options)
		}
		w.write(3)
		time.Sleep(maxInterval + minInterval)
		w.write(4)
		time.Sleep(maxInterval + minInterval)
		expect("while the holders are behind", 1, 3, 4, 90)
		w.do(func() { w.complete[tree(4)] = true })
		time.Sleep(idleRecheck)
		expect("the holders have it", 4, 90)

		for n := 10; n < 50; n++ { // continuous changes
			w.write(n)
			time.Sleep(time.Second)
		}
		if n := len(w.requests); n != 4+3 { // the holders complete none, so one in each maxInterval
			t.Errorf("%d trees were pinned", n)
		}
		stop() // while a change is pending
		w.write(50)
		w.do(func() { w.complete[tree(50)] = true })
		w.do(func() { w.failing = api.ErrNoLeader })
		stop = w.run(t, Config{Self: "self"})
		time.Sleep(time.Hour)
		w.do(func() { w.failing = nil })
		time.Sleep(2 * maxRecheck)
		expect("after a restart", 50, 90)

		w.do(func() { w.pins = []api.Pin{foreign} })
		time.Sleep(idleRecheck)
		expect("a user unpinned it", 50, 90)
		w.do(func() { w.root = cid.Undef })
		w.changed <- struct{}{}
		time.Sleep(maxInterval + minInterval)
		expect("emptied", 90)

		w.write(60)
		time.Sleep(maxInterval + minInterval)
		expect("written again", 60, 90)
		stop()
		stop = w.run(t, Config{Self: "self", Off: true})
		synctest.Wait()
		expect("turned off", 90)
		stop()
	})
}

// A user pins an old root just as the keeper unpins it. The pin stays.
func TestUserPinsOldRootConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		defer w.run(t, Config{Self: "self", Name: "peer0"})()
		w.write(1)
		time.Sleep(maxInterval + minInterval)
		w.do(func() {
			w.complete[tree(2)] = true
			w.race = func() {
				w.pins[0].Metadata, w.pins[0].Revision = nil, 100
			}
		})
		w.write(2)
		time.Sleep(2 * idleRecheck)
		w.expect(t, "after two looks", 1, 2)
	})
}
