package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// VerifyOptions configure a verification.
type VerifyOptions struct {
	// Quick trusts the indexes and the sizes of the packs, and reads no content.
	Quick bool
	// Repair replaces each damaged pack by one with its intact blocks, so that the next backup copies the others again.
	Repair bool
	// Decrypt, if set, is called with the secrets of each snapshot.
	Decrypt  func(io.Reader) error
	Progress func(Progress) // may be nil; it is not called concurrently
}

// Report is the result of a verification.
type Report struct {
	Snapshots int    `json:"snapshots"`
	Packs     int    `json:"packs"`
	Bytes     uint64 `json:"bytes"` // of the packs
	// Faults are the damaged files, apart from those of snapshots.
	Faults  []Fault           `json:"faults"`
	Damaged []DamagedSnapshot `json:"damaged_snapshots"`
}

// Sound reports whether nothing is, or remains, damaged.
func (r Report) Sound() bool {
	return len(r.Damaged) == 0 && !slices.ContainsFunc(r.Faults, func(f Fault) bool { return !f.Repaired })
}

// Fault describes a damaged file.
type Fault struct {
	File     string `json:"file"`
	Problem  string `json:"problem"` // a phrase that follows the name
	Repaired bool   `json:"repaired"`
}

// MaxListedPins limits DamagedSnapshot.Pins.
const MaxListedPins = 1000

// DamagedSnapshot is a snapshot that cannot be restored as it was made.
type DamagedSnapshot struct {
	ID       string   `json:"id"`
	Problems []string `json:"problems,omitempty"` // with its own files
	Lost     uint64   `json:"lost"`               // pins that were complete and no longer are
	Pins     []Pin    `json:"pins,omitempty"`     // the first of them
}

// Verify checks every pack, and that every snapshot has the blocks of its complete pins. It uses nothing that
// an earlier operation has cached.
func (a *Archive) Verify(ctx context.Context, options VerifyOptions) (report Report, err error) {
	mode := checking
	if options.Repair {
		mode = removing
	}
	s, err := a.begin(ctx, mode)
	if err != nil {
		return report, err
	}
	defer s.end()
	// Writers store packs, indexes and snapshots in this order, so listing in the opposite one misses nothing.
	snapshots, corrupt, err := a.readSnapshots(ctx, true)
	if err != nil {
		return report, err
	}
	v := &verifier{session: s, options: options, faults: map[packID]string{}}
	if err := v.checkPacks(ctx); err != nil {
		return report, err
	}
	report = Report{Snapshots: len(snapshots) + len(corrupt), Packs: len(v.sizes), Bytes: v.progress.TotalBytes, Damaged: []DamagedSnapshot{}}
	for _, id := range corrupt {
		report.Damaged = append(report.Damaged, DamagedSnapshot{ID: id, Problems: []string{snapshotName(id) + " is corrupt"}})
	}
	c := s.newChecker(options.Decrypt)
	for _, snapshot := range snapshots {
		damage, err := c.check(ctx, snapshot)
		if err != nil {
			return report, err
		}
		if damage.any() {
			report.Damaged = append(report.Damaged, damage)
		}
	}
	if len(report.Damaged) == 0 {
		v.ignoreReplaced(&c.used)
	}
	report.Faults, err = v.finish(ctx)
	return report, err
}

// verifier builds a catalog of the intact blocks.
type verifier struct {
	*session
	options VerifyOptions
	sizes   map[packID]int64
	indexes map[packID]int64
	lost    []packID // they have an index but no pack

	mu         sync.Mutex
	faults     map[packID]string
	unreadable []packID
	progress   Progress
}

