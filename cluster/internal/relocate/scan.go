package relocate

import (
	"context"
	"iter"
	"time"
)

// TimeScan returns tasks that add the time of listing them to total. That is the cost that a pause between rounds
// should follow. It leaves out the waits for the limits and for moves, which can take hours.
func TimeScan[Task any](tasks func(context.Context) iter.Seq2[Task, error], total *time.Duration) func(context.Context) iter.Seq2[Task, error] {
	return func(ctx context.Context) iter.Seq2[Task, error] {
		return func(yield func(Task, error) bool) {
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
