package records_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

var notes = records.Kind[string]{Name: "note", Limit: 2}

func wantCode(t *testing.T, err error, want api.Code) {
	t.Helper()
	if api.CodeOf(err) != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestStore(t *testing.T) {
	log, ctx := recordtest.NewLog(t), t.Context()
	store := notes.In(log.Table())
	absent, err := store.Get("default", "b")
	wantCode(t, err, api.CodeNotFound)
	wantCode(t, store.PutSecret(ctx, absent, state.Secret("key")), "")
	wantCode(t, store.Put(ctx, absent), api.CodeConflict)
	wantCode(t, store.Audited("").Set(ctx, "default", "b", "text"), "")
	wantCode(t, store.Audited("note_add").Set(ctx, "default", "a", ""), "")
	wantCode(t, store.Set(ctx, "default", "c", ""), api.CodeOverQuota)
	wantCode(t, store.Set(ctx, "default", "a", strings.Repeat("a", state.MaxRecordBytes)), api.CodeTooLarge)
	wantCode(t, store.Set(ctx, records.ClusterWide, "c", "all"), "")
	wantCode(t, store.Remove(ctx, "default", "a"), "")
	wantCode(t, store.Remove(ctx, "default", "a"), api.CodeNotFound)
	if all, err := store.List(ctx, api.AllNamespaces); err != nil || fmt.Sprint(all) != "[{ c all 4} {default b text 2}]" {
		t.Errorf("listed %v, %v", all, err)
	}
	if entry, secret, err := store.Secret("default", "b"); err != nil || entry.Value != "text" || string(secret) != "key" {
		t.Errorf("the secret of %v is wrong: %v", entry, err)
	}
	audited := ""
	for record := range log.Pinset.Audit(ctx, api.AuditQuery{}) {
		audited += record.Action + " " + record.Detail + ";"
	}
	if audited != "note_put b;note_add a;note_put c;note_remove a;" {
		t.Errorf("audited %s", audited)
	}
}

func TestUpdateRepeatsAfterAConcurrentChange(t *testing.T) {
	store, ctx := notes.In(recordtest.Table(t)), t.Context()
	update := func(meanwhile func() error) (string, error) {
		once := sync.OnceValue(meanwhile)
		return store.Update(ctx, "default", "a", func(text *string) error { *text += "!"; return once() })
	}
	wantCode(t, store.Set(ctx, "default", "a", "old"), "")
	if got, err := update(func() error { return store.Set(ctx, "default", "a", "new") }); got != "new!" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	_, err := update(func() error { return store.Remove(ctx, "default", "a") })
	wantCode(t, err, api.CodeNotFound)
}

func TestChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := recordtest.Table(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer cancel()
		var yields atomic.Int32
		go func() {
			for range notes.In(table).Changes(ctx, time.Minute) {
				yields.Add(1)
			}
		}()
		want := func(total int32, err error) {
			t.Helper()
			if time.Sleep(time.Second); yields.Load() != total || err != nil {
				t.Errorf("%d yields, want %d: %v", yields.Load(), total, err)
			}
		}
		want(1, nil)
		want(2, notes.In(table).Set(ctx, "default", "a", ""))
		want(2, records.Kind[int]{Name: "other"}.In(table).Set(ctx, "default", "a", 1))
		want(3, notes.In(table).Remove(ctx, "default", "a"))
		time.Sleep(time.Minute)
		want(4, nil)
	})
}
