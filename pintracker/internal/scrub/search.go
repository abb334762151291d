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
	// linksOfBlock is how many links cost a search as much as a block that is read, or a pin.
	linksOfBlock = 64
	// neighbourTime is how long a pin with a damaged block is looked at for more of them, before it
	// is taken back.
	neighbourTime = 2 * time.Second
	// lastTick is the tick after all others.
	lastTick = math.MaxInt64
)

// stragglers are pins that were under way while damage was searched for. Their fetch may have passed
// a block before it was found damaged, and the search has not seen them.
type stragglers struct {
	came chan struct{} // has room for one

	mu    sync.Mutex
	until int64 // a fetch that began after this tick has met all known damage by itself
	since int64 // they were pinned after this tick; lastTick: there are none
}

// add notes a fetch that began at a tick, if that makes it one of them.
func (s *stragglers) add(began int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if began <= s.until {
		s.since = min(s.since, began)
		wake(s.came)
	}
}

// take tells after which tick they were pinned, and forgets them.
func (s *stragglers) take() (since int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, s.since = s.since, lastTick
	return since
}

// count makes stragglers of fetches that began up to a tick.
func (s *stragglers) count(until int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until = until
}

// Fetched tells that pins are called pinned from now on, of whose fetches the first began at a tick
// of the Ledger. It returns at once.
func (s *Scrubber) Fetched(began int64) { s.stragglers.add(began) }

// search takes back the pins that need blocks which the node has found damaged, and does not know
// the pins of (INV-PINNED). It follows their links and reads no leaves, which are nearly all that a
// scrub reads.
func (s *Scrubber) search(ctx context.Context) error {
	for {
		select {
		case <-s.node.DamageFound():
			s.stragglers.count(lastTick)
			if err := s.searchSince(ctx, 0); err != nil {
				return err
			}
			s.stragglers.count(s.ledger.Tick())
			wake(s.searched)
		case <-s.stragglers.came:
			if err := s.searchSince(ctx, s.stragglers.take()); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// searchSince searches the pins that were pinned from a tick on, or until no block is damaged.
func (s *Scrubber) searchSince(ctx context.Context, since int64) error {
	if err := s.checkDamaged(ctx); err != nil {
		return err
	}
	if !s.mended() {
		backoff.Sleep(ctx, damageGrace)
	}
	one := searching{Scrubber: s, damaged: map[string]bool{}, speed: &pace{blocks: damagePace, bytes: damageBytes, rest: askedRest}}
	for _, c := range s.node.Damaged() {
		one.damaged[string(c.Hash())] = true
	}
	return s.whileDamaged(ctx, func(pin Pinned) error {
		if pin.Since < since {
			return nil
		}
		return one.look(ctx, pin.Key)
	})
}

// searching is one search at work.
type searching struct {
	*Scrubber
	damaged map[string]bool // the multihashes that it looks for
	speed   *pace
}

// look takes a pin back if it needs a damaged block. It leaves alone what the disk has spoilt again
// and again: it would find that by its own reading, for ever.
func (s searching) look(ctx context.Context, key string) error {
	pin, since, is, err := s.ledger.Claim(key)
	if err != nil || !is || s.holes.givenUp(key) || s.speed.wait(ctx, 1, 0) != nil {
		return err
	}
	hit, err := s.needed(ctx, pin)
	if err != nil && ctx.Err() == nil {
		s.later(key, 0) // that tries again
	}
	if !hit.Defined() {
		return nil
	}
	// The node reads what lies behind a missing block, so that one fetch mends its neighbours too.
	short, cancel := context.WithTimeout(ctx, neighbourTime)
	defer cancel()
	_, _ = s.node.Check(short, pin, math.MaxUint64, nil)
	if !s.isDamaged(hit) {
		s.later(key, 0) // a reader has fetched it meanwhile, and not its neighbours
		return nil
	}
	s.holes.again(key)
	_, err = loseDurably(s.ledger, key, since, s.whyMissing(hit))
	return err
}

// needed is the first block of a pin that is among the damaged, or the undefined CID. Those that
// turn out to be mended are taken out of them.
func (s searching) needed(ctx context.Context, pin api.Pin) (hit cid.Cid, err error) {
	links := 0
	visit := func(_, c cid.Cid) bool {
		if s.damaged[string(c.Hash())] {
			if s.isDamaged(c) {
				hit = c
				return false
			}
			delete(s.damaged, string(c.Hash()))
		}
		links++
		return links%linksOfBlock != 0 || s.speed.wait(ctx, 1, 0) == nil
	}
	if visit(pin.Cid.Cid, pin.Cid.Cid) {
		err = s.node.Below(ctx, func(yield func(api.Pin, error) bool) { yield(pin, nil) }, visit)
	}
	return hit, err
}
