package mirror

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// batches passes items to flush in groups of at most statusBatch.
type batches[T any] struct {
	flush func([]T) error
	items []T
}

func (b *batches[T]) add(item T) error {
	if b.items = append(b.items, item); len(b.items) < statusBatch {
		return nil
	}
	return b.finish()
}

func (b *batches[T]) finish() error {
	items := b.items
	if b.items = nil; len(items) == 0 {
		return nil
	}
	return b.flush(items)
}

// concurrentWrites lets writes share log entries, while leaving the leader time for its clients.
const concurrentWrites = 32

// concurrently calls write for each item, and returns the first error.
func concurrently[T any](ctx context.Context, items []T, write func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentWrites)
	for _, item := range items {
		group.Go(func() error { return write(ctx, item) })
	}
	return group.Wait()
}
