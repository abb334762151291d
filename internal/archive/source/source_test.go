package source

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

type emptyPinset struct{ Pinset }

func (emptyPinset) ClusterID() string                                      { return "cluster" }
func (emptyPinset) DumpAll(context.Context, time.Time, state.Dumper) error { return nil }

func (emptyPinset) Webhooks(string) iter.Seq2[api.StoredWebhook, error] {
	return func(func(api.StoredWebhook, error) bool) {}
}

func (emptyPinset) Records(_, _ string) iter.Seq2[state.Record, error] {
	return func(func(state.Record, error) bool) {}
}

func TestClosedAccessIsSavedWithAnEmptyPinset(t *testing.T) {
	s := Source{Pinset: emptyPinset{}, Wall: time.Now, CatchUp: func(context.Context) error { return nil },
		Closed: func() managed.Closure {
			return managed.Closure{managed.ClosedByUsers: managed.AllPeers, managed.ClosedByPrivacy: managed.SomePeers}
		}}
	var packed bytes.Buffer
	if err := s.export(t.Context(), &packed, func(api.BackupInfo) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if got, err := backup.Read(&packed, backup.Rules{}, nil); err != nil || !maps.Equal(got.Closed, s.Closed()) {
		t.Errorf("got %+v, %v", got, err)
	}
}
