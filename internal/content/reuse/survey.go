package reuse

import (
	"context"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

const (
	// MaxMissing is the number of missing blocks at which a survey ends.
	MaxMissing = 1024
	// reportInterval is how often a survey that makes progress says so.
	reportInterval = 250 * time.Millisecond
)

// Survey asks a peer which blocks of a DAG it lacks.
type Survey struct {
	Root      api.Cid
	Namespace string // pays for the memory of the walk
	// Base, if defined, is a pin whose subtrees need no walk if the peer has it. Finding.Bytes omits them.
	Base api.Cid
	// Covered is like Base, but its subtrees are walked and counted, without being hashed. Earlier releases ignore it.
	Covered api.Cid
	// Verify asks to hash every block. Otherwise those that a running add has written need only be present, as for a pin.
	Verify bool
	// Lease protects the DAG; see Peer. Earlier releases neither send nor read it.
	Lease writeowner.ID
}

// Finding is the progress of a survey, or its result.
type Finding struct {
	Bytes   uint64    // of the distinct blocks found
	Done    bool      // this is the result
	Missing []api.Cid // only in the result; the blocks below them are unknown
}

// Complete reports whether the peer has the entire DAG.
func (f Finding) Complete() bool { return f.Done && len(f.Missing) == 0 }

// Walk runs a survey. visit passes a block to w if it is local. An error of progress ends the walk.
func Walk(ctx context.Context, w *dag.Walk, visit func(context.Context, *dag.Walk, cid.Cid) (local bool, _ error),
	progress func(bytes uint64) error) (Finding, error) {
	found, reported := Finding{Done: true}, time.Now()
	for c, more := w.Next(); more && len(found.Missing) < MaxMissing; c, more = w.Next() {
		if err := ctx.Err(); err != nil {
			return Finding{}, err
		}
		if local, err := visit(ctx, w, c); err != nil {
			return Finding{}, err
		} else if !local {
			found.Missing = append(found.Missing, api.NewCid(c))
		}
		if _, found.Bytes = w.Progress(); time.Since(reported) >= reportInterval {
			if err := progress(found.Bytes); err != nil {
				return Finding{}, err
			}
			reported = time.Now()
		}
	}
	return found, nil
}
