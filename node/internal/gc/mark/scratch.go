package mark

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"slices"
	"strconv"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// maxRecent is how many keys a Set holds in memory, in about 25 MiB.
const maxRecent = 800_000

// Scratch is where the sets of one GC run put their marks. Only one of them may be in use at a time.
type Scratch struct {
	FS     vfs.FS
	Dir    string
	Free   func() uint64 // bytes that may be written in Dir
	Limit  int           // replaces maxRecent unless it is zero
	Logger *slog.Logger

	sets     int
	overflow overflow
	warned   bool
}

func (s *Scratch) limit() int { return cmp.Or(s.Limit, maxRecent) }

// Remove deletes all files, including the checkpoint. The sets must be closed.
func (s *Scratch) Remove() {
	s.warn(s.FS.RemoveAll(s.Dir))
	s.overflow = overflow{}
}

// warn logs the first failure to use the disk. GC does without it.
func (s *Scratch) warn(err error) {
	if err != nil && !s.warned {
		s.warned = true
		s.Logger.Warn("GC cannot keep its marks on disk, so it needs more memory and may leave some garbage", "dir", s.Dir, "err", err)
	}
}

// directory holds the files of one Set. It is created with the first of them.
type directory struct {
	*Scratch
	path string
	last int // the highest number of a run
}

func (s *Scratch) directory(name string) *directory {
	return &directory{Scratch: s, path: s.FS.PathJoin(s.Dir, name)}
}

func (d *directory) pathOf(info runInfo) string {
	return d.FS.PathJoin(d.path, strconv.Itoa(info.Number))
}

var errNoSpace = errors.New("the disk is nearly full")

// create writes a run of at most info.Bytes durably. It leaves as much space to other writers.
func (d *directory) create(ctx context.Context, info runInfo, width int, keys iter.Seq2[key, error]) (*run, error) {
	if d.Free()/2 < uint64(info.Bytes) {
		return nil, errNoSpace
	}
	if err := atomicfile.MakeDir(d.FS, d.path); err != nil {
		return nil, err
	}
	d.last++
	info.Number = d.last
	if err := atomicfile.ReplaceWith(d.FS, d.pathOf(info), func(to io.Writer) error { return writeRun(to, &info, width, keys) }); err != nil {
		return nil, err
	}
	return openRun(ctx, d.FS, d.pathOf(info), info, width)
}

// prune removes all files but the checkpoint and the given runs.
func (d *directory) prune(keep []runInfo) error {
	names, err := d.FS.List(d.path)
	for _, name := range names {
		if name != checkpointFile && !slices.ContainsFunc(keep, func(info runInfo) bool { return strconv.Itoa(info.Number) == name }) {
			err = errors.Join(err, d.FS.Remove(d.FS.PathJoin(d.path, name)))
		}
	}
	return err
}
