package gc

import (
	"context"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// outcomeTimeout limits the question for a member's last run.
const outcomeTimeout = 2 * time.Second

// LastRun returns how many GC runs a member has ended since its start, and the outcome of the last.
type LastRun func(context.Context, peer.ID) (runs uint64, _ api.GCOutcome, _ error)

// AddOutcomes adds to each member's last step what its GC freed and kept, if that ran and the member can tell.
func (last LastRun) AddOutcomes(ctx context.Context, steps iter.Seq2[api.RepoGCStep, error]) iter.Seq2[api.RepoGCStep, error] {
	ask := func(member peer.ID) (uint64, api.GCOutcome, error) {
		ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
		defer cancel()
		return last(ctx, member)
	}
	return func(yield func(api.RepoGCStep, error) bool) {
		var running peer.ID
		var before uint64
		var unknown error
		for step, err := range steps {
			switch {
			case err != nil || step.State == api.GCWaiting:
			case step.Peer != running: // its GC starts after this step
				running = step.Peer
				before, _, unknown = ask(running)
			case step.State != api.GCCollecting && unknown == nil:
				if runs, outcome, err := ask(running); err == nil && runs > before {
					step.Outcome = &outcome
				}
			}
			if !yield(step, err) {
				return
			}
		}
	}
}
