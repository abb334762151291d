package fencefs

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableBufferSize is the write buffer for tables. Pebble writes them in 4 KiB pieces.
const tableBufferSize = 64 << 10

// bufferedFile buffers the writes to a table. That is safe because Pebble reads a table only after closing
// it.
type bufferedFile struct {
	vfs.File
	out *bufio.Writer
}

func newBufferedFile(file vfs.File) vfs.File {
	return &bufferedFile{file, bufio.NewWriterSize(file, tableBufferSize)}
}

func (g *bufferedFile) Write(data []byte) (int, error) { return g.out.Write(data) }

func (g *bufferedFile) Sync() error { return errors.Join(g.out.Flush(), g.File.Sync()) }

func (g *bufferedFile) SyncData() error { return errors.Join(g.out.Flush(), g.File.SyncData()) }

func (g *bufferedFile) SyncTo(length int64) (full bool, err error) {
	if err := g.out.Flush(); err != nil {
		return false, err
	}
	return g.File.SyncTo(length)
}

func (g *bufferedFile) Close() error { return errors.Join(g.out.Flush(), g.File.Close()) }
