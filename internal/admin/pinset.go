package admin

import (
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pinset gives local commands access to the pinset of a running or stopped peer.
type Pinset interface {
	Running() bool
	// Dump calls begin with a log index, and each with every pin as of that index, including its
	// revision. notes are caveats for the user.
	Dump(ctx context.Context, begin func(index uint64) error, each func(api.Pin) error) (notes []string, err error)
	// Import stores exported pins. Identical ones are left unchanged.
	Import(ctx context.Context, pins *Lines) (ImportResult, error)
	// Remove unpins the pins whose revision still matches.
	Remove(ctx context.Context, pins *Lines) (ImportResult, error)
	// Hash returns a hash that is comparable between peers at the same index.
	Hash(ctx context.Context) (HashResult, error)
	// Check verifies the derived data against the pins.
	Check(ctx context.Context) (CheckResult, error)
	Close() error
}

// ImportResult is the outcome of Import or Remove.
type ImportResult struct {
	Changed   uint64          `json:"changed"`
	Unchanged uint64          `json:"unchanged"`
	Failed    []ImportFailure `json:"failed,omitempty"`
}

// ImportFailure is a pin that was rejected.
type ImportFailure struct {
	Cid   api.Cid    `json:"cid"`
	Error *api.Error `json:"error"`
}

// HashResult is a hash of the pinset at a log index.
type HashResult struct {
	Hash  string `json:"hash"`
	Index uint64 `json:"index"`
}

// CheckResult is the outcome of Check.
type CheckResult struct {
	Checked  uint64   `json:"checked"` // number of pins
	Index    uint64   `json:"index"`
	Problems []string `json:"problems"`
	More     uint64   `json:"more,omitempty"` // problems beyond maxProblems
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
		running := runningPinset{dir: of.Dir}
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

// Replication holds the defaults for imports into a stopped peer.
type Replication struct {
	Min, Max int
	// HoldVersion keeps an import from raising the cluster version.
	HoldVersion bool
}

func checkPinset(ctx context.Context, pinset *state.Pinset) (CheckResult, error) {
	out := CheckResult{Problems: []string{}, Index: pinset.Applied()}
	var err error
	out.Checked, err = pinset.Check(ctx, out.report)
	return out, err
}

// changeAll submits one bulk line per pin. A result with a log index above before counts as
// changed. After an error, some pins may already have been changed.
func changeAll(ctx context.Context, via *cluster.Cluster, before uint64, pins *Lines, toLine func(api.Pin) api.BulkLine) (ImportResult, error) {
	var out ImportResult
	var unread error
	lines := func(yield func(api.BulkLine) bool) {
		var line api.BulkLine // reused, because validation makes it escape
		for pin, err := range pins.All() {
			if err != nil {
				unread = api.Errorf(api.CodeInvalid, "read the pins: %w", err)
				return
			}
			number := line.Line + 1
			line = toLine(pin)
			line.Line = number
			line.Err = api.AsError(line.Options.Validate())
			if !yield(line) {
				return
			}
		}
	}
	for result := range via.Bulk(ctx, lines) {
		switch {
		case result.Err != nil && result.Err.Code == api.CodeNotFound:
			out.Unchanged++ // already unpinned
		case result.Err != nil:
			out.Failed = append(out.Failed, ImportFailure{Cid: result.Cid, Error: result.Err})
		case result.Index > before:
			out.Changed++
		default:
			out.Unchanged++
		}
	}
	return out, errors.Join(unread, context.Cause(ctx)) // Bulk skips lines after cancellation
}

func importLine(pin api.Pin) api.BulkLine {
	return api.BulkLine{Cid: pin.Cid, Options: pin.PinOptions, Import: &api.Import{Timestamp: pin.Timestamp, Allocations: pin.Allocations}}
}

// removeLine unpins a pin if its revision is unchanged, even a protected one: the confirmation
// prompt has already counted the protected pins.
func removeLine(pin api.Pin) api.BulkLine {
	return api.BulkLine{Cid: pin.Cid, Unpin: true, Revision: pin.Revision, Force: true}
}