func (v *verifier) checkPacks(ctx context.Context) (err error) {
	if v.indexes, err = v.listByPack(ctx, indexDir); err != nil {
		return err
	}
	if v.sizes, err = v.listPacks(ctx); err != nil {
		return err
	}
	v.lost = slices.DeleteFunc(slices.Collect(maps.Keys(v.indexes)), func(id packID) bool { _, exists := v.sizes[id]; return exists })
	if v.catalog, err = openCatalog(filepath.Join(v.slot.tempDir(), "catalog"), nil); err != nil {
		return err
	}
	for _, size := range v.sizes {
		v.progress.TotalBytes += uint64(size)
	}
	checking, checkingCtx := errgroup.WithContext(ctx)
	checking.SetLimit(packReaders)
	for id, size := range v.sizes {
		if v.indexes[id] > 0 {
			checking.Go(func() error { return v.checkPack(checkingCtx, id, size) })
		}
	}
	if err := checking.Wait(); err != nil {
		return err
	}
	for _, id := range retiredPacks(v.sizes, v.indexes) {
		if err := v.checkPack(ctx, id, v.sizes[id]); err != nil {
			return err
		}
	}
	return nil
}

// ignoreReplaced drops the faults of the unreadable packs that are retired and that no snapshot needs.
func (v *verifier) ignoreReplaced(used *usage) {
	for _, id := range v.unreadable {
		if v.indexes[id] == 0 && used.packs[id] == nil {
			delete(v.faults, id)
			v.Archive.options.Warn(fmt.Sprintf("%s is unreadable in part, but no snapshot needs it; the next prune deletes it", id.packName()))
		}
	}
}

func (v *verifier) checkPack(ctx context.Context, id packID, size int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	found, err := v.readContents(ctx, id, size)
	if err == nil && found.indexed && !v.options.Quick {
		err = v.dropCorrupt(ctx, id, &found)
	}
	if err != nil && (ctx.Err() != nil || !concernsOneFile(err)) {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if err != nil || found.partial {
		v.unreadable = append(v.unreadable, id)
		v.faults[id] = fmt.Sprintf("is unreadable in part: %v; a repair copies the rest, and a prune deletes the file once no snapshot needs it", cmp.Or(err, errCorrupt))
	} else if len(found.faults) > 0 {
		v.faults[id] = found.faults[0]
	}
	if v.progress.Bytes += uint64(size); v.options.Progress != nil {
		v.options.Progress(v.progress)
	}
	if v.indexes[id] == 0 {
		return v.catalog.addRetired(id, size, found.entries)
	}
	return v.catalog.addPack(id, size, found.entries, found.indexed)
}

// dropCorrupt reads a pack, and keeps only the entries that describe an intact block.
func (v *verifier) dropCorrupt(ctx context.Context, id packID, found *contents) error {
	var good []entry
	intact, err := v.readBlocks(ctx, id, found.entries, maxBadReads, func(i int, data []byte) error {
		e := found.entries[i]
		if actual := describe(e.cid, data); e.opaque || bytes.Equal(e.links, actual.links) {
			good = append(good, e)
		}
		return nil
	})
	if bad := len(found.entries) - len(good); bad > 0 {
		found.faults = append(found.faults, fmt.Sprintf("is corrupt in %d of its %d blocks", bad, len(found.entries)))
	} else if !intact {
		found.faults = append(found.faults, "is corrupt outside its blocks")
	}
	found.entries = good
	return err
}

// finish lists the damaged files, and repairs them if that was requested.
func (v *verifier) finish(ctx context.Context) (faults []Fault, err error) {
	faults, repair := []Fault{}, v.options.Repair
	if v.markerProblem != "" {
		faults = append(faults, Fault{markerName, v.markerProblem, repair})
	}
	for _, id := range v.lost {
		faults = append(faults, Fault{id.packName(), "is missing", repair})
	}
	for id, problem := range v.faults {
		faults = append(faults, Fault{id.packName(), problem, repair && !slices.Contains(v.unreadable, id)})
	}
	slices.SortFunc(faults, func(x, y Fault) int { return cmp.Compare(x.File, y.File) })
	if !repair {
		return faults, nil
	}
	err = v.rewrite(ctx, v.sizes, slices.Collect(maps.Keys(v.faults)), false, func(location) (bool, error) { return true, nil }, func(packID) {})
	for _, id := range v.lost {
		err = errors.Join(err, v.remove(ctx, id.indexName()))
	}
	if err == nil && v.markerProblem != "" {
		err = v.writeMarker(ctx)
	}
	return faults, err
}
