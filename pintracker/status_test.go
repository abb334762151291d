package pintracker

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// oddFail makes the fetch of every CID with an odd last byte fail.
func oddFail(_ context.Context, pin api.Pin, _ func(blocks, bytes uint64)) error {
	if odd(pin.Cid.Cid) {
		return api.Errorf(api.CodeUnavailable, "nobody has it")
	}
	return nil
}

func odd(c cid.Cid) bool { return c.Bytes()[len(c.Bytes())-1]%2 == 1 }

func TestStatusAll(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.fetch = oddFail
		const n = 3 * store.PageSize
		var all, failed, good []string
		var cids []api.Cid
		for i := range n {
			c := nthCid(i)
			r.source.pin(c, api.ModeRecursive, "", self)
			all = append(all, c.KeyString())
			cids = append(cids, api.NewCid(c))
			if odd(c) {
				failed = append(failed, c.KeyString())
			} else {
				good = append(good, c.KeyString())
			}
		}
		for _, list := range [][]string{all, failed, good} {
			slices.Sort(list)
		}
		at := func(list []string, i int) api.Cid {
			c, err := cid.Cast([]byte(list[i]))
			if err != nil {
				t.Fatal(err)
			}
			return api.NewCid(c)
		}
		r.start()
		defer r.stop()
		time.Sleep(5 * time.Second)
		for _, c := range []struct {
			name  string
			query api.StatusQuery
			want  []string
		}{
			{"all", api.StatusQuery{}, all},
			{"every status named", api.StatusQuery{Filter: ^api.StatusUndefined}, all},
			{"errors", api.StatusQuery{Filter: api.StatusError}, failed},
			{"pinned", api.StatusQuery{Filter: api.StatusPinned}, good},
			{"pinned or queued", api.StatusQuery{Filter: api.StatusPinned | api.StatusQueued}, good},
			{"pinned or failed", api.StatusQuery{Filter: api.StatusPinned | api.StatusPinError}, all},
			{"nothing", api.StatusQuery{Filter: api.StatusRemote | api.StatusUnpinning}, nil},
			{"limit", api.StatusQuery{Limit: 10}, all[:10]},
			{"limit over a page", api.StatusQuery{Filter: api.StatusPinned, Limit: store.PageSize + 1}, good[:store.PageSize+1]},
			{"cursor", api.StatusQuery{After: at(all, 700), Limit: 5}, all[701:706]},
			{"cursor and filter", api.StatusQuery{After: at(failed, 600), Filter: api.StatusError}, failed[601:]},
			{"cursor at the end", api.StatusQuery{After: at(all, n-1)}, nil},
			{"named", api.StatusQuery{Cids: append(cids[:3:3], cids[1], api.NewCid(nthCid(n)))}, sorted(cids[:3])},
			{"named and filter", api.StatusQuery{Cids: cids, Filter: api.StatusPinned, After: at(good, 3), Limit: 2}, good[4:6]},
		} {
			var got []string
			for _, info := range r.all(c.query) {
				got = append(got, info.Cid.KeyString())
				if info.Peer != self || info.Status == 0 {
					t.Fatalf("%s: got %+v", c.name, info)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Fatalf("%s: got %d, want %d", c.name, len(got), len(c.want))
			}
		}
	})
}

func sorted(cids []api.Cid) (out []string) {
	for _, c := range cids {
		out = append(out, c.KeyString())
	}
	slices.Sort(out)
	return out
}

