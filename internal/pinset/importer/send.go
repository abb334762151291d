package importer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	importBatch       = 5000    // pins per batch: several chunks of a bulk write
	importBytes       = 8 << 20 // approximate size limit of a batch
	importConcurrency = 3       // batches in flight: the peer reads one while others go to the leader
	importRetries     = 5       // attempts for a batch with transient failures
)

// sendFunc applies a batch. It must be idempotent.
type sendFunc func(context.Context, *Lines) (ImportResult, error)

// sender collects records into batches and sends those concurrently.
type sender struct {
	send    func(*Lines) (ImportResult, error)
	failure func() error // returns a non-nil error once a batch has failed or the context is cancelled
	show    func(n uint64, last bool)
	sending *errgroup.Group
	batch   *Lines
	maxPins int // per batch

	mu  sync.Mutex
	sum ImportResult
}

func newSender(ctx context.Context, do sendFunc, concurrency int, show func(n uint64, last bool)) *sender {
	sending, ctx := errgroup.WithContext(ctx)
	sending.SetLimit(concurrency)
	return &sender{show: show, sending: sending, batch: &Lines{}, maxPins: importBatch,
		send:    func(batch *Lines) (ImportResult, error) { return sendWithRetry(ctx, batch, do) },
		failure: func() error { return context.Cause(ctx) }}
}

func (s *sender) add(record backup.Record) error {
	if err := s.batch.AddRecord(record); err != nil {
		return err
	}
	return s.flushIfFull()
}

// addText adds a plain pin that is already encoded on one line.
func (s *sender) addText(text []byte) error {
	s.batch.AddText(text)
	return s.flushIfFull()
}

func (s *sender) flushIfFull() error {
	if s.batch.Pins() >= s.maxPins || s.batch.Bytes() >= importBytes {
		s.flush()
	}
	return s.failure()
}

func (s *sender) flush() {
	full := s.batch
	s.sending.Go(func() error {
		answer, err := s.send(full)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.sum.Changed += answer.Changed
		s.sum.Unchanged += answer.Unchanged
		s.show(s.sum.Changed+s.sum.Unchanged, false)
		return err
	})
	s.batch = NewLines(full.Bytes() + full.Bytes()/8) // probably about the size of the previous batch
}

// finish sends the last batch unless err is set, and waits for all batches.
func (s *sender) finish(err error) (ImportResult, error) {
	if err == nil && s.batch.Pins() > 0 {
		s.flush()
	}
	if failed := s.sending.Wait(); failed != nil {
		err = failed
	}
	s.show(0, true)
	return s.sum, err
}

// sendInOrder sends records one batch at a time.
func sendInOrder(ctx context.Context, do sendFunc, records []backup.Record) (ImportResult, error) {
	out := newSender(ctx, do, 1, noProgress)
	for _, record := range records {
		if err := out.add(record); err != nil {
			return out.finish(err)
		}
	}
	return out.finish(nil)
}

func noProgress(uint64, bool) {}

// sendWithRetry calls do with the batch and retries the pins that failed transiently, such as for
// lack of a leader.
func sendWithRetry(ctx context.Context, batch *Lines, do sendFunc) (ImportResult, error) {
	var sum ImportResult
	for try := 1; ; try++ {
		answer, err := do(ctx, batch)
		if err != nil && !isTransient(err) {
			return sum, err
		}
		if err == nil {
			sum.Changed += answer.Changed
			sum.Unchanged += answer.Unchanged
			if len(answer.Failed) == 0 {
				return sum, nil
			}
			first := answer.Failed[0]
			err = fmt.Errorf("%d pins failed; the first is %s: %w", len(answer.Failed), first.Cid, first.Error)
			if !slices.ContainsFunc(answer.Failed, func(f ImportFailure) bool { return isTransient(f.Error) }) {
				return sum, err
			}
			var filterErr error
			if batch, filterErr = batch.Only(answer.Failed); filterErr != nil {
				return sum, filterErr
			}
		}
		if try == importRetries {
			return sum, err
		}
		if !backoff.Sleep(ctx, time.Duration(try)*time.Second) {
			return sum, context.Cause(ctx)
		}
	}
}

// isTransient reports whether a retry may succeed.
func isTransient(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeNoLeader, api.CodeUnavailable, api.CodeUnknownOutcome, api.CodeConflict:
		return true
	}
	return false
}
