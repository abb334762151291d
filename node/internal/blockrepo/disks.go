package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize/english"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// ConfigureDisks sets the directories that get the new packs of the repository in dir, which must not
// be open. See diskset.Configure for id.
func ConfigureDisks(fs vfs.FS, dir, id string, listed []string) error {
	if spec, ok := readSpec(dir); ok && len(listed) > 0 && (spec.Type != "pebbleds" || filepath.Dir(spec.Path) != ".") {
		return api.Errorf(api.CodeInvalid, "ipfs.disks needs a repository that keeps its blocks in a Pebble database in its own directory, "+
			"but %s has another layout, such as flatfs; remove the setting, or replace the peer with a new one", dir)
	}
	listed = slices.Clone(listed)
	for i, path := range listed {
		listed[i] = filepath.Clean(path)
		if own, err := filepath.Abs(dir); err == nil && isWithin(listed[i], own) {
			return api.Errorf(api.CodeInvalid, "ipfs.disks: %s is in the IPFS repository; to use that disk too, name a directory beside it", path)
		}
	}
	return diskset.Configure(fs, dir, id, listed)
}

func isWithin(path, dir string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

// hybridKey is the context key that makes GetSize return the hybridStore itself. Kubo wraps the
// datastore, so the context is the only way to reach it.
type hybridKey struct{}

// Disks applies the changes of a repository's disks to its blocks.
type Disks struct {
	*diskset.Set
	store   *hybridStore
	corrupt *CorruptBlocks

	loss        atomic.Pointer[loss]
	lossChanged chan struct{} // capacity 1
	reconciled  chan struct{} // capacity 1
	copiesFound chan struct{} // capacity 1
	corruptOnly corruptOnly
}

// Disks returns the disks of the store, or nil if its datastore has no packs.
func (s *Store) Disks() *Disks { return s.disks }

// findDisks returns the disks of a datastore that Kubo has wrapped, or nil.
func findDisks(wrapped ds.Datastore, corrupt *CorruptBlocks) *Disks {
	var found *hybridStore
	_, _ = wrapped.GetSize(context.WithValue(context.Background(), hybridKey{}, &found), RepoIDKey)
	if found == nil {
		return nil
	}
	d := &Disks{Set: found.disks, store: found, corrupt: corrupt, lossChanged: make(chan struct{}, 1),
		reconciled: make(chan struct{}, 1), copiesFound: make(chan struct{}, 1)}
	d.loss.Store(found.lossAtStart(corrupt))
	if corrupt != nil {
		corrupt.disks = d
	}
	return d
}

// Losses is diskset.Set.Losses, or 0 if d is nil.
func (d *Disks) Losses() uint64 {
	if d == nil {
		return 0
	}
	return d.Set.Losses()
}

// Absent is diskset.Set.Absent, or nil if d is nil.
func (d *Disks) Absent() []string {
	if d == nil {
		return nil
	}
	return d.Set.Absent()
}

// Unindexed returns the absent disks that may have blocks which IsLost does not know. d may be nil.
func (d *Disks) Unindexed() []string {
	if d == nil || d.store.packs.Load() == nil {
		return d.Absent()
	}
	return d.store.packs.Load().UnindexedDisks()
}

// IsLost reports whether a block was stored in a pack that is gone. Unlike CorruptBlocks, it also knows
// the blocks of a loss that was too large to record. d may be nil.
func (d *Disks) IsLost(block ds.Key) (bool, error) {
	if d == nil || d.store.packs.Load() == nil {
		return false, nil
	}
	return d.store.packs.Load().IsLost(block)
}

// FindOnlyCopies searches the packs for older copies of lost blocks, unless no block is recorded as
// damaged and no pack was lost. d may be nil.
func (d *Disks) FindOnlyCopies(ctx context.Context) error {
	if d == nil || d.store.packs.Load() == nil || d.corrupt.count.Load() == 0 && !d.lostAnyPack() {
		return nil
	}
	if err := d.store.packs.Load().FindOnlyCopies(ctx); err != nil {
		return fmt.Errorf("search for copies of lost blocks: %w", err)
	}
	return d.announceCopies(ctx, d.store.packs.Load().TakeFoundCopies())
}

// FindOnlyCopiesOnce is FindOnlyCopies once for each loss, and again when a disk returns. It does nothing until
// the pins of the loss are queued, so that their repair starts first. Call it whenever Reconciled receives.
func (d *Disks) FindOnlyCopiesOnce(ctx context.Context) error {
	packs, losses := d.store.packs.Load(), d.Losses()
	if packs == nil || d.Loss().Open() {
		return nil
	}
	if err := packs.FindOnlyCopiesOnce(ctx, losses); err != nil {
		return fmt.Errorf("search for copies of lost blocks: %w", err)
	}
	if !packs.TakeFoundCopies() {
		return nil
	}
	return d.announceCopies(ctx, true)
}

// announceCopies drops the records of the blocks that are present again, and then signals CopiesFound if found is set.
func (d *Disks) announceCopies(ctx context.Context, found bool) error {
	if found {
		defer signal(d.copiesFound)
	}
	return d.corrupt.clearReturned(ctx)
}

// Reconciled receives after each Reconcile.
func (d *Disks) Reconciled() <-chan struct{} { return d.reconciled }

// CopiesFound implements packloss.Source.
func (d *Disks) CopiesFound() <-chan struct{} { return d.copiesFound }

// lostAnyPack reports whether the index may have blocks in missing packs, recorded or not.
func (d *Disks) lostAnyPack() bool {
	return d.Loss().Open() || d.loss.Load().missing != nil || d.store.packs.Load().AnyForgotten()
}

// MoveRetiring moves the packs of the retiring disks to the others, and retires those that it empties.
// It calls CheckFiles first, and fails while that has packs to try again.
func (d *Disks) MoveRetiring(ctx context.Context) (failed error) {
	if err := d.CheckFiles(ctx); err != nil {
		return err
	}
	for _, v := range d.Retiring() {
		packs, err := d.store.ensurePacks()
		if err == nil {
			err = packs.Evacuate(ctx, v, d.corrupt)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err = d.Moved(v, err); err != nil {
			failed = errors.Join(failed, fmt.Errorf("retire %s: %w", v.Dir, err))
		}
	}
	if packs := d.store.packs.Load(); failed == nil && packs != nil {
		return packs.StatError()
	}
	return failed
}

// recordLost durably records those of blocks that are absent as lost, with one sync, and reports whether all fit.
// It leaves half of the list for corrupt blocks, because their pins are found through it.
func (d *CorruptBlocks) recordLost(ctx context.Context, blocks []ds.Key) (all bool, err error) {
	d.recordsMu.Lock()
	defer d.recordsMu.Unlock()
	all, before := true, d.count.Load()
	for _, block := range blocks {
		if has, _ := d.store.Has(ctx, block); has || d.Check(block) != nil {
			continue
		}
		if all = d.hasRoomForLost(); !all {
			break
		}
		d.insert(block, reasonLost)
		if err := d.store.Put(ctx, recordKey(block), []byte(reasonLost)); err != nil {
			return false, fmt.Errorf("record the blocks of missing packs: %w", err)
		}
		// A writer that stored the block again before it was recorded did not clear the record.
		if has, _ := d.store.Has(ctx, block); has && d.store.Delete(ctx, recordKey(block)) == nil {
			d.remove(block, false)
		}
	}
	if d.count.Load() == before {
		return all, nil
	}
	defer signal(d.changed)
	d.logger.Warn("blocks were lost with a disk or a pack file; those that pins need will be fetched again", "at_least", len(blocks))
	return all, d.store.Sync(ctx, corruptPrefix)
}

func (d *CorruptBlocks) hasRoomForLost() bool { return 2*int(d.count.Load()) < d.limit }

// clearReturned drops the records of lost blocks that are present again.
func (d *CorruptBlocks) clearReturned(ctx context.Context) error {
	var back []ds.Key
	for r, err := range d.all(ctx) {
		if err != nil {
			return err
		}
		if d.hasReturned(ctx, r) && d.isLost(r.block) {
			back = append(back, r.block)
		}
		if len(back) == d.limit {
			if err := d.clear(ctx, false, back...); err != nil {
				return err
			}
			back = nil
		}
	}
	return d.clear(ctx, false, back...)
}

// lostWithDisk reports whether a block is absent, rather than corrupt, on a peer with several disks.
// The caller holds mu.
func (d *CorruptBlocks) lostWithDisk(block ds.Key) bool {
	return d.absentDisks != nil && meansLost(d.reasons[block])
}

// summarizeLost returns the listed blocks that were not lost with a disk, how many such blocks there
// are including the unlisted ones, and one alert for the others.
func (d *CorruptBlocks) summarizeLost(listed []cid.Cid) (corrupt []cid.Cid, total int, _ []api.Condition) {
	if d.absentDisks == nil {
		return listed, int(d.count.Load()), nil
	}
	d.mu.Lock()
	for _, c := range listed {
		if why, recorded := d.reasons[Key(c)]; recorded && !meansLost(why) {
			corrupt = append(corrupt, c)
		}
	}
	lost, total := d.lost, int(d.count.Load())-d.lost
	d.mu.Unlock()
	if lost == 0 {
		return corrupt, total, nil
	}
	where, remedy := "lost with a disk or a pack file", "Once the pins are repaired, run 'cluster-ctl ipfs gc' to clear the rest."
	if absent := d.absentDisks(); len(absent) > 0 {
		where, remedy = "on a disk that is out of use ("+strings.Join(absent, ", ")+")", "See the alert disk, and 'cluster-ctl disks ls'."
	}
	return corrupt, total, alerts.Raise(api.Condition{Name: api.AlertPinsLost, Subject: "disk", Count: uint64(lost), Remedy: remedy,
		Detail: fmt.Sprintf("at least %s %s; those that pins need are fetched if another peer has them", english.Plural(lost, "block was", "blocks were"), where)})
}
