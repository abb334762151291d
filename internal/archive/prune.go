package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// DefaultMaxUnused is the percentage of unneeded bytes that a prune leaves, to avoid rewriting many packs.
const DefaultMaxUnused = 4

// PruneOptions configure a prune.
type PruneOptions struct {
	Keep    api.BackupRetention
	Cluster string   // if set, Keep applies only to the snapshots of this cluster
	Forget  []string // further snapshots to remove, each by a unique part of its ID
	// MaxUnused replaces DefaultMaxUnused if it is not nil.
	MaxUnused *uint
	DryRun    bool
	Progress  func(Progress) // may be nil
	// Unattended makes the prune fail rather than remove the last snapshot from before a sharp shrink.
	Unattended bool
}

// PruneResult says what a prune did, or would do.
type PruneResult struct {
	Removed        []string `json:"removed"` // IDs of snapshots
	Kept           int      `json:"kept"`
	DeletedPacks   int      `json:"deleted_packs"`
	RewrittenPacks int      `json:"rewritten_packs"`
	FreedBytes     uint64   `json:"freed_bytes"`  // in packs
	UnusedBytes    uint64   `json:"unused_bytes"` // left in packs

	// HiddenBytes replaces FreedBytes in a bucket that keeps deleted packs as old versions.
	HiddenBytes uint64 `json:"hidden_bytes,omitempty"`
}

// Prune removes snapshots, and then what no other snapshot needs. It changes nothing if a snapshot that it
// would keep is damaged, because it cannot know all that such a snapshot needs.
func (a *Archive) Prune(ctx context.Context, options PruneOptions) (result PruneResult, err error) {
	if err := a.checkWritable(); err != nil {
		return result, err
	}
	mode := removing
	if options.DryRun {
		mode = checking
	}
	s, err := a.begin(ctx, mode)
	if err != nil {
		return result, err
	}
	defer a.noteVersions(&result) // after end, whose deletion of the lock reveals versions to a dry run too
	defer s.end()
	kept, removed, err := s.selectSnapshots(ctx, options)
	if err == nil {
		err = s.load(ctx)
	}
	if err != nil {
		return result, err
	}
	if len(s.skipped) > 0 { // it may have links to blocks in other packs
		return result, errDamagedPack(s.skipped[0])
	}
	used, damaged, err := s.checkSnapshots(ctx, kept)
	if err != nil {
		return result, err
	} else if len(damaged) > 0 {
		return result, errDamagedSnapshot(damaged[0].ID)
	}
	plan := s.planPrune(used, *cmp.Or(options.MaxUnused, new(uint(DefaultMaxUnused))))
	result = PruneResult{Removed: removed, Kept: len(kept), DeletedPacks: len(plan.unused), RewrittenPacks: len(plan.rewritten),
		FreedBytes: uint64(plan.freed), UnusedBytes: uint64(plan.left)}
	if options.DryRun {
		return result, nil
	}
	if err := s.checkSurvivors(ctx, plan, used); err != nil {
		return result, err
	}
	for i, id := range removed {
		if err := s.remove(ctx, snapshotName(id)); err != nil {
			return result, withRemoved(err, removed[:i])
		}
	}
	if err = s.removeLeftovers(ctx, kept); err == nil {
		err = s.prunePacks(ctx, plan, used, options.Progress)
	}
	if erases := options.MaxUnused != nil && *options.MaxUnused == 0; target.IsFull(err) && !erases {
		err = s.postponeRewriting(ctx, plan, used, &result, err)
	}
	return result, withRemoved(err, removed)
}

// postponeRewriting corrects the result of a prune that had no space for a new pack. It returns cause unless
// the prune has deleted its unused packs and freed something.
func (s *session) postponeRewriting(ctx context.Context, plan prunePlan, used *usage, result *PruneResult, cause error) error {
	sizes, err := s.listPacks(ctx)
	stays := func(id packID) bool { _, listed := sizes[id]; return listed }
	if err != nil || slices.ContainsFunc(plan.unused, stays) {
		return cause
	}
	for _, id := range plan.rewritten {
		if waste := uint64(used.unusedIn(id, plan.sizes[id])); stays(id) {
			result.RewrittenPacks, result.FreedBytes, result.UnusedBytes = result.RewrittenPacks-1, result.FreedBytes-waste, result.UnusedBytes+waste
		}
	}
	if result.FreedBytes == 0 {
		return cause
	}
	s.options.Warn(fmt.Sprintf("%s has no space yet to rewrite partly needed packs; the next prune tries that again", s.target))
	return nil
}

