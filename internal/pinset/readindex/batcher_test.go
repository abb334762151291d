package readindex

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// A batch that started before a call does not answer it, and a cancelled caller does not fail the others.
func TestBatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 100 * time.Millisecond
		var begun uint64
		c := NewBatcher(func(ctx context.Context) (uint64, error) {
			begun++
			index := begun
			if !backoff.Sleep(ctx, time.Second) {
				return 0, api.Errorf(api.CodeUnavailable, "called off: %w", ctx.Err())
			}
			return index, nil
		}, interval)
		get := func(ctx context.Context, want uint64) func() {
			return func() {
				if got, err := c.Get(ctx); err != nil || got != want {
					t.Errorf("confirmed by %d, %v; want %d", got, err, want)
				}
			}
		}
		var asking sync.WaitGroup
		asking.Go(get(t.Context(), 1))
		time.Sleep(500 * time.Millisecond)
		for range 10 {
			asking.Go(get(t.Context(), 2))
		}
		asking.Wait()
		if begun != 2 {
			t.Errorf("%d were begun", begun)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		asking.Go(func() {
			if _, err := c.Get(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the cancelled caller got %v", err)
			}
		})
		time.Sleep(interval / 2) // it now runs the batch
		for range 10 {
			asking.Go(get(t.Context(), 4))
		}
		asking.Wait()

		deposed := NewBatcher(func(context.Context) (uint64, error) {
			return 0, api.Errorf(api.CodeNoLeader, "deposed")
		}, interval)
		if _, err := deposed.Get(t.Context()); api.CodeOf(err) != api.CodeNoLeader || !strings.Contains(err.Error(), "deposed") {
			t.Errorf("a deposed leader confirms %v", err)
		}
	})
}
