package scrub

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// linksPerBlock is the number of links that the throttle counts as one block read.
	linksPerBlock = 64
	// neighbourTimeout is how long a pin with a corrupt block is checked for more of them before it is
	// marked lost.
	neighbourTimeout = 2 * time.Second
	// maxTick is later than every real tick.
	maxTick = math.MaxInt64
)

// stragglers tracks the pins that were being fetched during a search for corrupt blocks. The search
// did not see them, and their fetch may have passed a block before it was found corrupt.
type stragglers struct {
	added chan struct{} // capacity 1

	mu    sync.Mutex
	until int64 // a fetch that began after this tick detects all known corruption itself
	since int64 // all stragglers were pinned after this tick; maxTick if there are none
}

// add schedules another search if a completed fetch began, at the tick began, before the last
// search ended.
func (s *stragglers) add(began int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if began <= s.until {
		s.since = min(s.since, began)
		wake(s.added)
	}
}

// take returns the tick after which all pins that the last search missed were pinned, and resets it.
func (s *stragglers) take() (since int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, s.since = s.since, maxTick
	return since
}

// setCutoff makes add schedule another search for fetches that began up to the tick until.
func (s *stragglers) setCutoff(until int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until = until
}

// Fetched reports that a batch of pins was pinned, whose earliest fetch started at the tick began.
// They are searched for corrupt blocks if any were found meanwhile. It does not block.
func (s *Scrubber) Fetched(began int64) { s.stragglers.add(began) }

// runSearches marks as lost the pins that contain blocks which the node has found corrupt
// (INV-PINNED). The node does not know which pins those are. A search follows links without reading
// leaves, so it is far cheaper than a scrub.
func (s *Scrubber) runSearches(ctx context.Context) error {
	for {
		select {
		case <-s.node.DamageFound():
			s.stragglers.setCutoff(maxTick)
			if err := s.searchSince(ctx, 0); err != nil {
				return err
			}
			s.stragglers.setCutoff(s.records.Tick())
			wake(s.searchDone)
		case <-s.stragglers.added:
			if err := s.searchSince(ctx, s.stragglers.take()); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// searchSince searches the pins that were pinned at or after since, stopping early once no block is
// corrupt.
func (s *Scrubber) searchSince(ctx context.Context, since int64) error {
	if err := s.checkCorruptRoots(ctx); err != nil {
		return err
	}
	if !s.allRepaired() {
		backoff.Sleep(ctx, repairGrace)
	}
	one := search{Scrubber: s, corrupt: map[string]bool{},
		speed: &throttle{blocks: corruptBlockRate, bytes: corruptByteRate, pauseRatio: requestedPause}}
	for _, c := range s.node.Damaged() {
		one.corrupt[string(c.Hash())] = true
	}
	return s.eachPinWhileCorrupt(ctx, func(pin Pinned) error {
		if pin.Since < since {
			return nil
		}
		return one.searchPin(ctx, pin.Key)
	})
}

// search is the state of one search for the pins of corrupt blocks.
type search struct {
	*Scrubber
	corrupt map[string]bool // multihashes to find
	speed   *throttle
}

// searchPin marks a pin lost if it contains a corrupt block. It skips a pin that the disk corrupts
// repeatedly, since its own reads would trigger new searches forever.
func (s search) searchPin(ctx context.Context, key string) error {
	pin, since, ok, err := s.records.Lookup(key)
	if err != nil || !ok || s.holes.givenUp(key) || s.speed.wait(ctx, 1, 0) != nil {
		return err
	}
	hit, err := s.findCorrupt(ctx, pin)
	if err != nil && ctx.Err() == nil {
		s.checkLater(key, 0) // leave it to a background check, which retries on errors
	}
	if !hit.Defined() {
		return nil
	}
	// The node reads on past a missing block, so that one fetch repairs the neighbouring blocks too.
	short, cancel := context.WithTimeout(ctx, neighbourTimeout)
	defer cancel()
	_, _ = s.node.Check(short, pin, math.MaxUint64, nil)
	if !s.isCorrupt(hit) {
		s.checkLater(key, 0) // another read has repaired this block; other blocks of the pin may still be corrupt
		return nil
	}
	s.holes.addAgain(key)
	_, err = s.markLostDurably(key, since, s.missingError(hit))
	return err
}

// findCorrupt returns the first corrupt block of pin, or cid.Undef. It removes repaired blocks from
// s.corrupt.
func (s search) findCorrupt(ctx context.Context, pin api.Pin) (hit cid.Cid, err error) {
	links := 0
	visit := func(_, c cid.Cid) bool {
		if s.corrupt[string(c.Hash())] {
			if s.isCorrupt(c) {
				hit = c
				return false
			}
			delete(s.corrupt, string(c.Hash()))
		}
		links++
		return links%linksPerBlock != 0 || s.speed.wait(ctx, 1, 0) == nil
	}
	if visit(pin.Cid.Cid, pin.Cid.Cid) {
		err = s.node.Below(ctx, func(yield func(api.Pin, error) bool) { yield(pin, nil) }, visit)
	}
	return hit, err
}
