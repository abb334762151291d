package scrub

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
)

// spoil makes the node report a corrupt block that the given pins contain.
func (p *peer) spoil(block cid.Cid, keys ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.damaged = append(p.damaged, block)
	for _, key := range keys {
		p.needs[key], p.missing[key] = block, true
	}
	wake(p.damage)
}

// lostAfter returns why a pin was marked lost within d, or "" if it was not.
func (p *peer) lostAfter(d time.Duration, key string) string {
	time.Sleep(d)
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lost[key]
}

// Scrubbing a hundred 1 GiB pins takes half an hour. A pin with a known corrupt block must be
// marked lost much sooner, also during another scrub and when the same block is corrupted again.
func TestSearchReadsNoLeaves(t *testing.T) {
	p := newPeer(100)
	p.blocks, p.blockBytes, p.needs = 4096, 256<<10, map[string]cid.Cid{}
	running(t, Config{Bytes: backgroundByteRate}, p, func(t *testing.T, _ *Scrubber) {
		p.spoil(nthCid(9000), p.pins[98], p.pins[99])
		for _, key := range p.pins[98:] {
			if why := p.lostAfter(5*time.Second, key); !strings.Contains(why, "corrupt block "+nthCid(9000).String()) {
				t.Errorf("one of two pins that share the block: %q", why)
			}
		}
		p.spoil(nthCid(9001), p.pins[97])
		if p.lostAfter(5*time.Second, p.pins[97]) == "" {
			t.Error("damage that is found while all pins are read waits for that")
		}
		time.Sleep(time.Hour)
		p.mu.Lock()
		p.damaged = nil
		clear(p.lost)
		clear(p.needs)
		clear(p.missing)
		p.mu.Unlock()
		p.spoil(nthCid(9001), p.pins[97])
		if p.lostAfter(5*time.Second, p.pins[97]) == "" || len(p.lost) != 1 {
			t.Errorf("after the same block went bad again, %d pins are taken back", len(p.lost))
		}
	})
}

// Unrepaired corruption causes no search of pins whose fetch began after it was known.
func TestOnlyStragglersAreSearched(t *testing.T) {
	p := newPeer(100)
	running(t, Config{Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		searchedAfter := func(began int64) int {
			s.Fetched(began)
			time.Sleep(time.Minute)
			synctest.Wait()
			p.mu.Lock()
			defer p.mu.Unlock()
			defer func() { p.searched = 0 }()
			return p.searched
		}
		if n := searchedAfter(1); n != 0 {
			t.Errorf("%d pins are searched without damage", n)
		}
		p.spoil(nthCid(9000))
		time.Sleep(time.Minute)
		if n := searchedAfter(p.Tick()); n != 100 {
			t.Errorf("%d searches of 100 pins, after a fetch that began when the damage was known", n)
		}
		if n := searchedAfter(2); n != 0 { // all were pinned at tick 1
			t.Errorf("%d pins are searched again that were pinned before a straggler began", n)
		}
		if n := searchedAfter(1); n != 100 {
			t.Errorf("%d of 100 pins are searched that may be stragglers", n)
		}
	})
}

// A block repaired for one pin does not count as missing for the next, whether or not other blocks
// are corrupt.
func TestSearchIgnoresRepairedBlocks(t *testing.T) {
	p := newPeer(100)
	p.blocks, p.needs = 4096, map[string]cid.Cid{}
	running(t, Config{Bytes: backgroundByteRate}, p, func(t *testing.T, _ *Scrubber) {
		p.spoil(nthCid(9000))
		p.spoil(nthCid(9001), p.pins[0], p.pins[99])
		if p.lostAfter(repairGrace+100*time.Millisecond, p.pins[0]) == "" {
			t.Fatal("the first pin is not taken back")
		}
		p.mu.Lock()
		p.damaged = p.damaged[:1]
		clear(p.missing)
		p.mu.Unlock()
		if why := p.lostAfter(time.Hour, p.pins[99]); why != "" {
			t.Errorf("a whole pin is taken back: %s", why)
		}
	})
}

// spoiling is a peer whose disk corrupts a block of its pin after every fetch.
type spoiling struct {
	*peer
	scrubber *Scrubber
	fetches  atomic.Int32
}

func (d *spoiling) MarkLost(key string, _ int64, _ error) (bool, error) {
	d.fetches.Add(1)
	d.scrubber.Fetched(1)
	wake(d.damage)
	return true, nil
}

// Such a pin is neither refetched forever nor given up forever.
func TestSearchOnFailingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &spoiling{peer: newPeer(1)}
		d.needs = map[string]cid.Cid{}
		d.scrubber = New(Config{Bytes: backgroundByteRate}, d, d, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- d.scrubber.Run(ctx) }()
		for round := range 2 {
			d.spoil(nthCid(9000), d.pins[0])
			time.Sleep(time.Hour)
			if n := d.fetches.Swap(0); n < maxHoleRepeats || n > 2*maxHoleRepeats { // a quick scrub finds the position, which restarts the count
				t.Errorf("round %d: it was fetched %d times in an hour", round, n)
			}
			d.mu.Lock()
			d.damaged = nil
			d.mu.Unlock()
			time.Sleep(holeExpiry)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
