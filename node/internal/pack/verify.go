package pack

import (
	"cmp"
	"context"
	"errors"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/verifcid"
	ds "github.com/ipfs/go-datastore"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// verifyAhead is the read-ahead that keeps an idle disk busy while blocks are hashed.
const verifyAhead = 3 * sequentialBytes

// VerifyPacks implements packscrub.Packs.Verify, and passes each corrupt live block to corrupt. It also
// adds the kind to the index entries that lack it.
func (s *Store) VerifyPacks(ctx context.Context, pass packscrub.Pass, corrupt func(ds.Key)) error {
	plan, err := s.planVerification(pass.Round)
	if err != nil {
		return err
	}
	pass.Begin(plan.done, plan.total)
	var readers errgroup.Group // without a context, so that a failing disk does not stop the others
	for on, files := range plan.unread {
		v := verifier{store: s, on: on, round: pass.Round, pace: pass.NewPace(), corrupt: corrupt}
		readers.Go(func() error { return v.run(ctx, files) })
	}
	return errors.Join(readers.Wait(), s.verifySuspects(ctx, pass, corrupt))
}

// verifier reads the packs of one disk.
type verifier struct {
	store   *Store
	on      *diskset.Volume
	round   packscrub.Round
	pace    packscrub.Pace
	corrupt func(ds.Key)

	idle   bool       // the last result of pace
	intact []verified // of the current pack
}

// verified is a section whose data matches its key.
type verified struct {
	key ds.Key
	at  location
}

func (v *verifier) run(ctx context.Context, files []plannedFile) (failed error) {
	for _, f := range files {
		if err := cmp.Or(context.Cause(ctx), v.on.Err()); err != nil {
			return err
		}
		failed = cmp.Or(failed, v.verify(ctx, f))
	}
	return failed
}

// verify reads a pack and stores the result. Any damage leaves the entire pack unverified, because a
// section with a damaged CID looks like that of a deleted block.
func (v *verifier) verify(ctx context.Context, f plannedFile) error {
	clean, err := v.read(ctx, f)
	if err != nil && !isPackDamage(err) {
		return err
	}
	// A file that was overwritten with another pack is clean too, but the index refers to none of its sections.
	indexed, indexErr := v.store.completeKinds(ctx, v.intact)
	if errors.Is(indexErr, os.ErrNotExist) {
		return v.on.Err() // nil if compaction has removed the pack
	} else if indexErr != nil {
		return indexErr
	}
	result := verification{round: v.round}
	if err == nil && clean && indexed {
		result.length = f.size
	}
	return v.store.putVerification(f.number, result)
}

// isPackDamage reports whether reading the pack again would fail in the same way.
func isPackDamage(err error) bool {
	if errors.Is(err, diskset.ErrFenced) {
		return false
	}
	_, fromSystem := errors.AsType[syscall.Errno](err)
	return errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.EIO) || errors.Is(err, errSections) && !fromSystem
}

// read hashes the sections of a pack, collects the intact ones and reports whether all were.
func (v *verifier) read(ctx context.Context, f plannedFile) (clean bool, _ error) {
	v.intact, clean = v.intact[:0], true
	file, on, err := v.store.openPack(f.number)
	if err != nil {
		return false, err
	}
	defer func() {
		_ = on.Do(func() error { dropPageCache(file); return nil })
		_ = file.Close() // nothing was written
	}()
	paced, ahead := int64(0), v.readAhead(file, 0, min(verifyAhead, f.size))
	err = v.store.readSections(f.number, f.size, func(b section) (err error) {
		if matchesKey(b) {
			v.intact = append(v.intact, verified{b.key, b.at})
		} else {
			clean = false
			if now, err := v.store.findIndexed(b.key); err == nil && now.samePlace(b.at) { // after an error, verifySuspects finds it
				v.corrupt(b.key)
			}
		}
		if end := b.at.end(); end-paced >= sequentialBytes || end == f.size {
			v.idle, err = v.pace(ctx, uint64(end-paced))
			paced, ahead = end, v.readAhead(file, max(ahead, end), min(end+verifyAhead, f.size))
		}
		return err
	})
	return clean, err
}

// readAhead starts to read a range if the disk is idle, and returns the offset that it reached.
func (v *verifier) readAhead(file vfs.File, from, to int64) int64 {
	for v.idle && from < to && file.Prefetch(from, prefetchChunk) == nil {
		from += prefetchChunk
	}
	return from
}

// matchesKey is stricter than Verify, because the key comes from the pack too: damage may have changed
// its hash function to an unknown one, or shortened its digest.
func matchesKey(b section) bool {
	c, ok := CidOf(b.key)
	if !ok || verifcid.ValidateCid(verifcid.DefaultAllowlist, c) != nil {
		return false
	}
	sum, err := c.Prefix().Sum(b.data)
	return err == nil && sum.Equals(c)
}
