package decode

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
)

const (
	// windowBytes is about how much of k shards is in memory for one read.
	windowBytes = 8 << 20
	// replanInterval is how often a waiting read checks whether other shards would be faster.
	replanInterval = 100 * time.Millisecond
	// strayTimeout limits the search of an interactive read among peers that are not holders.
	strayTimeout = 2 * time.Second
)

// want is a block, and the CID under which it is to be returned.
type want struct {
	ref
	cid cid.Cid
}

// windowRows returns the length of a window, in parity blocks.
func (s *Stripe) windowRows() int { return windowBytes / stripe.ParityBlock / s.data }

// windows divides blocks into groups that overlap few parity blocks.
func (s *Stripe) windows(wants []want) (windows [][]want) {
	rows, first := map[int64]bool{}, 0
	for i, w := range wants {
		from, to := s.span(w.ref)
		if len(rows) >= s.windowRows() && !rows[(to-1)/stripe.ParityBlock] || i-first == maxRequest {
			windows, first = append(windows, wants[first:i]), i
			clear(rows)
		}
		for row := from / stripe.ParityBlock; row*stripe.ParityBlock < to; row++ {
			rows[row] = true
		}
	}
	return append(windows, wants[first:])
}

// read delivers the blocks that it can get until ctx ends, and returns the first reason why it omitted one.
func (s *Stripe) read(ctx context.Context, wants []want, deliver func(blocks.Block)) (err error) {
	t := s.newTransfer(true)
	for _, window := range s.windows(wants) {
		err = cmp.Or(err, t.readWindow(ctx, window, deliver))
	}
	return err
}

func (t *transfer) readWindow(ctx context.Context, wants []want, deliver func(blocks.Block)) error {
	for {
		failed, lost, err := t.attempt(ctx, wants, deliver)
		if wants = failed; ctx.Err() != nil || len(lost) == 0 || !t.findStrays(ctx, lost) {
			return err
		}
	}
}

// attempt returns the blocks that it has not delivered, and the stored blocks that the first of them lacks.
func (t *transfer) attempt(ctx context.Context, wants []want, deliver func(blocks.Block)) (failed []want, lost []ref, first error) {
	ctx, end := t.beginWindow(ctx)
	defer end()
	for i, w := range wants {
		p, err := t.await(ctx, wants[i:])
		if err != nil {
			return nil, nil, err
		}
		if p.cost == unavailable {
			if failed = append(failed, w); lost == nil {
				lost, first = p.lost, fmt.Errorf("cannot read block %s: %w", w.cid, t.errLost(p.lost))
			}
		} else if b, err := t.execute(w, p); err != nil {
			failed, first = append(failed, w), cmp.Or(first, err)
		} else {
			deliver(b)
		}
	}
	return failed, lost, first
}

func (t *transfer) errLost(lost []ref) error {
	var positions []int
	for _, r := range lost {
		positions = append(positions, r.position)
	}
	slices.Sort(positions)
	return t.decoder.errLost(t.of, positions)
}

// await returns a plan for the first block that is either ready or impossible. Its requests include the other blocks.
func (t *transfer) await(ctx context.Context, wants []want) (plan, error) {
	for ctx.Err() == nil {
		p := t.plan(wants[0].ref)
		if p.cost == arrived || p.cost == unavailable {
			return p, nil
		}
		if slices.ContainsFunc(p.needs, func(r ref) bool { return t.arrival(r) == nil }) {
			needs := slices.Clone(p.needs)
			for _, w := range wants[1:] {
				needs = append(needs, t.plan(w.ref).needs...)
			}
			t.request(ctx, needs)
		}
		if a := t.arrival(p.needs[len(p.needs)-1]); a != nil {
			select {
			case <-a.done:
			case <-time.After(replanInterval):
			case <-ctx.Done():
			}
		}
		t.noteSlow()
	}
	return plan{}, context.Cause(ctx)
}

// findStrays searches all members for blocks, and reports whether it has found a new source. A peer that was
// away may still have a shard that has been reallocated.
func (t *transfer) findStrays(ctx context.Context, lost []ref) bool {
	if t.interactive {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, strayTimeout)
		defer cancel()
	}
	var searches sync.WaitGroup
	var found atomic.Bool
	for _, r := range lost {
		if t.shards[r.position] == nil {
			continue
		}
		searches.Go(func() {
			if _, id, err := t.decoder.search(ctx, t.cid(r), nil); err == nil && !slices.Contains(t.strays[r.position], id) {
				t.strays[r.position] = append(t.strays[r.position], id)
				found.Store(true)
			}
		})
	}
	searches.Wait()
	return found.Load()
}
