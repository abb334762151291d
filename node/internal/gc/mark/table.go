package mark

import (
	"context"
	"maps"
	"slices"
)

// mergeWidth is how many runs of one level are merged into one of the next.
const mergeWidth = 8

// table is a set of keys: the latest in memory, the others in runs. It is not safe for concurrent use.
type table struct {
	width  int
	recent map[key]struct{}
	runs   []*run  // oldest first
	held   [][]key // sorted keys that did not fit on the disk
}

func newTable(width int) table { return table{width: width, recent: map[key]struct{}{}} }

func (t *table) add(k key) { t.recent[k] = struct{}{} }

func (t *table) has(k key) (bool, error) {
	if _, ok := t.recent[k]; ok {
		return true, nil
	}
	for _, r := range t.runs {
		if found, err := r.has(k); found || err != nil {
			return found, err
		}
	}
	for _, keys := range t.held {
		if _, found := slices.BinarySearchFunc(keys, k, key.compare); found {
			return true, nil
		}
	}
	return false, nil
}

func (t *table) sorted() []key {
	keys := slices.AppendSeq(make([]key, 0, len(t.recent)), maps.Keys(t.recent))
	slices.SortFunc(keys, key.compare)
	return keys
}

// flush moves the recent keys to a run. After an error they are still in memory.
func (t *table) flush(ctx context.Context, to *directory) error {
	if len(t.recent) == 0 {
		return nil
	}
	r, err := to.create(ctx, runInfo{Bytes: int64(len(t.recent) * t.width)}, t.width, func(yield func(key, error) bool) {
		for _, k := range t.sorted() {
			if !yield(k, nil) {
				return
			}
		}
	})
	if err == nil {
		t.runs, t.recent = append(t.runs, r), map[key]struct{}{}
	}
	return err
}

// hold is flush for a full disk.
func (t *table) hold() {
	if len(t.recent) > 0 {
		t.held, t.recent = append(t.held, t.sorted()), map[key]struct{}{}
	}
}

// merge keeps the number of runs logarithmic. It leaves the files of the old runs, which a checkpoint may
// name. After an error the table is as valid as before.
func (t *table) merge(ctx context.Context, to *directory) error {
	for len(t.runs) >= mergeWidth {
		first := len(t.runs) - mergeWidth
		old := t.runs[first:]
		if old[0].Level > old[mergeWidth-1].Level {
			break
		}
		info := runInfo{Level: old[mergeWidth-1].Level + 1}
		for _, r := range old {
			info.Bytes += r.Bytes
		}
		r, err := to.create(ctx, info, t.width, merged(ctx, old))
		if err != nil {
			return err
		}
		closeRuns(old)
		t.runs = slices.Replace(t.runs, first, len(t.runs), r)
	}
	return nil
}

func (t *table) infos() (infos []runInfo) {
	for _, r := range t.runs {
		infos = append(infos, r.runInfo)
	}
	return infos
}

func closeRuns(runs []*run) {
	for _, r := range runs {
		_ = r.file.Close() // it was only read
	}
}
