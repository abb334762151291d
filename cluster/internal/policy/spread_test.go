package policy

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
)

func TestSpreadHasADefaultByteLimit(t *testing.T) {
	for repairLimited, want := range map[bool]time.Duration{false: 18 * time.Second, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			var limits pacing.Limits
			if repairLimited {
				limits.Bytes = 1
			}
			source, start := &spreadSource{Enforcer: &Enforcer{Relocator: &relocate.Relocator{Limits: limits}}}, time.Now()
			var moves sync.WaitGroup
			for range 10 {
				moves.Go(func() { source.pace(t.Context(), 64<<20) })
			}
			if moves.Wait(); time.Since(start) != want {
				t.Errorf("the tenth move of 64 MiB began after %s, want %s", time.Since(start), want)
			}
		})
	}
}
