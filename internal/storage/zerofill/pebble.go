package zerofill

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// PebbleLogs returns a file system that fills the write-ahead logs of a Pebble database. Pebble reuses log
// files, so it expects other bytes after the end of a log.
func PebbleLogs(fs vfs.FS) vfs.FS { return logFS{fs} }

type logFS struct{ vfs.FS }

func (f logFS) Unwrap() vfs.FS { return f.FS }

func (f logFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return file, err
	}
	return &logFile{File: file}, nil
}

func (f logFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.ReuseForWrite(from, to, category)
	if err != nil {
		return nil, err
	}
	log := &logFile{File: file}
	if info, err := file.Stat(); err == nil { // otherwise zeros replace the old content, which does no harm
		log.tail.filled = info.Size()
	}
	return log, nil
}

// logFile is a log that Pebble writes from its start, on one goroutine at a time.
type logFile struct {
	vfs.File
	tail Tail
}

func (f *logFile) Write(data []byte) (int, error) {
	n, err := f.File.Write(data)
	f.tail.Wrote(f.tail.end, n)
	return n, err
}

func (f *logFile) SyncData() error {
	if err := f.tail.BeforeSync(f.File); err != nil {
		return err
	}
	return f.File.SyncData()
}