func TestRecover(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.fetch = oddFail
		const n = store.PageSize + 100
		for i := range 2 * n {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		r.start()
		defer r.stop()
		time.Sleep(20 * time.Hour) // the failing pins are now dead
		failed := r.all(api.StatusQuery{Filter: api.StatusError})
		if len(failed) < store.PageSize {
			t.Fatalf("only %d have failed", len(failed))
		}
		if found, err := r.tracker.Recover(nthCid(3 * n)); found || err != nil {
			t.Fatalf("recover of nothing: %v %v", found, err)
		}
		one := failed[3].Cid.Cid
		if found, err := r.tracker.Recover(one); !found || err != nil {
			t.Fatalf("recover: %v %v", found, err)
		}
		settle()
		if info := r.want(one, api.StatusPinError); info.AttemptCount != 1 || time.Until(*info.NextAttempt) > time.Minute {
			t.Fatalf("after its recovery and another failure: %+v", info)
		}
		r.node.mu.Lock()
		r.node.fetch = nil
		r.node.mu.Unlock()
		count := 0
		for info, err := range r.tracker.RecoverAll() {
			if err != nil || info.Status != api.StatusPinQueued || info.Cid != failed[count].Cid {
				t.Fatalf("recover all: %+v, %v", info, err)
			}
			count++
		}
		if count != len(failed) {
			t.Fatalf("%d of %d were recovered", count, len(failed))
		}
		time.Sleep(10 * time.Second)
		if counts := r.tracker.Counts(); len(counts) != 1 || counts[api.StatusPinned] != 2*n || r.tracker.Queued() != 0 {
			t.Fatalf("after the recovery: %v", counts)
		}
	})
}

// Status reflects the pinset before the tracker has processed the change.
func TestStatusIsNeverBehindThePinset(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.start()
		a := nthCid(1)
		r.source.pin(a, api.ModeRecursive, "", self)
		settle()
		r.cancel()
		if err := <-r.done; err != nil { // the follower has stopped
			t.Fatal(err)
		}
		r.source.unpin(a)
		r.want(a, api.StatusUnpinQueued)
		r.source.pin(nthCid(2), api.ModeRecursive, "", self)
		r.want(nthCid(2), api.StatusPinQueued)
		if err := r.tracker.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// Looked is set after the first diff, and again after the diff that follows a gap in the feed.
func TestLooked(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.source.keep = 10
		r.start()
		settle()
		for i := range 3 * r.source.keep {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		settle()
		if scanned, applied := r.tracker.Looked(), r.source.Applied(); scanned != applied {
			t.Errorf("it has looked up to %d of %d", scanned, applied)
		}
		r.source.mu.Lock() // blocks the diff
		r.tracker.follower.requestDiff()
		if scanned := r.tracker.Looked(); scanned != 0 {
			t.Errorf("while all is to be compared it has looked up to %d", scanned)
		}
		r.source.mu.Unlock()
		settle()
		if scanned, applied := r.tracker.Looked(), r.source.Applied(); scanned != applied {
			t.Errorf("after that it has looked up to %d of %d", scanned, applied)
		}
		r.stop()
	})
}

// Failures survive a crash even if nothing was pinned or unpinned since.
func TestCrashKeepsFailures(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.fetch = func(context.Context, api.Pin, func(uint64, uint64)) error {
			return api.Errorf(api.CodeUnavailable, "nobody has it")
		}
		r.start()
		r.source.pin(nthCid(1), api.ModeRecursive, "", self)
		time.Sleep(20 * time.Minute)
		before := r.want(nthCid(1), api.StatusPinError)
		fs := r.fs.(*vfs.MemFS).CrashClone(vfs.CrashCloneCfg{})
		r.stop()
		r.fs = fs
		r.start()
		defer r.stop()
		settle()
		if after := r.status(nthCid(1)); before.AttemptCount < 5 || after.AttemptCount != before.AttemptCount || !after.NextAttempt.Equal(*before.NextAttempt) || after.Error != before.Error {
			t.Errorf("before %+v, after %+v", before, after)
		}
	})
}

// A stalled fetch reports how long it was idle, even though the node repeats its totals at the end.
func TestStallIsReported(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Patience = time.Minute
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(uint64, uint64)) error {
			blocks := uint64(0)
			if pin.Cid.Cid == nthCid(2) {
				blocks = 3
			}
			progress(blocks, 100*blocks)
			<-ctx.Done()
			progress(blocks, 100*blocks)
			return ctx.Err()
		}
		r.start()
		defer r.stop()
		r.source.pin(nthCid(1), api.ModeRecursive, "", self)
		r.source.pin(nthCid(2), api.ModeRecursive, "", self)
		time.Sleep(65 * time.Second)
		for i, want := range []string{"no block received for 1m0s: no reachable peer has the content", "received 3 blocks, then none for 1m0s: no reachable peer has the rest"} {
			if info := r.want(nthCid(i+1), api.StatusPinError); info.Error != want {
				t.Errorf("it says %q, not %q", info.Error, want)
			}
		}
	})
}
