package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Concurrent writers of one pin, single or bulk, are serialized and none is refused.
func TestWritersOfOnePinQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		w.pace = time.Millisecond // between a decision and its commit
		const writers = 50
		var writing sync.WaitGroup
		for i := range writers {
			writing.Go(func() {
				options := api.PinOptions{Name: fmt.Sprint(i)}
				if i%2 == 0 {
					if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
						t.Errorf("writer %d: %v", i, err)
					}
					return
				}
				if refusal := bulkAll(t, w.cluster, []api.BulkLine{bulkPin(1, 1, options)})[0].Err; refusal != nil {
					t.Errorf("bulk writer %d: %v", i, refusal)
				}
			})
		}
		writing.Wait()
	})
}

// A bulk write proposes small batches while there are single writes, and full ones otherwise.
func TestBulkYieldsToSingleWrites(t *testing.T) {
	for name, single := range map[string]func(context.Context, *world) error{
		"pin": func(ctx context.Context, w *world) error {
			_, err := w.cluster.Pin(ctx, pinRequest(testCid(5000), api.PinOptions{}))
			return err
		},
		"unpin": func(ctx context.Context, w *world) error {
			_, err := w.cluster.Unpin(ctx, api.UnpinRequest{Cid: testCid(5000)})
			return err
		},
		"nothing": nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 3, nil)
			w.pace = time.Millisecond // between a decision and its commit
			done := make(chan struct{})
			var writing sync.WaitGroup
			writing.Go(func() {
				for single != nil {
					if err := single(t.Context(), w); err != nil && api.CodeOf(err) != api.CodeNotFound {
						t.Error(err)
					}
					select {
					case <-done:
						return
					default:
					}
				}
			})
			synctest.Wait()
			var lines []api.BulkLine
			for i := range api.MaxBulkChunk {
				lines = append(lines, bulkPin(i+1, i, api.PinOptions{}))
			}
			bulkAll(t, w.cluster, lines)
			close(done)
			writing.Wait()
			if few := w.together < len(lines)/4; few != (single != nil) {
				t.Errorf("%s meanwhile: %d lines were proposed at once", name, w.together)
			}
		})
	}
}
