package scrub

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// pace makes a look at many blocks take its time: small ones cost a disk by their
// number, large ones by their bytes. Each goroutine has its own.
type pace struct {
	blocks int // in a second, at most
	bytes  int // in a second, at most
	// rest is how long it rests for each second of reading. When others keep disk or
	// processor busy, reading takes longer, and so it reads less. 0: it does not.
	rest float64
	debt time.Duration
	left time.Time // when it last let the reader go; zero: never
}

// paceStep is how long a look may run ahead of its pace.
const paceStep = 50 * time.Millisecond

// longestRead is how long reading can have taken since the last time. What took longer was
// none: the node was away, or the machine slept.
const longestRead = 10 * time.Second

func (p *pace) wait(ctx context.Context, blocks int, bytes uint64) error {
	seconds := max(float64(blocks)/float64(p.blocks), float64(bytes)/float64(p.bytes))
	if !p.left.IsZero() {
		seconds = max(seconds, p.rest*min(time.Since(p.left), longestRead).Seconds())
	}
	defer func() { p.left = time.Now() }()
	if p.debt += time.Duration(seconds * float64(time.Second)); p.debt < paceStep {
		return ctx.Err()
	}
	debt := p.debt
	p.debt = 0
	if !backoff.Sleep(ctx, debt) {
		return ctx.Err()
	}
	return nil
}
