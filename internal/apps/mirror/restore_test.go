package mirror

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func isIndex(claim api.Claim) bool { return claim.Options.Metadata[metaIndex] != "" }

// loseIndexes leaves the pins of the indexes without their blocks, as a restore into a new cluster does.
func (w *world) loseIndexes() {
	indexes := w.where(isIndex)
	defer w.lock()()
	clear(w.blocks)
	for _, claim := range indexes {
		w.missing[claim.ID.Cid.Cid] = true
	}
}

func TestLostIndexIsRebuiltOnceEveryPinHasACopy(t *testing.T) {
	for _, want := range [][]string{{"a", "b"}, {"a"}} { // the same root as before, and another
		synctest.Test(t, func(t *testing.T) {
			w, ctx := newWorld(), caller.Self(t.Context())
			p, stop := w.lead(t)
			_, _ = p.Publish(ctx)
			w.wantPublished(t)
			a, b := api.NewCid(w.content(100)), api.NewCid(w.content(100))
			_, _ = w.Pin(ctx, api.PinRequest{Cid: a, Options: api.PinOptions{Name: "a"}})
			_, _ = w.Pin(ctx, api.PinRequest{Cid: b, Options: api.PinOptions{Name: "b"}})
			before := w.wantPublished(t, "a", "b")
			stop()

			w.loseIndexes()
			w.missing[b.Cid], w.scans = true, 0
			p, stop = w.lead(t)
			defer stop()
			w.pass(time.Minute + tick/3)
			if got, _, _ := p.load(api.DefaultNamespace); !strings.Contains(got.LastError, b.String()) || w.record.Value != before.Value || w.scans > 1 {
				t.Errorf("while a pin has no copy, after %d scans: %+v", w.scans, got)
			}
			if slices.Contains(want, "b") {
				delete(w.missing, b.Cid)
			} else {
				_, _ = w.Unpin(ctx, api.UnpinRequest{Cid: b, Claim: new("")})
			}
			w.wantPublished(t, want...)
			if got, _, _ := p.load(api.DefaultNamespace); got.LastError != "" || len(w.where(isIndex)) != 1 {
				t.Errorf("%d indexes are pinned for %+v", len(w.where(isIndex)), got)
			}
		})
	}
}

func TestRunningPublisherNoticesAnImportedRoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := newWorld(), caller.Self(t.Context())
		_, _ = w.Pin(ctx, api.PinRequest{Cid: api.NewCid(w.content(100)), Options: api.PinOptions{Name: "a"}})
		p, stop := w.lead(t)
		defer stop()
		_, _ = p.Publish(ctx)
		w.wantPublished(t, "a")
		saved, revision, _ := p.load(api.DefaultNamespace)
		lost, _ := saved.Root.Prefix().Sum([]byte("lost"))
		saved.Root, saved.Sequence = api.NewCid(lost), saved.Sequence+1
		if err := p.store(ctx, saved, revision); err != nil {
			t.Fatal(err)
		}
		w.wantPublished(t, "a")
	})
}

func TestFollowerContinuesWithoutItsLostIndexes(t *testing.T) {
	for _, updating := range []bool{false, true} {
		f := newFollowing(t, 1<<20)
		all := f.entries(3, 1000)
		f.missing[all[2].Cid] = true
		f.publish(all[:2]...)
		_ = f.sync()
		applied := f.follow.Target.Cid
		if updating {
			f.publish(all...)
			_ = f.sync()
		}
		f.loseIndexes()
		changes := len(f.changes)
		if delete(f.blocks, f.publish(all[1:]...)[0]); f.sync() == nil || len(f.changes) != changes {
			t.Errorf("the target is incomplete, but the follow went on: %+v", f.last)
		}
		f.publish(all[1:]...)
		f.second = map[cid.Cid]api.PinInfoShort{applied: {Status: api.StatusClusterError}}
		if !updating && f.sync() == nil {
			t.Error("an index was given up although its holder is only down")
		}
		f.second = nil
		if err := f.sync(); err != nil {
			t.Fatal(err)
		}
		f.want("a new entry has no copy", false, all...)
		delete(f.missing, all[2].Cid)
		_ = f.sync()
		if f.want("it has one", true, all[1:]...); len(f.where(isIndex)) != 1 {
			t.Errorf("%d indexes are pinned", len(f.where(isIndex)))
		}
	}
}
