package mirror

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

// lead starts a new leader's loop.
func (w *world) lead(t *testing.T) (p *Publisher, stop func()) {
	if w.records == (records.Table{}) {
		w.records = recordtest.Table(t)
	}
	p = NewPublisher(w.deps(), &w.owned, w, func() []byte { return []byte("secret") })
	ctx, cancel := context.WithCancel(t.Context())
	go p.Lead(ctx)
	return p, func() { cancel(); synctest.Wait() }
}

// pass advances the clock. It first takes the lock, so that what the test read or wrote without it
// happens before the goroutines that timers wake.
func (w *world) pass(d time.Duration) {
	w.lock()()
	time.Sleep(d)
	synctest.Wait()
}

// wantPublished waits, and checks the names in the index that the IPNS record points to.
func (w *world) wantPublished(t *testing.T, want ...string) api.NameRecord {
	t.Helper()
	w.pass(time.Minute + tick/3)
	var names []string
	index, err := pinindex.Open(t.Context(), w.Block, cid.MustParse(string(w.record.Value)))
	if err == nil {
		err = index.Each(t.Context(), w.Block, func(e pinindex.Entry) error { names = append(names, e.Name); return nil })
	}
	if slices.Sort(names); err != nil || !slices.Equal(names, want) {
		t.Fatalf("published %q, want %q: %v", names, want, err)
	}
	return w.record
}

func TestPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := newWorld(), caller.Self(t.Context())
		pin := func(name string, missing bool) api.Cid {
			c := api.NewCid(w.content(100))
			w.missing[c.Cid] = missing
			_, _ = w.Pin(ctx, api.PinRequest{Cid: c, Options: api.PinOptions{Name: name, Metadata: map[string]string{"k": "private"}}})
			return c
		}
		a, b := pin("a", false), pin("b", true)
		p, stop := w.lead(t)
		publication, err := p.Publish(ctx)
		first := w.wantPublished(t, "a")
		if err != nil || first.Name != publication.Name {
			t.Fatalf("%+v, %v", publication, err)
		}
		w.missing[b.Cid] = false
		w.wantPublished(t, "a", "b")
		pin("c", false)
		w.wantPublished(t, "a", "b", "c")
		if indexes := w.where(func(c api.Claim) bool { return c.ID.Key == "published" }); len(indexes) != 2 || w.scans != 1 {
			t.Errorf("%d indexes are pinned after %d scans", len(indexes), w.scans)
		}

		stop()
		w.missing[b.Cid] = true // its holders are down
		_, _ = w.Unpin(ctx, api.UnpinRequest{Cid: a, Claim: new("")})
		p, stop = w.lead(t)
		defer stop()
		second := w.wantPublished(t, "b", "c")
		w.pass(renewInterval)
		renewed := w.wantPublished(t, "b", "c")
		if second.Name != first.Name || second.Sequence <= first.Sequence || !renewed.Expires.After(second.Expires) {
			t.Errorf("records %+v, %+v, %+v", first, second, renewed)
		}

		err = p.Unpublish(ctx)
		if w.wantPublished(t, "b", "c"); err != nil || len(w.claims) != 2 {
			t.Errorf("%d claims are left: %v", len(w.claims), err)
		}
		_, _ = p.Publish(ctx)
		if again := w.wantPublished(t, "c"); again.Name != first.Name || again.Sequence <= second.Sequence {
			t.Errorf("published again as %+v", again)
		}
		for _, data := range w.blocks {
			if strings.Contains(string(data), "private") {
				t.Error("the index has metadata")
			}
		}
	})
}

// The first record may have reached no other node, so it is sent again soon.
func TestFirstRecordIsRepeatedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		p, stop := w.lead(t)
		defer stop()
		start := time.Now()
		if _, err := p.Publish(caller.Self(t.Context())); err != nil {
			t.Fatal(err)
		}
		w.pass(renewInterval / 2)
		if signed := w.wantPublished(t).Expires.Add(-recordLifetime).Sub(start); signed < firstRenewal || signed > 2*firstRenewal {
			t.Errorf("the last record was signed after %s, want about %s", signed, firstRenewal)
		}
	})
}

// The name moves although a leader whose clock was ahead has signed a higher sequence number.
func TestPublisherSupersedesEarlierRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx, future := newWorld(), caller.Self(t.Context()), time.Now().AddDate(2, 0, 0)
		_, _ = w.Pin(ctx, api.PinRequest{Cid: api.NewCid(w.content(100)), Options: api.PinOptions{Name: "a"}})
		p, stop := w.lead(t)
		defer stop()
		key, name, _ := p.key(api.DefaultNamespace)
		earlier, _ := ipnsrecord.Sign(key, "/ipfs/bafkqaaa", uint64(future.UnixMilli()), future, recordTTL)
		if err := w.PutNameRecord(ctx, name, earlier); err != nil {
			t.Fatal(err)
		}
		if _, err := p.Publish(ctx); err != nil {
			t.Fatal(err)
		}
		w.wantPublished(t, "a")
	})
}
