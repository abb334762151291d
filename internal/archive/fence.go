package archive

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
)

// A lock cannot stop a deletion that a suspended process is about to make. So a pack is retired before it is
// deleted, by the deletion of its index, and a file by that of the snapshots that name it. No backup relies on
// what is retired, and no name is used again. A backup writes its snapshot and then calls checkPresent; a prune
// retires and then calls checkNoNewSnapshot. At least one of the two sees the other.

// checkPresent fails unless the target still has all the named files.
func (s *session) checkPresent(ctx context.Context, dir string, names []string) error {
	if len(names) == 0 {
		return nil
	} else if len(names) == 1 {
		dir = path.Dir(names[0]) + "/"
	}
	missing := map[string]bool{}
	for _, name := range names {
		missing[name] = true
	}
	for object, err := range s.target.List(ctx, dir) {
		if err != nil {
			return err
		}
		delete(missing, object.Name)
	}
	for name := range missing {
		return s.errDeleted(name)
	}
	return nil
}

func (s *session) errDeleted(name string) error {
	return fmt.Errorf("%s in %s was deleted or changed meanwhile; check for a suspended prune, a lifecycle rule or another program "+
		"that deletes files, and run the command again", name, s.target)
}

func indexNames(ids []packID) []string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = id.indexName()
	}
	return names
}

// checkNoNewSnapshot fails if the target has a snapshot that the session did not take into account.
func (s *session) checkNoNewSnapshot(ctx context.Context) error {
	if err := s.lock.ensure(ctx); err != nil {
		return err
	}
	ids, _, err := s.listSnapshots(ctx)
	for _, id := range ids {
		if _, known := slices.BinarySearch(s.snapshots, id); !known {
			return fmt.Errorf("%w: snapshot %s was added to %s meanwhile; run the command again", ErrLocked, id, s.target)
		}
	}
	return err
}

// retireBatch limits the packs that a killed prune leaves without an index. The next one reads those entirely.
const retireBatch = 32

// removePacks deletes packs whose needed blocks are in the survivors.
func (s *session) removePacks(ctx context.Context, ids []packID) error {
	for _, id := range ids {
		delete(s.survivors, id)
	}
	for batch := range slices.Chunk(ids, retireBatch) {
		for _, id := range batch {
			if err := s.remove(ctx, id.indexName()); err != nil {
				return err
			}
		}
		if err := s.checkNoNewSnapshot(ctx); err != nil {
			return err
		}
		if err := s.checkPresent(ctx, indexDir, indexNames(slices.Collect(maps.Keys(s.survivors)))); err != nil {
			return err
		}
		for _, id := range batch {
			if err := s.remove(ctx, id.packName()); err != nil {
				return err
			}
		}
	}
	return nil
}
