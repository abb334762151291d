package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// session is one operation on an archive, with its lock and its part of the cache.
type session struct {
	*Archive
	slot    *slot
	lock    *lock
	catalog *catalog // nil until it is loaded
	skipped []packID // the packs that could not be read for it

	// snapshots has the sorted IDs of the snapshots when a removal began, and lastWritten the target's time of the newest.
	snapshots   []string
	lastWritten time.Time
	// survivors are the packs with the other copies of needed blocks that a removal deletes.
	survivors map[packID]bool
	// reused names the snapshots whose files a backup uses again.
	reused []string

	stopLock func()
}

// begin locks the archive. The caller must call end.
func (a *Archive) begin(ctx context.Context, mode access) (*session, error) {
	slot, err := takeSlot(a.options.Cache, a.id)
	if err != nil {
		return nil, err
	}
	s := &session{Archive: a, slot: slot, lock: newLock(a.target, mode), survivors: map[packID]bool{}}
	s.lock.warn = a.options.Warn
	keeping, cancel := context.WithCancel(ctx)
	var keeper sync.WaitGroup
	s.stopLock = func() { cancel(); keeper.Wait(); s.lock.release(ctx) }
	ended, err := slot.swapOwner(s.lock.name(0))
	if err == nil {
		err = s.lock.acquire(ctx, ended)
	}
	if err == nil && (mode == removing || mode == checking) {
		s.snapshots, s.lastWritten, err = a.listSnapshots(ctx)
	}
	if err != nil {
		s.end()
		return nil, err
	}
	keeper.Go(func() { s.lock.keep(keeping) })
	return s, nil
}

func (s *session) end() {
	s.stopLock()
	if s.catalog != nil {
		s.catalog.close()
	}
	s.slot.release()
}

// listPacks returns the size of each pack in the target.
func (a *Archive) listPacks(ctx context.Context) (map[packID]int64, error) {
	return a.listByPack(ctx, packsDir)
}

// listByPack returns the sizes of the files in packsDir or indexDir.
func (a *Archive) listByPack(ctx context.Context, dir string) (map[packID]int64, error) {
	sizes := map[packID]int64{}
	for object, err := range a.target.List(ctx, dir) {
		if err != nil {
			return nil, err
		}
		if id, ok := parsePackID(object.Name); ok {
			sizes[id] = object.Size
		}
	}
	return sizes, nil
}

const (
	// packReaders is how many packs or indexes are read at once.
	packReaders = 4
	// maxUnreadable is the number of unreadable packs beyond which the target itself is taken to have failed.
	maxUnreadable = 16
)

// errStaleCatalog means that a pack is damaged, so the catalog may list blocks that the target has lost.
var errStaleCatalog = errors.New("the cache is out of date")

// load brings the cached catalog up to date with the target. An unreadable pack counts as absent, and for a
// backup so does a retired one.
func (s *session) load(ctx context.Context) error {
	sizes, err := s.listPacks(ctx)
	if err != nil {
		return err
	}
	indexes, err := s.listByPack(ctx, indexDir)
	if err != nil {
		return err
	}
	retired := retiredPacks(sizes, indexes)
	current := maps.Clone(sizes)
	for _, id := range retired {
		delete(current, id)
	}
	if err := s.loadCurrent(ctx, current); err != nil || s.lock.mode == adding {
		return err
	}
	for _, id := range retired {
		if err := s.loadRetired(ctx, id, sizes[id]); err != nil {
			return err
		}
	}
	return nil
}

// retiredPacks returns the packs without an index. They are sorted, so that all prunes prefer the same copy of a block.
func retiredPacks(sizes, indexes map[packID]int64) []packID {
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(sizes)), func(id packID) bool { return indexes[id] > 0 })
	slices.SortFunc(ids, func(x, y packID) int { return slices.Compare(x[:], y[:]) })
	return ids
}

func (s *session) loadRetired(ctx context.Context, id packID, size int64) error {
	found, err := s.readContents(ctx, id, size)
	if err != nil && !concernsOneFile(err) {
		return s.skip(ctx, id, err)
	} else if err != nil || len(found.faults) > 0 {
		s.options.Warn(fmt.Sprintf("%s is damaged and has no index, so only its readable blocks count", id.packName()))
	}
	return s.catalog.addRetired(id, size, found.entries)
}

// skip records a pack that cannot be read.
func (s *session) skip(ctx context.Context, id packID, cause error) error {
	if s.skipped = append(s.skipped, id); len(s.skipped) > maxUnreadable || ctx.Err() != nil {
		return errors.Join(cause, ctx.Err())
	}
	s.options.Warn(fmt.Sprintf("the blocks of %s count as missing: %v", id.packName(), cause))
	return nil
}

// loadCurrent opens a catalog of exactly the given packs.
func (s *session) loadCurrent(ctx context.Context, sizes map[packID]int64) (err error) {
	dir := filepath.Join(s.slot.dir, "catalog")
	if s.catalog, err = openCatalog(dir, sizes); err != nil {
		return err
	}
	if err := s.loadPacks(ctx, sizes); !errors.Is(err, errStaleCatalog) {
		return err
	}
	s.catalog.close()
	s.skipped = nil
	if s.catalog, err = newCatalog(dir); err != nil {
		return err
	}
	return s.loadPacks(ctx, sizes)
}

// loadPacks reads the packs that the catalog lacks, and those whose index was unusable.
func (s *session) loadPacks(ctx context.Context, sizes map[packID]int64) error {
	var mu sync.Mutex
	loading, ctx := errgroup.WithContext(ctx)
	loading.SetLimit(packReaders)
	for id, size := range sizes {
		info, cached := s.catalog.info(id)
		if info.indexed || ctx.Err() != nil {
			continue
		}
		loading.Go(func() error {
			found, err := s.readContents(ctx, id, size)
			if !s.catalog.fresh && ctx.Err() == nil && (len(found.faults) > 0 || cached && err != nil) {
				return errStaleCatalog
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				return s.skip(ctx, id, err)
			}
			for _, fault := range found.faults {
				s.options.Warn(fmt.Sprintf("%s %s; run 'cluster-ctl backup verify --repair'", id.packName(), fault))
			}
			return s.catalog.addPack(id, size, found.entries, found.indexed)
		})
	}
	interrupted := ctx.Err()
	if err := loading.Wait(); err != nil {
		return err
	}
	return interrupted
}

// remove deletes a file, unless the lock has lapsed.
func (s *session) remove(ctx context.Context, name string) error {
	if err := s.lock.ensure(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, (lockStale-lockValid)/2) // no retry may outlast the lock
	defer cancel()
	return s.target.Delete(ctx, name)
}
