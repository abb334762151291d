package archive

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestLocksExcludeRemoval(t *testing.T) {
	for _, held := range []access{reading, checking, adding, removing} {
		for _, wanted := range []access{reading, checking, adding, removing} {
			m := newMemory()
			check(t, newLock(m, held).acquire(t.Context(), ""))
			err := newLock(m, wanted).acquire(t.Context(), "")
			if conflict := wanted == removing || held == removing && wanted != reading; conflict != errors.Is(err, ErrLocked) {
				t.Errorf("access %d beside %d: got %v", wanted, held, err)
			}
		}
	}
}

// The holder gives up before others ignore its lock, and a late write does not revive it.
func TestLockLapsesBeforeItIsStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		holder := newLock(m, adding)
		check(t, holder.acquire(t.Context(), ""))
		prune := func() error {
			contender := newLock(m, removing)
			defer contender.release(t.Context())
			return contender.acquire(t.Context(), "")
		}
		ctx, suspend := context.WithCancel(t.Context())
		go holder.keep(ctx)
		time.Sleep(time.Hour + time.Second)
		suspend()
		check(t, holder.check())
		time.Sleep(lockValid)
		wantError(t, holder.check(), "was not renewed")
		wantError(t, prune(), "or in 1m59s if it was killed")
		time.Sleep(lockStale - lockValid)
		if check(t, prune()); len(m.files) > 0 {
			t.Errorf("locks are left: %v", m.names(""))
		}
		check(t, holder.write(t.Context()))
		wantError(t, holder.check(), "was not renewed")
	})
}
