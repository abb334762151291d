package mover

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
)

// Source produces the moves of one kind, such as the repair of lost peers.
type Source interface {
	// Due returns the work to do now, or nil. It is called about once a second, and again as soon as
	// the previous work has completed.
	Due() *Work
}

// Work is a set of moves, based on the state when Due was called.
type Work struct {
	// Why names the reason in logs.
	Why string
	// Tasks lists the pins, most urgent first. It stops when its context is cancelled.
	Tasks func(context.Context) iter.Seq2[Task, error]
	// Stands reports whether the work is still valid. Once it returns false, the work is aborted and
	// Due is called again.
	Stands func() bool
	// Move reallocates a pin based on the current state, and calls spend with the bytes that the new
	// holders must fetch, if known. It may wait until they have. It returns agreement.ErrNothingToDo if
	// the pin needs no change.
	Move func(ctx context.Context, task Task, spend func(bytes uint64)) error
	// Done is called with the number of failures after every task was tried. It must schedule the next
	// round, or the same work repeats at once.
	Done func(failed int)
	// AtOnce is the maximum number of concurrent tasks.
	AtOnce int
	// Totals receives the results of the tasks.
	Totals *Totals
}

// Task is a pin to move.
type Task struct {
	Pin  api.Pin
	Live int // copies on live peers, or the shards that a stripe can still lose; across all sources, the lowest goes first
	// Copied reports that a live peer has a complete copy. Bytes is its size, or 0 if unknown.
	Copied bool
	Bytes  uint64
}

// belowMinimum reports whether the pin has fewer live copies than its minimum.
func (t Task) belowMinimum() bool {
	return t.Live != pacing.ReleaseOnly && t.Live < t.Pin.ReplicationFactorMin
}

// FewestFirst returns tasks for the pins that live reports as due, fewest live copies first. It
// reads the list once per distinct count, which is slower than sorting but needs no memory.
func FewestFirst(list func(context.Context) iter.Seq2[api.Pin, error],
	live func(api.Pin) (copies int, due bool)) func(context.Context) iter.Seq2[Task, error] {
	return func(ctx context.Context) iter.Seq2[Task, error] {
		return func(yield func(Task, error) bool) {
			for fewest := 0; fewest >= 0; {
				next := -1 // the lowest count that this pass skips
				for pin, err := range list(ctx) {
					if err == nil {
						err = ctx.Err()
					}
					if err != nil {
						yield(Task{}, err)
						return
					}
					copies, due := live(pin)
					switch {
					case !due || copies < fewest: // below fewest: already yielded, or it lost a copy since and waits for the next round
					case copies > fewest:
						if next < 0 || copies < next {
							next = copies
						}
					case !yield(Task{Pin: pin, Live: copies}, nil):
						return
					}
				}
				fewest = next
			}
		}
	}
}
