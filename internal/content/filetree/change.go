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

// ErrChanged means that what was read may be a part of a file, or a mix of two versions.
var ErrChanged = errors.New("files keep changing; try again when they are complete, use a snapshot of them, or leave them out with --ignore")

// errDeleted is no ErrChanged, because another walk would take the remains for the whole.
var errDeleted = errors.New("its files were deleted or replaced while it was read; try again when it is complete")

// recentAge is the age up to which a file may still have a writer.
const recentAge = 2 * time.Second

type recentFile struct {
	path string
	info fs.FileInfo
}

// inode reveals a write after which the modification time was set back, as by cp -p.
type inode struct {
	changed int64
	links   uint64
}

func changedError(at string) error {
	return ReadError(fmt.Errorf("%q changed while it was read: %w", at, ErrChanged))
}

// readUnchanged calls read, and fails if a regular file was written meanwhile.
func readUnchanged(file *os.File, read func() error) (fs.FileInfo, error) {
	before, err := file.Stat()
	if err != nil {
		return nil, ReadError(err)
	}
	if !before.Mode().IsRegular() {
		return before, read()
	}
	old := inodeOf(file, before)
	if err := read(); err != nil {
		return nil, err
	}
	after, err := file.Stat()
	if err != nil {
		return nil, ReadError(err)
	}
	now := inodeOf(file, after) // losing a name also sets the change time, but leaves the content whole
	if after.Size() != before.Size() || !after.ModTime().Equal(before.ModTime()) || now.links == old.links && now.changed != old.changed {
		return nil, changedError(file.Name())
	}
	return before, nil
}

func (w *walker) read(name string, file *os.File) error {
	info, err := readUnchanged(file, func() error { return w.File(name, file) })
	if err != nil {
		return err
	}
	if time.Since(info.ModTime()).Abs() < recentAge {
		w.recent = append(w.recent, recentFile{file.Name(), info})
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
		if err == nil && os.SameFile(now, file.info) && now.Size() != file.info.Size() {
			return changedError(file.path)
		}
		remains = remains || err == nil
	}
	if !root.IsDir() {
		return nil
	}
	now, err := os.Lstat(w.root)
	if err != nil || !os.SameFile(now, root) || len(w.report.Vanished) > 0 && !remains || slices.ContainsFunc(w.witnesses, isGone) {
		return ReadError(fmt.Errorf("%q: %w", w.root, errDeleted))
	}
	return nil
}

func isGone(at string) bool {
	_, err := os.Lstat(at)
	return err != nil
}
