package deciding

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
)

// A cancelled waiter leaves the queue and does not block later ones.
func TestCidLockCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all cidLocks
		one, two := cid.NewCidV1(cid.Raw, []byte("one")), cid.NewCidV1(cid.Raw, []byte("two"))
		first, err := all.lock(t.Context(), one)
		if err != nil {
			t.Fatal(err)
		}
		other, err := all.lock(t.Context(), two)
		if err != nil {
			t.Fatal(err)
		}
		other()
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := all.lock(short, one); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		var next sync.WaitGroup
		next.Go(func() {
			done, err := all.lock(t.Context(), one)
			if err != nil {
				t.Error(err)
				return
			}
			done()
		})
		synctest.Wait()
		first()
		next.Wait()
		if len(all.pins) != 0 {
			t.Errorf("%d pins are still waited for", len(all.pins))
		}
	})
}
