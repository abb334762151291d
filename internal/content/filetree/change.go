package filetree

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// ErrDeleted means that the walk has read only the remains of a tree.
var ErrDeleted = errors.New("its files were deleted or replaced while it was read; try again when it is complete")

const (
	// recentAge is the age up to which the size of a file is checked again at the end of the walk.
	recentAge = 2 * time.Second
	// activeAge is the age up to which a file that is open for writing counts as incomplete. A service keeps an idle log open for ever.
	activeAge = time.Minute
)

// The kinds of warning about a file that has a writer.
const (
	grewWarning    = "grew while it was read, so only its beginning is stored; repeat when it is complete, or leave it out with --ignore"
	changedWarning = "changed while it was read, so the stored copy may be partial or mix two versions; use a snapshot, or leave it out with --ignore"
	openWarning    = "is open for writing in another program, so the stored copy may be partial; repeat when it is complete, or leave it out with --ignore"
	idleWarning    = "is open for writing in another program, but has not changed for over a minute; check that it is complete"
)

type recentFile struct {
	path   string
	info   fs.FileInfo
	warned bool
}

// inode reveals a write after which the modification time was set back, as by cp -p.
type inode struct {
	changed int64
	links   uint64
}

func changeWarning(before, after fs.FileInfo) string {
	if after.Size() > before.Size() {
		return grewWarning
	}
	return changedWarning
}

// watchRead calls read, and returns a kind of warning if a regular file was written meanwhile.
func watchRead(file *os.File, read func() error) (_ fs.FileInfo, warning string, _ error) {
	before, err := file.Stat()
	if err != nil {
		return nil, "", ReadError(err)
	}
	if !before.Mode().IsRegular() {
		return before, "", read()
	}
	old := inodeOf(file, before)
	if err := read(); err != nil {
		return nil, "", err
	}
	after, err := file.Stat()
	if err != nil {
		return nil, "", ReadError(err)
	}
	now := inodeOf(file, after) // losing a name also sets the change time, but leaves the content whole
	if after.Size() != before.Size() || !after.ModTime().Equal(before.ModTime()) || now.links == old.links && now.changed != old.changed {
		warning = changeWarning(before, after)
	}
	return before, warning, nil
}

func (w *walker) read(name string, file *os.File) error {
	info, warning, err := watchRead(file, func() error { return w.File(name, file) })
	if err != nil {
		return err
	}
	age := time.Since(info.ModTime()).Abs()
	switch {
	case warning != "" || !w.Writers.has(info):
	case age < activeAge:
		warning, w.open = openWarning, append(w.open, OpenFile{file.Name(), info.Size()})
	default:
		w.warn(file.Name(), idleWarning)
	}
	if warning != "" {
		w.warnIncomplete(file.Name(), warning)
	}
	if age < recentAge {
		w.recent = append(w.recent, recentFile{file.Name(), info, warning != ""})
	} else {
		w.lastOld = file.Name()
	}
	return nil
}

// verify finds the files that were read between two writes, and tells the deletion of the tree from that of temporary files.
func (w *walker) verify(ctx context.Context, root fs.FileInfo) error {
	var wait time.Duration
	for _, file := range w.recent {
		wait = max(wait, w.Settle-max(0, time.Since(file.info.ModTime())))
	}
	if wait > 0 && !backoff.Sleep(ctx, wait) {
		return context.Cause(ctx)
	}
	remains := w.lastOld != ""
	for _, file := range w.recent {
		now, err := os.Lstat(file.path)
		if err == nil && !file.warned && os.SameFile(now, file.info) && now.Size() != file.info.Size() {
			w.warnIncomplete(file.path, changeWarning(file.info, now))
		}
		remains = remains || err == nil
	}
	if !root.IsDir() {
		return nil
	}
	now, err := os.Lstat(w.root)
	replaced := err != nil || !os.SameFile(now, root)
	if len(w.vanished) > 0 && (replaced || !remains || slices.ContainsFunc(w.witnesses, isGone)) {
		return ReadError(fmt.Errorf("%q: %w", w.root, ErrDeleted))
	}
	if replaced {
		w.warnIncomplete(w.root, "was replaced or deleted while it was read, so the stored copy may mix two versions; repeat when it is complete")
	}
	return nil
}

func isGone(at string) bool {
	_, err := os.Lstat(at)
	return err != nil
}
