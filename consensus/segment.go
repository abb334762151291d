package consensus

import (
	"errors"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/zerofill"
)

// segmentVFS opens log segments so that a small append needs no commit of the file system's journal.
type segmentVFS struct{ types.VFS }

func (f segmentVFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := f.VFS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return reopenSegment(file, dir, name)
}

func (f segmentVFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	file, err := f.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return reopenSegment(file, dir, name)
}

// reopenSegment replaces raft-wal's file, which has no fdatasync, and makes its directory entry durable.
func reopenSegment(opened types.WritableFile, dir, name string) (types.WritableFile, error) {
	if err := errors.Join(opened.Close(), atomicfile.SyncDir(vfs.Default, dir)); err != nil {
		return nil, err
	}
	file, err := vfs.Default.OpenReadWrite(filepath.Join(dir, name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	return &segmentFile{File: file}, nil
}

// segmentFile is the segment that raft-wal appends to, on one goroutine at a time.
type segmentFile struct {
	vfs.File
	tail zerofill.Tail
}

func (f *segmentFile) WriteAt(data []byte, offset int64) (int, error) {
	f.tail.Wrote(offset, len(data))
	return f.File.WriteAt(data, offset)
}

func (f *segmentFile) Sync() error {
	if err := f.tail.BeforeSync(f.File); err != nil {
		return err
	}
	return f.SyncData()
}
