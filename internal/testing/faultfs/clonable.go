package faultfs

import "github.com/cockroachdb/pebble/v2/vfs"

// Clonable returns mem for a Pebble database that keeps running during mem.CrashClone. MemFS takes its read lock twice
// to recycle a log, which deadlocks if a clone begins in between.
func Clonable(mem vfs.FS) vfs.FS { return clonable{mem} }

type clonable struct{ vfs.FS }

func (c clonable) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := c.Rename(from, to); err != nil {
		return nil, err
	}
	return c.OpenReadWrite(to, category)
}

func (c clonable) Unwrap() vfs.FS { return c.FS }
