package recordtest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Log applies changes directly to a pinset of the newest command version. It checks no rights.
type Log struct {
	records.Cluster // nil: that version does not write the claim form
	Pinset          *state.Pinset
	// Before, if set, is called before each change, which fails with its error.
	Before func() error

	mu sync.Mutex
}

// NewLog returns a Log whose pinset is closed at the end of the test.
func NewLog(t testing.TB) *Log {
	pinset, err := state.Open(vfs.NewMem(), "state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pinset.Close() })
	l := &Log{Pinset: pinset}
	if err := l.Apply(state.RaiseVersionCommand{Version: state.CommandVersion}.Encode()); err != nil {
		t.Fatal(err)
	}
	return l
}

// Table returns an empty table.
func Table(t testing.TB) records.Table { return NewLog(t).Table() }

// Table returns the table that l writes.
func (l *Log) Table() records.Table { return records.NewTable(l, l.Pinset) }

// Apply applies an encoded command.
func (l *Log) Apply(command []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	results, err := l.Pinset.Apply(l.Pinset.Applied()+1, [][]byte{command})
	if err == nil && results[0].(*state.Result).Err != nil {
		return results[0].(*state.Result).Err
	}
	return err
}

// ChangeRecord implements records.Cluster.
func (l *Log) ChangeRecord(_ context.Context, change state.RecordChange, _ api.ClaimID, _ uint64) error {
	if l.Before != nil {
		if err := l.Before(); err != nil {
			return err
		}
	}
	return l.Apply(state.RecordCommand{RecordChange: change, At: time.Now()}.Encode())
}

// Barrier implements records.Cluster.
func (*Log) Barrier(context.Context) error { return nil }