// withRemoved adds to the error of a prune, if any, the snapshots that it has removed.
func withRemoved(err error, ids []string) error {
	if err == nil || len(ids) == 0 {
		return err
	}
	return fmt.Errorf("%w. Snapshots already removed: %s", err, strings.Join(ids, ", "))
}

func errDamagedSnapshot(id string) error {
	return fmt.Errorf("nothing was removed, because snapshot %s is damaged; 'cluster-ctl backup verify' says how to repair it, "+
		"and if it stays damaged, 'cluster-ctl backup prune --forget %s' removes it", id, id)
}

func (s *session) selectSnapshots(ctx context.Context, options PruneOptions) (kept []api.BackupSnapshot, removed []string, err error) {
	all, corrupt, err := s.readSnapshots(ctx, true)
	if err != nil {
		return nil, nil, err
	}
	if len(all)+len(corrupt) == 0 { // as in an unfinished copy of an archive, whose packs must stay
		return nil, nil, fmt.Errorf("nothing was removed, because %s has no snapshot; to discard what it has, delete its files yourself", s.target)
	}
	removed = []string{}
	for _, part := range options.Forget {
		id, err := matchID(append(idsOf(all), corrupt...), part)
		if err != nil {
			return nil, nil, err
		}
		removed = append(removed, id)
	}
	for _, id := range corrupt {
		if !slices.Contains(removed, id) {
			return nil, nil, errDamagedSnapshot(id)
		}
	}
	isRemoved := func(snapshot api.BackupSnapshot) bool { return slices.Contains(removed, snapshot.ID) }
	all = slices.DeleteFunc(all, isRemoved)
	subject := slices.DeleteFunc(slices.Clone(all), func(snapshot api.BackupSnapshot) bool {
		return options.Cluster != "" && snapshot.Cluster != options.Cluster
	})
	old, err := s.applyRetention(ctx, subject, options)
	if err != nil {
		return nil, nil, err
	}
	removed = append(removed, old...)
	slices.Sort(removed)
	return slices.DeleteFunc(all, isRemoved), slices.Compact(removed), nil
}

// applyRetention returns the IDs of the snapshots to remove. One whose backup failed displaces only others like it.
func (s *session) applyRetention(ctx context.Context, all []api.BackupSnapshot, options PruneOptions) ([]string, error) {
	failed, err := s.listFailed(ctx)
	if err != nil {
		return nil, err
	}
	now := s.retentionTime()
	among := func(some []api.BackupSnapshot) ([]string, error) {
		old, err := s.spareLastCopies(ctx, some, expired(some, options.Keep, now))
		if err == nil && options.Unattended {
			err = checkShrink(some, old)
		}
		return old, err
	}
	old, err := among(all)
	if err != nil || len(failed) == 0 {
		return old, err
	}
	displaced, err := among(failed.others(all))
	return slices.DeleteFunc(old, func(id string) bool { return !failed[id] && !slices.Contains(displaced, id) }), err
}

// prunePlan lists the packs to remove.
type prunePlan struct {
	sizes             map[packID]int64
	unused, rewritten []packID
	freed, left       int64
}

// minSmallPacks is how many small packs, as frequent backups leave them, are worth merging.
const minSmallPacks = 16

