package scrub

import "math"

const (
	// lookupBytes is the most that a lookup in the node's index usually reads.
	lookupBytes = 4 << 10
	// A scheduled scrub reads at this multiple of the mean rate. Twice the mean rate of blocks and of
	// bytes suffices for any mix of block sizes. With packs, a quarter of the period goes to them and
	// at most half to the pins.
	speedup, speedupWithPacks = 2, 4
)

// rateOf returns how many of count units, each of which costs as much as size bytes, a round may read
// per second. A scheduled round spreads them over the period.
func (s *Scrubber) rateOf(r *round, count uint64, size int) int {
	limit, factor := max(1, s.cfg.Bytes/size), float64(speedup)
	if r.hasPacks() {
		if factor = speedupWithPacks; s.cfg.DefaultRate {
			limit = math.MaxInt
		}
	}
	if r.Requested {
		return limit
	}
	return min(limit, max(minByteRate/size, int(factor*float64(count)/s.cfg.Every.Seconds())))
}

// setRate sets the throttle for the checks of a round's pins.
func (s *Scrubber) setRate(speed *throttle, r *round) {
	held := s.records.Size()
	speed.bytes = s.rateOf(r, held.Bytes, 1)
	speed.blocks = s.rateOf(r, held.Blocks, smallBlock)
	speed.lookups = s.rateOf(r, held.Blocks, lookupBytes)
	s.setPause(speed, r)
}

func (s *Scrubber) setPause(speed *throttle, r *round) {
	if speed.pauseRatio = scheduledPause; !r.Requested {
		return
	}
	if speed.pauseRatio = requestedPause; r.hasPacks() && s.cfg.Packs != nil {
		speed.uses = s.cfg.Packs.Uses
	}
}
