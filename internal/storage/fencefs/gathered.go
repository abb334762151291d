package fencefs

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// gatherBytes go to the system at once. Pebble itself writes a table 4 KiB at a time.
const gatherBytes = 64 << 10

// gathered is a table that is being written. Pebble reads it, by its name, only once it is closed.
type gathered struct {
	vfs.File
	out *bufio.Writer
}

func gather(file vfs.File) vfs.File {
	return &gathered{file, bufio.NewWriterSize(file, gatherBytes)}
}

func (g *gathered) Write(data []byte) (int, error) { return g.out.Write(data) }

func (g *gathered) Sync() error { return errors.Join(g.out.Flush(), g.File.Sync()) }

func (g *gathered) SyncData() error { return errors.Join(g.out.Flush(), g.File.SyncData()) }

func (g *gathered) SyncTo(length int64) (full bool, err error) {
	if err := g.out.Flush(); err != nil {
		return false, err
	}
	return g.File.SyncTo(length)
}

func (g *gathered) Close() error { return errors.Join(g.out.Flush(), g.File.Close()) }
