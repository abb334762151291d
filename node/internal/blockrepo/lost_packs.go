package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// loss is what Reconcile last knew about missing packs. The packs stay in the catalog until their pins are
// found, so the next start, also of an earlier release, finds the same loss.
type loss struct {
	losses    uint64        // diskset.Set.Losses at that time
	serial    uint64        // counts the values of this type
	missing   *pack.Missing // nil if no block is lost, or if pending
	pending   bool          // packs were missing at start, and Reconcile has yet to run
	recorded  bool          // every lost block was put in CorruptBlocks
	inherited bool          // blocks were recorded as lost at start; earlier releases forget the packs before the pins are found
	searched  atomic.Bool
}

// checkForeignPacks compares the files with the catalog before the store is used, if the database and the
// pack directory are not known to belong together. An older database loses its ID, so that all pins are checked.
func (s *hybridStore) checkForeignPacks(ctx context.Context) error {
	if s.packs.Load().Lag() != pack.Current {
		if err := s.db.DB.Delete(packedIDKey.Bytes(), pebble.Sync); err != nil {
			return fmt.Errorf("delete the ID of an older block database: %w", err)
		}
	}
	if _, err := s.repoID(); !errors.Is(err, ds.ErrNotFound) {
		return nil // the node reads the ID next, and reports an error
	}
	return s.packs.Load().CheckFiles(ctx)
}

// lossAtStart returns the value of Disks.loss before the first Reconcile.
func (s *hybridStore) lossAtStart(corrupt *CorruptBlocks) *loss {
	packs := s.packs.Load()
	if packs == nil {
		return &loss{serial: 1}
	}
	missing, err := packs.FindMissing()
	inherited := corrupt != nil && corrupt.anyFromMissingPack()
	return &loss{serial: 1, losses: missing.Losses, pending: err != nil || missing.Len() > 0 || inherited, inherited: inherited}
}

// anyFromMissingPack reports whether a record may have reasonLost.
func (d *CorruptBlocks) anyFromMissingPack() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	others := 0
	for _, why := range d.reasons {
		if why == reasonLostNeeded {
			others++
		}
	}
	return d.lost > others
}

// CheckFiles is pack.Store.CheckFiles. d may be nil.
func (d *Disks) CheckFiles(ctx context.Context) error {
	if d == nil || d.store.packs.Load() == nil {
		return nil
	}
	return d.store.packs.Load().CheckFiles(ctx)
}

// Loss implements packloss.Source. The state is open from the moment at which a disk is fenced. d may be nil.
func (d *Disks) Loss() packloss.State {
	if d == nil {
		return packloss.State{}
	}
	return d.loss.Load().state(d.Losses())
}

func (l *loss) state(losses uint64) packloss.State {
	switch {
	case l.pending || losses != l.losses:
		return packloss.State{Epoch: l.serial + losses}
	case l.missing != nil && !l.searched.Load():
		return packloss.State{Epoch: l.serial + losses, ID: l.missing.ID}
	}
	return packloss.State{}
}

// Unchecked implements packloss.Source.
func (d *Disks) Unchecked() (epoch uint64) {
	if packs := d.store.packs.Load(); packs == nil || !packs.AnyPresumed() {
		return 0
	}
	return d.loss.Load().serial + d.Losses()
}

// FileLacks is pack.Store.FileLacks.
func (d *Disks) FileLacks(c cid.Cid) (bool, error) {
	if d.Unchecked() == 0 {
		return false, nil
	}
	return d.store.packs.Load().FileLacks(Key(c))
}

// LossChanged implements packloss.Source.
func (d *Disks) LossChanged() <-chan struct{} { return d.lossChanged }

// Repaired implements packloss.Source.
func (d *Disks) Repaired() bool { return d.loss.Load().recorded && d.corrupt.count.Load() == 0 }

