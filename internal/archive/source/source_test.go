package source

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"iter"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

// emptyPinset has only a command version.
type emptyPinset struct {
	Pinset
	version uint32
}

func (p emptyPinset) Version() uint32                                      { return p.version }
func (emptyPinset) ClusterID() string                                      { return "cluster" }
func (emptyPinset) DumpAll(context.Context, time.Time, state.Dumper) error { return nil }

func (emptyPinset) Webhooks(string) iter.Seq2[api.StoredWebhook, error] {
	return func(func(api.StoredWebhook, error) bool) {}
}

func (emptyPinset) Records(_, _ string) iter.Seq2[state.Record, error] {
	return func(func(state.Record, error) bool) {}
}

func TestClosedAccessIsSavedOnlyIfTheClusterHasRecords(t *testing.T) {
	for version, want := range map[uint32]bool{state.RecordsSince - 1: false, state.RecordsSince: true} {
		s := Source{Pinset: emptyPinset{version: version}, Wall: time.Now, CatchUp: func(context.Context) error { return nil },
			Closed: func() []string { return []string{"http.users"} }}
		var packed bytes.Buffer
		if err := s.export(t.Context(), &packed, func(api.BackupInfo) error { return nil }); err != nil {
			t.Fatal(err)
		}
		unpacked, err := gzip.NewReader(&packed)
		if err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(unpacked); err != nil || bytes.Contains(text, []byte(managed.ClosedAccessKind)) != want {
			t.Errorf("version %d: %s, %v", version, text, err)
		}
	}
}
