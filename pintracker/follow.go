package pintracker

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// follower finds out which CIDs the ledger must look at: those that changed, and
// where the feed of changes does not tell, those that differ.
type follower struct {
	ledger *ledger
	source Source
	logger *slog.Logger
	wake   signal // to compare all

	// toCompare counts the reasons to compare all without which some changes stay unseen, and
	// compared is how many of them were there when the last comparison that is over began.
	toCompare, compared atomic.Uint64
}

// looked is Tracker.Looked.
func (f *follower) looked() uint64 {
	index := f.ledger.store.Index() // first: a reason is counted before the index moves
	if reasons := f.toCompare.Load(); reasons == 0 || f.compared.Load() != reasons {
		return 0
	}
	return index
}

// compareAll has all compared soon.
func (f *follower) compareAll() {
	f.toCompare.Add(1)
	f.wake.wake()
}

// catchUp waits until the pinset is as far as it was when this tracker last
// looked, and returns the index to follow from. After a crash of the machine a
// pinset may come up behind, and then replays the log: what was pinned lately
// is not in it for a moment. All peers unpinning that at once would lose it.
func (f *follower) catchUp(ctx context.Context) uint64 {
	index := f.ledger.store.Index()
	f.reached(ctx, index)
	return index
}

func (f *follower) reached(ctx context.Context, index uint64) {
	for told := false; ; told = true {
		changed := f.source.Changed()
		applied := f.source.Applied()
		if applied >= index {
			return
		}
		if !told {
			f.logger.Warn("pin tracker waits for the pinset to catch up with what it has seen", "applied", applied, "seen", index)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// gather is the least time between two looks at what changed. Each look has a price
// of its own, whatever it looks at; a first change after a rest does not wait.
const gather = 10 * time.Millisecond

// follow looks at every CID that changed since an index.
func (f *follower) follow(ctx context.Context, since uint64) error {
	for ctx.Err() == nil {
		began := time.Now()
		changed := f.source.Changed()
		applied := f.source.Applied()
		if applied < since {
			f.reached(ctx, since)
			continue
		}
		changes, ok := f.source.Changes(since)
		since = applied // whatever Changes did not tell up to here, the diff will
		if !ok {
			f.compareAll()
		}
		some := f.collect(min(len(changes), chunk))
		for _, c := range changes {
			since = max(since, c.Index)
			some.index = since
			if err := some.add(c.Cid.Cid); err != nil {
				return err
			}
		}
		some.index = since
		if err := some.look(); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
		if early := gather - time.Since(began); early > 0 {
			backoff.Sleep(ctx, early)
		}
	}
	return nil
}

// collected are CIDs for the ledger to look at, up to chunk of them at a time.
type collected struct {
	ledger *ledger
	cids   []cid.Cid
	index  uint64 // of the pinset up to which these are all; 0: they are not
}

func (f *follower) collect(most int) *collected {
	return &collected{ledger: f.ledger, cids: make([]cid.Cid, 0, most)}
}

func (c *collected) add(one cid.Cid) error {
	if c.cids = append(c.cids, one); len(c.cids) < chunk {
		return nil
	}
	return c.look()
}

func (c *collected) addKey(key string) error {
	one, err := castKey(key)
	if err != nil {
		return err
	}
	return c.add(one)
}

func (c *collected) look() error {
	err := c.ledger.look(c.cids, c.index)
	c.cids = c.cids[:0]
	return err
}

// diffs compares the whole pinset with all records whenever it is woken.
func (f *follower) diffs(ctx context.Context) error {
	for {
		select {
		case <-f.wake:
		case <-ctx.Done():
			return nil
		}
		reasons := f.toCompare.Load()
		if err := f.diff(ctx); err != nil {
			return err
		}
		if ctx.Err() == nil {
			f.compared.Store(reasons)
		}
	}
}

// diff merges two ordered lists, and looks closer at what differs. The rest of
// the tracker works on meanwhile: looking at a CID needs to know nothing of what
// else happens.
func (f *follower) diff(ctx context.Context) error {
	records, differ := f.ledger.readAll(), f.collect(chunk)
	for pin, err := range f.source.Pins(api.PinFilter{Peer: f.ledger.self}) {
		if err != nil {
			return fmt.Errorf("read pinset: %w", err)
		}
		key := pin.Cid.KeyString()
		if err := records.before(ctx, key, differ.addKey); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		rec, known, err := records.take(key)
		if err != nil {
			return err
		}
		if known && f.ledger.same(rec, pin) {
			continue
		}
		if err := differ.add(pin.Cid.Cid); err != nil {
			return err
		}
	}
	if err := records.before(ctx, "", differ.addKey); err != nil {
		return err
	}
	return differ.look()
}
