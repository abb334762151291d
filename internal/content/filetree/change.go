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

// ErrChanged means that what the walk has read may mix two versions. Another walk may succeed.
var ErrChanged = errors.New("changed while it was read; repeat when it is complete, use a snapshot, or leave it out with --ignore")

const (
	// A file that has a writer is watched in that many steps, which last eight times Options.Settle.
	watchSteps, stepsPerSettle = 80, 10
	// recentAge is the age up to which a file is checked again at the end of the walk.
	recentAge = 2 * time.Second
	// activeAge is the age up to which a file that is open for writing counts as incomplete. A service keeps an idle log open for ever.
	activeAge = time.Minute
)

// The kinds of warning about a file that has a writer.
const (
	grewWarning = "grew while it was read, so only its beginning is stored; repeat when it is complete, or leave it out with --ignore"
	openWarning = "is open for writing in another program, so the stored copy may be partial; repeat when it is complete, or leave it out with --ignore"
	idleWarning = "is open for writing in another program, but has not changed for over a minute; check that it is complete"
)

// recentFile is a file that was written shortly before it was read, or meanwhile.
type recentFile struct {
	path       string
	info       fs.FileInfo // before it was read
	read       prefix
	grew, open bool
}

// now returns the file's present state, or nil if the path no longer leads to it.
func (f recentFile) now() fs.FileInfo {
	if now, err := os.Lstat(f.path); err == nil && os.SameFile(now, f.info) {
		return now
	}
	return nil
}

// inode reveals a write after which the modification time was set back, as by cp -p.
type inode struct {
	changed int64
	links   uint64
}

func differ(before, after fs.FileInfo) bool {
	return after.Size() != before.Size() || !after.ModTime().Equal(before.ModTime())
}

// watchRead calls read, and fails with ErrChanged if a regular file was written meanwhile, except at its end.
func watchRead(file *os.File, read func(*File) error) (_ recentFile, _ error) {
	before, err := file.Stat()
	if err != nil {
		return recentFile{}, ReadError(err)
	}
	old, source := inodeOf(file, before), &File{file: file, size: -1}
	if before.Mode().IsRegular() {
		source.size = before.Size()
	}
	if err := read(source); err != nil || !before.Mode().IsRegular() {
		return recentFile{info: before}, err
	}
	after, err := file.Stat()
	if err != nil {
		return recentFile{}, ReadError(err)
	}
	result := recentFile{path: file.Name(), info: before, read: source.read, grew: after.Size() > before.Size()}
	now := inodeOf(file, after) // losing a name also sets the change time, but leaves the content whole
	switch {
	case result.grew && result.read.size >= before.Size():
		return result, result.read.check(file)
	case differ(before, after) || now.links == old.links && now.changed != old.changed:
		return result, changed(file.Name())
	}
	return result, nil
}

func (w *walker) read(name string, file *os.File) error {
	got, err := watchRead(file, func(source *File) error { return w.File(name, source) })
	if err != nil {
		return err
	}
	age := time.Since(got.info.ModTime()).Abs()
	switch {
	case got.grew:
		w.warnIncomplete(got.path, grewWarning)
	case !w.Writers.has(got.info):
	case age < activeAge:
		got.open, w.open = true, append(w.open, OpenFile{got.path, got.info.Size()})
		w.warnIncomplete(got.path, openWarning)
	default:
		w.warn(got.path, idleWarning)
	}
	if age < recentAge || got.grew {
		w.recent = append(w.recent, got)
	}
	if age >= recentAge {
		w.lastOld = got.path
	}
	return nil
}

// watch fails if one of the files shrinks. A file that is written again and again from its start also grows most of the time.
func (w *walker) watch(ctx context.Context, files []recentFile) error {
	sizes := make([]int64, len(files))
	for step := 0; len(files) > 0; step++ {
		for i, file := range files {
			if now := file.now(); now != nil && now.Size() < max(sizes[i], file.read.size) {
				return changed(file.path)
			} else if now != nil {
				sizes[i] = now.Size()
			}
		}
		if step == watchSteps || w.Settle == 0 {
			break
		}
		if !backoff.Sleep(ctx, w.Settle/stepsPerSettle) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// reread fails if a file was written after it was read, except at its end.
func (w *walker) reread(file recentFile) error {
	now := file.now()
	if now == nil || !differ(file.info, now) {
		return nil
	}
	opened, err := openRegular(file.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return ReadError(err)
	}
	defer opened.Close()
	if now.Size() > file.read.size && !file.grew {
		w.warnIncomplete(file.path, grewWarning)
	}
	return file.read.check(opened)
}

// verifyRecent finds the files that were read between two writes.
func (w *walker) verifyRecent(ctx context.Context) error {
	var wait time.Duration
	for _, file := range w.recent {
		wait = max(wait, w.Settle-max(0, time.Since(file.info.ModTime())))
	}
	if wait > 0 && !backoff.Sleep(ctx, wait) {
		return context.Cause(ctx)
	}
	busy := slices.DeleteFunc(slices.Clone(w.recent), func(file recentFile) bool {
		now := file.now()
		return now == nil || !file.open && !differ(file.info, now)
	})
	err := w.watch(ctx, busy)
	for i := 0; err == nil && i < len(busy); i++ {
		err = w.reread(busy[i])
	}
	return err
}

// verify checks the files again, and tells the deletion of the tree from that of temporary files.
func (w *walker) verify(ctx context.Context, root fs.FileInfo) error {
	if err := w.verifyRecent(ctx); err != nil {
		return err
	}
	if !root.IsDir() {
		return nil
	}
	now, err := os.Lstat(w.root)
	remains := w.lastOld != "" || slices.ContainsFunc(w.recent, func(file recentFile) bool { return !isGone(file.path) })
	replaced := err != nil || !os.SameFile(now, root)
	if len(w.vanished) > 0 && (replaced || !remains || slices.ContainsFunc(w.witnesses, isGone)) {
		return ReadError(fmt.Errorf("%q: %w", w.root, ErrDeleted))
	}
	if replaced {
		return changed(w.root)
	}
	return nil
}

func isGone(at string) bool {
	_, err := os.Lstat(at)
	return err != nil
}
