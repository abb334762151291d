package ratelimit

import "context"

// Purse is what one fetch has paid for. It is for one goroutine; nil pays nothing.
type Purse struct {
	budget *Budget
	lane   int
	paid   int // bytes that have not come yet; below zero: that came and were not paid for
	size   int // what the next blocks have, most likely
	begun  bool
}

const (
	// usual is what importers cut files into.
	usual = 256 << 10
	// mostBlocks are asked for at a time: small ones may be followed by large ones.
	mostBlocks = 32
)

// Purse returns an empty one, for a new pin or an old one.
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

// Some is how many of the missing blocks to ask for next, while so many are on their
// way: about as many as are paid for at a time.
func (p *Purse) Some(missing, coming int) int {
	if p == nil {
		return missing
	}
	most := 1
	if p.begun {
		most = min(max(p.budget.part/max(p.size, 1), 1), mostBlocks)
	}
	if 2*coming > most {
		return 0 // the way is busy
	}
	return min(missing, most)
}

// Pay waits until so many blocks may be asked for, and what came is paid for. The first
// one is paid for when it has come, for many pins have none that anybody sends. waits is
// called now and then meanwhile, by another goroutine.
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

// Came counts a block that came.
func (p *Purse) Came(size int) {
	if p != nil {
		// The size of large ones is soon known, and slowly forgotten.
		p.paid, p.size, p.begun = p.paid-size, max(size, p.size-p.size/8), true
	}
}

// Close leaves what is left, or owed, to the other fetches.
func (p *Purse) Close() {
	if p != nil {
		p.budget.spare.Add(int64(p.paid))
		p.paid = 0
	}
}
