package diskset

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// StallGrace is how long a disk that was fenced for not responding has to return before its blocks count
// as lost. It outlasts the kernel's timeout of a command and the resets that follow.
const StallGrace = 2 * time.Minute

// InGrace reports whether the disk stalled less than StallGrace ago and has not been in use since.
func (v *Volume) InGrace() bool {
	at := v.stalledAt.Load()
	return at != nil && time.Since(*at) < StallGrace
}

// Stalled reports whether a disk with blocks is within its StallGrace.
func (s *Set) Stalled() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.disks, func(d *disk) bool { return d.hasDisk() && !d.Retired && d.volume != nil && d.volume.InGrace() })
}

// AwaitStalled waits until each stalled disk has returned, is retired or has used up its StallGrace.
func (s *Set) AwaitStalled(ctx context.Context) error {
	for s.Stalled() {
		if !backoff.Sleep(ctx, time.Second) {
			return context.Cause(ctx)
		}
	}
	return nil
}
