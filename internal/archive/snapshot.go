package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

var snapshotPattern = regexp.MustCompile(`^` + snapshotsDir + `(\d{8}-\d{6}-[0-9a-f]{12})\.json$`)

func snapshotName(id string) string { return snapshotsDir + id + ".json" }

func snapshotID(name string) (string, bool) {
	if match := snapshotPattern.FindStringSubmatch(name); match != nil {
		return match[1], true
	}
	return "", false
}

// idOf returns the ID of the snapshot whose file has the given text. It ends with the file's checksum.
func idOf(at time.Time, text []byte) string {
	sum := sha256.Sum256(text)
	return at.UTC().Format("20060102-150405-") + hex.EncodeToString(sum[:6])
}

// writeSnapshot leaves the snapshot marked as unchecked.
func (a *Archive) writeSnapshot(ctx context.Context, snapshot *api.BackupSnapshot) error {
	text, err := json.MarshalIndent(snapshot, "", "  ")
	if err != nil {
		return err
	}
	text = append(text, '\n')
	snapshot.ID = idOf(snapshot.Time, text)
	if err := put(ctx, a.target, snapshotName(snapshot.ID)+uncheckedSuffix, nil); err != nil {
		return err
	}
	return put(ctx, a.target, snapshotName(snapshot.ID), text)
}

func parseSnapshot(id string, text []byte) (snapshot api.BackupSnapshot, err error) {
	if json.Unmarshal(text, &snapshot) != nil || idOf(snapshot.Time, text) != id || snapshot.Files.Pinset == "" {
		return snapshot, errCorrupt
	}
	for _, name := range filesOf(snapshot) {
		if !filePattern.MatchString(name) {
			return snapshot, errCorrupt
		}
	}
	snapshot.ID = id
	return snapshot, nil
}

func filesOf(snapshot api.BackupSnapshot) []string {
	files := []string{snapshot.Files.Pinset, snapshot.Files.Incomplete, snapshot.Files.Secrets}
	return slices.DeleteFunc(files, func(name string) bool { return name == "" })
}

// listSnapshots returns the sorted IDs of the snapshots, and when the last was written, by the target's clock.
func (a *Archive) listSnapshots(ctx context.Context) (ids []string, written time.Time, err error) {
	for object, err := range a.target.List(ctx, snapshotsDir) {
		if err != nil {
			return nil, written, err
		}
		if id, ok := snapshotID(object.Name); ok {
			if ids = append(ids, id); object.Modified.After(written) {
				written = object.Modified
			}
		}
	}
	slices.Sort(ids)
	return ids, written, nil
}

func (a *Archive) readSnapshot(ctx context.Context, id string) (api.BackupSnapshot, error) {
	text, err := a.readSmall(ctx, snapshotName(id))
	if err != nil {
		return api.BackupSnapshot{}, err
	}
	return parseSnapshot(id, text)
}

// readSnapshots returns the snapshots, oldest first, and the IDs of those whose files are corrupt. Unless the
// caller has locked the archive, a prune may remove a snapshot meanwhile.
func (a *Archive) readSnapshots(ctx context.Context, locked bool) (all []api.BackupSnapshot, corrupt []string, err error) {
	ids, _, err := a.listSnapshots(ctx)
	if err != nil {
		return nil, nil, err
	}
	var mu sync.Mutex
	reading, ctx := errgroup.WithContext(ctx)
	reading.SetLimit(8)
	for _, id := range ids {
		reading.Go(func() error {
			snapshot, err := a.readSnapshot(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				all = append(all, snapshot)
			case errors.Is(err, errCorrupt), errors.Is(err, errTooLarge):
				corrupt = append(corrupt, id)
			case locked || !errors.Is(err, fs.ErrNotExist):
				return err
			}
			return nil
		})
	}
	err = reading.Wait()
	slices.SortFunc(all, func(x, y api.BackupSnapshot) int { return cmp.Or(x.Time.Compare(y.Time), cmp.Compare(x.ID, y.ID)) })
	slices.Sort(corrupt)
	return all, corrupt, err
}

// Snapshots returns the snapshots, oldest first. It warns of corrupt and failed ones.
func (a *Archive) Snapshots(ctx context.Context) ([]api.BackupSnapshot, error) {
	all, corrupt, err := a.readSnapshots(ctx, false)
	a.warnOfCorrupt(corrupt)
	if err != nil {
		return all, err
	}
	return all, a.warnOfFailed(ctx, idsOf(all)...)
}