// Searched implements packloss.Source. The next Reconcile forgets the packs.
func (d *Disks) Searched(state packloss.State) {
	if l := d.loss.Load(); state.ID != "" && l.state(d.Losses()) == state {
		l.searched.Store(true)
		d.NoteReturnedBlocks()
	}
}

// InMissingPack is pack.Store.InMissingPack, but false after an error or if the database has the block. d may be nil.
func (d *Disks) InMissingPack(block ds.Key) bool {
	if d == nil || d.store.packs.Load() == nil || !d.store.reads.enter() {
		return false
	}
	defer d.store.reads.leave()
	if lost, _ := d.store.packs.Load().InMissingPack(block); !lost {
		return false
	}
	has, err := d.store.Has(context.Background(), block)
	return !has && err == nil
}

// corruptOnly caches the result of Disks.Corrupt, which a search calls for each pin.
type corruptOnly struct {
	mu          sync.Mutex
	all, result []cid.Cid // all is the result of CorruptBlocks.List, which is replaced when it changes
	hides       bool      // a corrupt block was left out, and counts again if its pack returns
}

// Corrupt implements packloss.Source. It also leaves out the blocks whose reads failed before their disk
// was fenced.
func (d *Disks) Corrupt() []cid.Cid {
	all, cache := d.corrupt.List(), &d.corruptOnly
	if len(all) == 0 {
		return nil
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if len(all) != len(cache.all) || &all[0] != &cache.all[0] {
		cache.all, cache.result = all, slices.DeleteFunc(slices.Clone(all), func(c cid.Cid) bool {
			if why, recorded, _ := d.corrupt.lookupListed(Key(c)); !recorded || why == reasonLost {
				return true
			}
			hidden := d.InMissingPack(Key(c))
			cache.hides = cache.hides || hidden
			return hidden
		})
	}
	return cache.result
}

// reset empties the cache, and reports whether the next result may have more blocks.
func (c *corruptOnly) reset() (mayGrow bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	mayGrow, c.all, c.hides = c.hides, nil, false
	return mayGrow
}

// Reconcile updates Loss and the records of lost blocks. It first waits for stalled disks. Call it at start
// and whenever Changed receives, from one goroutine.
func (d *Disks) Reconcile(ctx context.Context) error {
	packs, last := d.store.packs.Load(), d.loss.Load()
	if packs == nil {
		return nil
	}
	defer signal(d.reconciled)
	searched := last.searched.Load()
	if searched {
		if err := last.missing.Forget(); err != nil {
			return err
		}
	}
	missing, err := d.findMissing(ctx, packs)
	if d.corruptOnly.reset() {
		signal(d.corrupt.changed)
	}
	if err == nil {
		err = d.corrupt.clearReturned(ctx)
	}
	if err != nil || !searched && last.missing != nil && last.losses == missing.Losses && last.missing.ID == missing.ID {
		return err
	}
	lost, unknown := missing.Blocks(ctx, d.corrupt.limit+1)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	all, err := d.corrupt.recordLost(ctx, slices.Concat(lost, packs.TakeDropped()))
	next := &loss{losses: missing.Losses, serial: last.serial + 1, inherited: last.inherited && !searched}
	if len(lost) > 0 || next.inherited || unknown != nil { // the search needs neither the list nor the records
		next.missing, next.recorded = missing, all && len(lost) <= d.corrupt.limit && unknown == nil && err == nil
	} else {
		err = errors.Join(err, missing.Forget())
	}
	d.loss.Store(next)
	signal(d.lossChanged)
	return errors.Join(err, unknown)
}

// findMissing returns the packs that are missing at a moment when no stalled disk is expected to return.
func (d *Disks) findMissing(ctx context.Context, packs *pack.Store) (*pack.Missing, error) {
	for {
		if err := d.AwaitStalled(ctx); err != nil {
			return nil, err
		}
		if missing, err := packs.FindMissing(); err != nil || !d.Stalled() {
			return missing, err
		}
	}
}
