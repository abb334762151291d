package admin

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pinset gives local commands access to the pinset of a running or stopped peer.
type Pinset interface {
	importer.Pinset
	Running() bool
	// Closed returns the settings that close access to the cluster; see backup.Writer.
	Closed(ctx context.Context) (managed.Closure, error)
	// Hash returns a hash that is comparable between peers at the same index.
	Hash(ctx context.Context) (HashResult, error)
	// Check verifies the pinset's indexes and counters against its pins and, on a stopped peer,
	// inspects the Raft log and snapshots.
	Check(ctx context.Context) (CheckResult, error)
	Close() error
}

// HashResult is a hash of the pinset at a log index.
type HashResult struct {
	Hash  string `json:"hash"`
	Index uint64 `json:"index"`
}

// CheckResult lists the inconsistencies that Pinset.Check found at a log index.
type CheckResult struct {
	Checked  uint64   `json:"checked"` // number of pins
	Index    uint64   `json:"index"`
	Problems []string `json:"problems"`
	More     uint64   `json:"more,omitempty"` // number of further problems, not listed because of maxProblems
	Notes    []string `json:"notes,omitempty"`
}

const maxProblems = 100

func (a *CheckResult) report(problem string) {
	if len(a.Problems) == maxProblems {
		a.More++
		return
	}
	a.Problems = append(a.Problems, problem)
}

// OpenPinset opens the pinset of a running or stopped peer. The caller must close it.
func OpenPinset(ctx context.Context, of datadir.Peer, defaults Replication) (Pinset, error) {
	unlock, err := datadir.Lock(of.Dir)
	if errors.Is(err, datadir.ErrLocked) {
		running := runningPinset{dir: of.Dir, restrictions: defaults.Restrictions}
		return running, CheckAlive(ctx, of.Dir)
	}
	if err != nil {
		return nil, err
	}
	stopped, err := openStopped(of, defaults)
	if err != nil {
		return nil, errors.Join(err, unlock())
	}
	stopped.unlock = unlock
	return stopped, nil
}

// Replication holds the settings for imports into a stopped peer: the default replication factors,
// HoldVersion, RecordKinds and Restrictions.
type Replication struct {
	Min, Max       int
	Tags           map[string]string // of the peer
	Require, Avoid []string          // the defaults
	// HoldVersion keeps an import from raising the cluster's command version, which older releases
	// could then not run.
	HoldVersion  bool
	RecordKinds  records.Restorers
	Restrictions api.Restrictions
}

func checkPinset(ctx context.Context, pinset *state.Pinset) (CheckResult, error) {
	out := CheckResult{Problems: []string{}, Index: pinset.Applied()}
	var err error
	out.Checked, err = pinset.Check(ctx, out.report)
	return out, err
}

// dumpPinset implements Pinset.Dump.
func dumpPinset(ctx context.Context, pinset *state.Pinset, namespace string, now time.Time,
	begin func(uint64) error, each func(backup.Record) error) error {
	if namespace == "" {
		return backup.Dump(ctx, pinset, now, begin, each)
	}
	return backup.DumpNamespace(ctx, pinset, namespace, now, begin, each)
}