func (a *Archive) warnOfCorrupt(corrupt []string) {
	for _, id := range corrupt {
		a.options.Warn(fmt.Sprintf("%s is corrupt, so that snapshot is left out", snapshotName(id)))
	}
}

// Latest names the newest snapshot.
const Latest = "latest"

// Find returns the snapshot whose ID contains part, or the Latest. There is no latest one among several
// clusters: a new cluster's empty snapshot must not be taken for that of the cluster which it replaces.
func (a *Archive) Find(ctx context.Context, part string) (api.BackupSnapshot, error) {
	all, corrupt, err := a.readSnapshots(ctx, false)
	a.warnOfCorrupt(corrupt)
	if err != nil {
		return api.BackupSnapshot{}, err
	}
	if len(all) == 0 && len(corrupt) > 0 {
		return api.BackupSnapshot{}, fmt.Errorf("every snapshot in %s is corrupt; use another copy of the backup, or import its packs with 'ipfs dag import'", a.target)
	} else if len(all) == 0 {
		return api.BackupSnapshot{}, fmt.Errorf("%s has no snapshot; 'cluster-ctl backup run' makes one, or finishes an interrupted one", a.target)
	}
	if part == Latest {
		if slices.ContainsFunc(all, func(s api.BackupSnapshot) bool { return s.Cluster != all[0].Cluster }) {
			return api.BackupSnapshot{}, fmt.Errorf("%s has snapshots of several clusters; choose one from 'cluster-ctl backup ls'", a.target)
		}
		if err := a.checkLatestSucceeded(ctx, all); err != nil {
			return api.BackupSnapshot{}, err
		}
		return latestOf(all, corrupt, a.options.Now())
	}
	id, err := matchID(idsOf(all), part)
	if err != nil {
		return api.BackupSnapshot{}, err
	}
	return all[slices.Index(idsOf(all), id)], a.warnOfFailed(ctx, id)
}

// clockTolerance is how far two clocks may differ before one is taken to be wrong.
const clockTolerance = 10 * time.Minute

// inLogOrder sorts a copy of one cluster's snapshots by the log index. That order needs no clock, but it
// cannot replace the time, because a forced recovery can lower the index.
func inLogOrder(all []api.BackupSnapshot) []api.BackupSnapshot {
	return slices.SortedStableFunc(slices.Values(all), func(x, y api.BackupSnapshot) int { return cmp.Compare(x.Index, y.Index) })
}

const remedyChoose = "give the ID of the one that you want, from 'cluster-ctl backup ls'"

// latestOf returns the last of one cluster's snapshots, unless another may be newer.
func latestOf(all []api.BackupSnapshot, corrupt []string, now time.Time) (api.BackupSnapshot, error) {
	future := func(s api.BackupSnapshot) bool { return s.Time.After(now.Add(clockTolerance)) }
	last := all[len(all)-1]
	second := last.ID[:strings.LastIndex(last.ID, "-")]
	for _, id := range slices.Backward(corrupt) {
		if id > second || future(last) {
			return api.BackupSnapshot{}, fmt.Errorf("snapshot %s may be the latest, but is corrupt, and the newest readable one is %s; %s", id, last.ID, remedyChoose)
		}
	}
	for _, other := range slices.Backward(inLogOrder(all)) {
		switch {
		case other.Index > last.Index:
			return api.BackupSnapshot{}, fmt.Errorf("snapshot %s has the latest time, but %s has the highest log index, "+
				"as after a wrong clock or a forced recovery; %s", last.ID, other.ID, remedyChoose)
		case other.Index == last.Index && future(last) && !future(other):
			return api.BackupSnapshot{}, fmt.Errorf("snapshot %s is dated in the future, so %s may be the latest; %s", last.ID, other.ID, remedyChoose)
		}
	}
	return last, nil
}

func idsOf(snapshots []api.BackupSnapshot) []string {
	ids := make([]string, len(snapshots))
	for i, snapshot := range snapshots {
		ids[i] = snapshot.ID
	}
	return ids
}

// matchID returns the only ID that begins with part, or whose checksum does.
func matchID(ids []string, part string) (string, error) {
	const minPart = 4
	found := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return len(part) < minPart || !strings.HasPrefix(id, part) && !strings.HasPrefix(id[strings.LastIndex(id, "-")+1:], part)
	})
	switch len(found) {
	case 0:
		return "", fmt.Errorf("there is no snapshot %q; 'cluster-ctl backup ls' lists them", part)
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("%q matches %d snapshots, such as %s and %s; give more of the ID", part, len(found), found[0], found[1])
}
