package scrub

import (
	"context"
	"math"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// packBurst is how many bytes the readers of all disks may be ahead of their rate.
const packBurst = 4 << 20

// packProgress is the progress of a round through the node's packs. The node stores which it has read.
type packProgress struct {
	Done    uint64 `json:"done"`              // bytes
	Total   uint64 `json:"total"`             // bytes; 0 if the node has no packs
	Corrupt bool   `json:"corrupt,omitempty"` // a corrupt block was found
}

func (p packProgress) fraction() float64 { return min(1, float64(p.Done)/float64(max(p.Total, 1))) }

// scrubPacks has the node read the packs that the round has not read yet. It gives up after maxAttempts
// that made no progress, because the checks of the pins read whatever it leaves.
func (s *Scrubber) scrubPacks(ctx context.Context, r round) {
	if s.cfg.Packs == nil {
		return
	}
	pass := &packPass{scrubber: s, round: r}
	for stalled := 0; stalled < maxAttempts; {
		before := pass.round.Packs.Done
		err := s.cfg.Packs.Verify(ctx, packscrub.Pass{Round: packscrub.Round(r.Begun), Begin: pass.begin, NewPace: pass.newPace,
			Corrupt: func() { pass.update(func(p *packProgress) { p.Corrupt = true }) }})
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			break
		}
		if pass.round.Packs.Done <= before {
			stalled++
		}
		worker.Report(ctx, err)
		s.logger.Warn("cannot verify all packs", "err", err)
		backoff.Sleep(ctx, retryDelay)
	}
	pass.update(func(p *packProgress) { p.Done = p.Total })
}

// packPass paces the node's readers and counts their progress.
type packPass struct {
	scrubber *Scrubber
	round    round         // a copy, as of begin
	limit    *rate.Limiter // of all disks together
}

// update changes the progress, unless another round has begun.
func (p *packPass) update(change func(*packProgress)) {
	progress := &p.scrubber.progress
	_ = progress.update(false, func(r *round) bool { // a failing store ends the checks of the pins
		if r.Begun == p.round.Begun {
			change(&r.Packs)
		}
		return time.Since(progress.savedAt) >= saveInterval
	})
}

func (p *packPass) begin(done, total uint64) {
	s := p.scrubber
	p.round.Packs.Done, p.round.Packs.Total = done, total
	p.limit = rate.NewLimiter(rate.Limit(s.rateOf(&p.round, total, 1)), packBurst)
	p.update(func(packs *packProgress) {
		packs.Done, packs.Total = done, total
		s.progress.resetEstimate()
	})
}

func (p *packPass) newPace() packscrub.Pace {
	s := p.scrubber
	speed := &throttle{blocks: math.MaxInt, bytes: math.MaxInt, shared: p.limit}
	s.setPause(speed, &p.round)
	return func(ctx context.Context, bytes uint64) (bool, error) {
		p.update(func(packs *packProgress) {
			packs.Done += bytes
			s.progress.total.Bytes += bytes
		})
		err := speed.wait(ctx, 0, bytes)
		return speed.idle(), err
	}
}
