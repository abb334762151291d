package mirror

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func TestRepairAfterTheClockIsSetBack(t *testing.T) {
	f := newFollowing(t, 1<<20)
	entries := f.entries(2, 1000)
	f.publish(entries...)
	_ = f.sync()
	delete(f.claims, f.kept()[0].ID)
	f.now = f.now.AddDate(-1, 0, 0)
	_ = f.sync()
	f.want("after the repair", true, entries...)
}

func TestRenewalAfterTheClockIsSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		w.records = recordtest.Table(t)
		var years atomic.Int32
		years.Store(1)
		deps := w.deps()
		deps.Wall = func() time.Time { return time.Now().AddDate(int(years.Load()), 0, 0) }
		p := NewPublisher(deps, &w.owned, w, func() []byte { return []byte("secret") })
		go p.Lead(t.Context())
		if _, err := p.Publish(caller.Self(t.Context())); err != nil {
			t.Fatal(err)
		}
		w.wantPublished(t)
		years.Store(0)
		if record := w.wantPublished(t); time.Until(record.Expires) > recordLifetime {
			t.Errorf("the record was not sent again: %+v", record)
		}
	})
}
