package ratelimit

import "context"

// Reservation tracks the tokens of one fetch. It is not safe for concurrent use. A nil Reservation
// is unlimited.
type Reservation struct {
	limiter   *Limiter
	lane      int
	balance   int // bytes reserved but not received; negative if more was received
	blockSize int // estimated size of the next blocks
	started   bool
}

const (
	// defaultBlockSize is the default chunk size of importers.
	defaultBlockSize = 256 << 10
	// maxBatchBlocks limits one request, because small blocks may be followed by large ones.
	maxBatchBlocks = 32
)

// NewReservation returns the token account of a new fetch. background selects the lane of repairs
// and low-priority pins.
func (b *Limiter) NewReservation(background bool) *Reservation {
	if b == nil {
		return nil
	}
	p := &Reservation{limiter: b, blockSize: defaultBlockSize}
	if background {
		p.lane = 1
	}
	return p
}

// BatchSize returns how many of the missing blocks to request next, given the number that are
// pending. A batch is about the bytes granted in one turn.
func (p *Reservation) BatchSize(missing, pending int) int {
	if p == nil {
		return missing
	}
	limit := 1
	if p.started {
		limit = min(max(p.limiter.quantum/max(p.blockSize, 1), 1), maxBatchBlocks)
	}
	if 2*pending > limit {
		return 0 // enough blocks are in flight
	}
	return min(missing, limit)
}

// Wait blocks until the limit allows a request for the given number of blocks and covers the bytes
// already received. It does not wait before the first block, because many pins never receive one.
// heartbeat is called periodically from another goroutine during the wait.
func (p *Reservation) Wait(ctx context.Context, blocks int, heartbeat func()) error {
	if p == nil || !p.started {
		return nil
	}
	due := blocks*p.blockSize - p.balance
	if due <= 0 {
		return nil
	}
	if err := p.limiter.wait(ctx, p.lane, due, heartbeat); err != nil {
		return err
	}
	p.balance += due
	return nil
}

// Received charges a received block of size bytes to the reservation.
func (p *Reservation) Received(size int) {
	if p != nil {
		// The estimated block size rises at once and decays slowly.
		p.balance, p.blockSize, p.started = p.balance-size, max(size, p.blockSize-p.blockSize/8), true
	}
}

// Close hands the unused tokens, or the debt if more was received than reserved, to other fetches.
func (p *Reservation) Close() {
	if p != nil {
		p.limiter.spare.Add(int64(p.balance))
		p.balance = 0
	}
}
