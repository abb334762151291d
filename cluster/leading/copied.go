package leading

import (
	"context"
	"iter"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
)

// withStatus fills in Copied and Bytes of each task, and drops the tasks that cannot make progress.
func (r *repair) withStatus(lost losses, tasks func(context.Context) iter.Seq2[mover.Task, error]) func(context.Context) iter.Seq2[mover.Task, error] {
	return func(ctx context.Context) iter.Seq2[mover.Task, error] {
		return func(yield func(mover.Task, error) bool) {
			var batch []mover.Task
			give := func() bool {
				r.markCopied(ctx, lost, batch)
				candidates, _ := r.c.pins.Look(nil)
				for _, task := range batch {
					if (lost.canDropLost(task) || needsReplicas(task, candidates)) && !yield(task, nil) {
						return false
					}
				}
				batch = batch[:0]
				return true
			}
			for task, err := range tasks(ctx) {
				if err != nil {
					yield(mover.Task{}, err)
					return
				}
				if batch = append(batch, task); len(batch) == lookBatch && !give() {
					return
				}
			}
			give()
		}
	}
}

// markCopied sets Copied on the tasks whose pin is complete on a holder that is not lost.
func (r *repair) markCopied(ctx context.Context, lost losses, tasks []mover.Task) {
	var pins []api.Pin
	var of []*mover.Task
	for i := range tasks {
		if tasks[i].Live > 0 {
			pins, of = append(pins, tasks[i].Pin), append(of, &tasks[i])
		}
	}
	for i, info := range r.c.statuses.StatusOf(ctx, pins, api.StatusQuery{}) {
		of[i].Bytes = bytesOf(info)
		of[i].Copied = slices.ContainsFunc(of[i].Pin.Allocations, func(id peer.ID) bool {
			_, away := lost[id]
			return !away && info.PeerMap[id.String()].Status == api.StatusPinned
		})
	}
}

// canDropLost reports whether a lost holder can be removed from a pin: the live holders reach the
// maximum and one is complete; or one is complete and the lost peer was removed; or the lost peer
// had no unique data.
func (l losses) canDropLost(task mover.Task) bool {
	return task.Copied && task.Live >= task.Pin.ReplicationFactorMax || slices.ContainsFunc(task.Pin.Allocations, func(id peer.ID) bool {
		loss, lost := l[id]
		return lost && (loss.empty || task.Copied && loss.since.IsZero())
	})
}

// needsReplicas reports whether a pin is below its minimum, or below its maximum with a peer available.
func needsReplicas(task mover.Task, candidates []allocator.Candidate) bool {
	return task.Live < task.Pin.ReplicationFactorMin || task.Live < task.Pin.ReplicationFactorMax &&
		slices.ContainsFunc(candidates, func(o allocator.Candidate) bool { return o.Usable && !o.Resting && !task.Pin.AllocatedTo(o.ID) })
}
