package relocate

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster/mover"
)

// TimeScan measures how long work takes to list its tasks, which is the cost that a pause between rounds should
// follow. It leaves out the waits for the limits and for moves, which can take hours. Call it after setting
// work.Tasks, and read the result in work.Done.
func TimeScan(work *mover.Work, total *time.Duration) {
	tasks := work.Tasks
	work.Tasks = func(ctx context.Context) iter.Seq2[mover.Task, error] {
		return func(yield func(mover.Task, error) bool) {
			resumed := time.Now()
			for task, err := range tasks(ctx) {
				if *total += time.Since(resumed); !yield(task, err) {
					return
				}
				resumed = time.Now()
			}
			*total += time.Since(resumed)
		}
	}
}
