package archive

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// These suffixes follow the name of a snapshot in those of empty files, its marks.
const (
	// failedSuffix says that its backup failed the last check. Such a snapshot can look sound while a suspended prune is
	// about to delete what it needs. The backup does not delete it, because a prune may already have removed the older
	// ones in its favour.
	failedSuffix = ".failed"
	// uncheckedSuffix is written before the snapshot and deleted after that check, so it stays if the backup is killed.
	uncheckedSuffix = ".unchecked"
	// checkedSuffix cancels it in a target that refuses the deletion.
	checkedSuffix = ".checked"
)

// markChecked works after ctx is cancelled.
func (a *Archive) markChecked(ctx context.Context, id string) error {
	attempt := func(change func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		return change(ctx)
	}
	err := attempt(func(ctx context.Context) error { return a.target.Delete(ctx, snapshotName(id)+uncheckedSuffix) })
	if err != nil {
		err = attempt(func(ctx context.Context) error { return put(ctx, a.target, snapshotName(id)+checkedSuffix, nil) })
	}
	if err != nil {
		return fmt.Errorf("snapshot %s counts as failed, because its last check could not be recorded; run the command again: %w", id, err)
	}
	return nil
}

// markFailed returns cause with what becomes of the snapshot. Release 0.5 knows only this mark.
// It works after ctx is cancelled.
func (a *Archive) markFailed(ctx context.Context, id string, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	_ = put(ctx, a.target, snapshotName(id)+failedSuffix, nil) // it is still unchecked
	return fmt.Errorf("%w. Snapshot %s is marked as failed", cause, id)
}

// listMarks returns the suffixes of the marks by the ID of their snapshot, which need not exist.
func (a *Archive) listMarks(ctx context.Context) (map[string][]string, error) {
	marks := map[string][]string{}
	for object, err := range a.target.List(ctx, snapshotsDir) {
		if err != nil {
			return nil, err
		}
		suffix := path.Ext(object.Name)
		if id, ok := snapshotID(strings.TrimSuffix(object.Name, suffix)); ok && slices.Contains([]string{failedSuffix, uncheckedSuffix, checkedSuffix}, suffix) {
			marks[id] = append(marks[id], suffix)
		}
	}
	return marks, nil
}

// failedSet has the IDs of the snapshots whose backup has not passed its last check.
type failedSet map[string]bool

func (a *Archive) listFailed(ctx context.Context) (failedSet, error) {
	marks, err := a.listMarks(ctx)
	failed := failedSet{}
	for id, suffixes := range marks {
		if !slices.Contains(suffixes, checkedSuffix) {
			failed[id] = true
		}
	}
	return failed, err
}

// others returns the snapshots that are not in the set.
func (f failedSet) others(all []api.BackupSnapshot) []api.BackupSnapshot {
	return slices.DeleteFunc(slices.Clone(all), func(s api.BackupSnapshot) bool { return f[s.ID] })
}

func (a *Archive) warnOfFailed(ctx context.Context, ids ...string) error {
	failed, err := a.listFailed(ctx)
	for _, id := range ids {
		if failed[id] {
			a.options.Warn(fmt.Sprintf("snapshot %s is from a backup that failed or has not finished; 'cluster-ctl backup verify' shows whether it lacks anything", id))
		}
	}
	return err
}

// checkLatestSucceeded fails if the last of the snapshots is marked.
func (a *Archive) checkLatestSucceeded(ctx context.Context, all []api.BackupSnapshot) error {
	failed, err := a.listFailed(ctx)
	last, choice := all[len(all)-1].ID, ""
	if !failed[last] {
		return err
	}
	if good := failed.others(all); len(good) > 0 {
		choice = ", and the last that succeeded made " + good[len(good)-1].ID
	}
	return fmt.Errorf("the latest snapshot, %s, is from a backup that failed or has not finished%s; %s", last, choice, remedyChoose)
}