// planPrune rewrites the packs with the largest unused share until at most maxUnused percent is left.
func (s *session) planPrune(used *usage, maxUnused uint) prunePlan {
	plan := prunePlan{sizes: map[packID]int64{}}
	var partial []packID
	var needed int64
	for id, info := range s.catalog.packs {
		if plan.sizes[id] = info.size; used.packs[id] == nil {
			plan.unused, plan.freed = append(plan.unused, id), plan.freed+info.size
			continue
		}
		partial, needed, plan.left = append(partial, id), needed+used.packs[id].stored, plan.left+used.unusedIn(id, info.size)
	}
	share := func(id packID) float64 { return float64(used.unusedIn(id, plan.sizes[id])) / float64(plan.sizes[id]) }
	slices.SortFunc(partial, func(x, y packID) int { return cmp.Or(cmp.Compare(share(y), share(x)), slices.Compare(x[:], y[:])) })
	small := func(id packID) bool {
		return plan.sizes[id] < s.limits.bytes/12 && used.packs[id].blocks < s.limits.blocks/2
	}
	merge := len(slices.DeleteFunc(slices.Clone(partial), func(id packID) bool { return !small(id) })) >= minSmallPacks
	for _, id := range partial {
		waste := used.unusedIn(id, plan.sizes[id])
		if waste > 0 && float64(plan.left) > float64(needed)*float64(maxUnused)/100 || merge && small(id) || !s.catalog.packs[id].indexed {
			plan.rewritten, plan.freed, plan.left = append(plan.rewritten, id), plan.freed+waste, plan.left-waste
		}
	}
	return plan
}

// unusedIn returns the unneeded bytes of a pack. It allows for blocks that are stored under the shorter
// CIDv0 and reached by a CIDv1.
func (u *usage) unusedIn(id packID, size int64) int64 { return max(size-u.packs[id].stored, 0) }

// checkSurvivors reads the packs with the other copy of a needed block that the plan removes. Concurrent
// backups and interrupted prunes leave such duplicates.
func (s *session) checkSurvivors(ctx context.Context, plan prunePlan, used *usage) error {
	checked := map[packID]bool{}
	for _, id := range slices.Concat(plan.unused, plan.rewritten) {
		found, err := s.readContents(ctx, id, plan.sizes[id])
		if err != nil && (s.catalog.packs[id].indexed || !concernsOneFile(err)) {
			return err
		}
		for _, e := range found.entries {
			at, found, err := s.catalog.find(e.cid)
			if err == nil && found && at.pack != id && !checked[at.pack] && used.needs(at) {
				checked[at.pack], err = true, s.checkIntact(ctx, at.pack, plan.sizes[at.pack])
				if s.catalog.packs[at.pack].indexed {
					s.survivors[at.pack] = true
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// prunePacks deletes before it rewrites, which makes room in a full target.
func (s *session) prunePacks(ctx context.Context, plan prunePlan, used *usage, report func(Progress)) error {
	if err := s.removePacks(ctx, plan.unused); err != nil {
		return err
	}
	var progress Progress
	for _, id := range plan.rewritten {
		progress.TotalBytes += uint64(plan.sizes[id])
	}
	needed := func(here location) (bool, error) {
		at, found, err := s.catalog.find(here.cid)
		return found && at.pack == here.pack && at.offset == here.offset && used.needs(at), err
	}
	return s.rewrite(ctx, plan.sizes, plan.rewritten, true, needed, func(id packID) {
		if progress.Bytes += uint64(plan.sizes[id]); report != nil {
			report(progress)
		}
	})
}

// removeLeftovers deletes the files that no kept snapshot names, and what interrupted writers have left.
func (s *session) removeLeftovers(ctx context.Context, kept []api.BackupSnapshot) error {
	marks, err := s.listMarks(ctx)
	if err != nil {
		return err
	}
	needed := map[string]bool{}
	for _, snapshot := range kept {
		delete(marks, snapshot.ID)
		for _, name := range filesOf(snapshot) {
			needed[name] = true
		}
	}
	var names []string
	for id, suffixes := range marks {
		for _, suffix := range suffixes {
			names = append(names, snapshotName(id)+suffix)
		}
	}
	for object, err := range s.target.List(ctx, filesDir) {
		if err != nil {
			return err
		}
		if writtenFilePattern.MatchString(object.Name) && !needed[object.Name] {
			names = append(names, object.Name)
		}
	}
	for object, err := range s.target.List(ctx, tempDir) {
		if err != nil {
			return err
		}
		if target.IsTemporary(object.Name) && object.Size > 0 { // an empty one may be a lock that is being written
			names = append(names, object.Name)
		}
	}
	if err := s.checkNoNewSnapshot(ctx); err != nil {
		return err
	}
	for _, name := range names {
		if err := s.remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
