package ratelimit

import "context"

// Reservation tracks the tokens of one fetch. It is not safe for concurrent use. A nil Reservation
// is unlimited.
type Purse struct {
	budget *Budget
	lane   int
	paid   int // bytes reserved but not received; negative if more was received
	size   int // estimated size of the next blocks
	begun  bool
}

const (
	// defaultBlockSize is the default chunk size of importers.
	usual = 256 << 10
	// maxBatchBlocks limits one request, because small blocks may be followed by large ones.
	mostBlocks = 32
)

// NewReservation returns an empty reservation in the foreground or the background lane.
func (b *Budget) Purse(old bool) *Purse {
	if b == nil {
		return nil
	}
	p := &Purse{budget: b, size: usual}
	if old {
		p.lane = 1
	}
	return p
}

// BatchSize returns how many of the missing blocks to request next, given the number that are
// pending. A batch is about one quantum.
func (p *Purse) Some(missing, coming int) int {
	if p == nil {
		return missing
	}
	most := 1
	if p.begun {
		most = min(max(p.budget.part/max(p.size, 1), 1), mostBlocks)
	}
	if 2*coming > most {
		return 0 // enough blocks are in flight
	}
	return min(missing, most)
}

// Wait blocks until the limit allows a request for the given number of blocks and covers the bytes
// already received. It does not wait before the first block, because many pins never receive one.
// heartbeat is called periodically from another goroutine during the wait.
func (p *Purse) Pay(ctx context.Context, blocks int, waits func()) error {
	if p == nil || !p.begun {
		return nil
	}
	due := blocks*p.size - p.paid
	if due <= 0 {
		return nil
	}
	if err := p.budget.spend(ctx, p.lane, due, waits); err != nil {
		return err
	}
	p.paid += due
	return nil
}

// Received accounts for a received block.
func (p *Purse) Came(size int) {
	if p != nil {
		// The estimate rises at once and decays slowly.
		p.paid, p.size, p.begun = p.paid-size, max(size, p.size-p.size/8), true
	}
}

// Close passes the remaining balance, positive or negative, on to other fetches.
func (p *Purse) Close() {
	if p != nil {
		p.budget.spare.Add(int64(p.paid))
		p.paid = 0
	}
}
