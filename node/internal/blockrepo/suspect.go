package blockrepo

import (
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/node/internal/salvage"
)

const (
	// suspectFile names a file of the database that failed to read while the database was open.
	// Recovery verifies that file, because opening a database reads too little to find the fault again.
	suspectFile = "SUSPECT"
	// missingSuffix follows the name in suspectFile if the file was gone when the database needed it.
	missingSuffix = " is missing"
	// suspectInterval is the minimum time between two writes of suspectFile.
	suspectInterval = time.Second
)

// suspects writes suspectFile for an open database.
type suspects struct {
	database
	last atomic.Int64 // time of the last write, in Unix nanoseconds
}

// listen reports the corrupt tables that any reader finds, and the files that stop a compaction. A
// corrupt value in a blob file needs no rebuild unless it does that, because its block is fetched again.
func (s *suspects) listen(o *pebble.Options) {
	o.EventListener.DataCorruption = func(info pebble.DataCorruptionInfo) {
		if strings.HasSuffix(info.Path, "."+tableKind) {
			s.report(info.Path)
		}
	}
	o.EventListener.BackgroundError = func(err error) {
		o.Logger.Errorf("background error: %s", err) // as Pebble does by default
		s.reportError(err)
	}
}

// reportError reports the file that err names, if err is a checksum or I/O error. s may be nil.
func (s *suspects) reportError(err error) {
	if s == nil {
		return
	}
	var failed *fs.PathError
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil {
		s.report(info.Path)
	} else if errors.Is(err, syscall.EIO) && errors.As(err, &failed) && failed.Op == "read" {
		s.write(s.fs.PathBase(failed.Path)) // if it is gone by now, a compaction has removed it
	}
}

// report reports a file that the database needs and has found corrupt or missing.
func (s *suspects) report(path string) {
	text := s.fs.PathBase(path)
	if _, err := s.fs.Stat(path); oserror.IsNotExist(err) {
		text += missingSuffix
	}
	s.write(text)
}

// write is best effort: a later read finds the fault again.
func (s *suspects) write(text string) {
	now, last := time.Now().UnixNano(), s.last.Load()
	if time.Duration(now-last).Abs() < suspectInterval || !s.last.CompareAndSwap(last, now) {
		return
	}
	if _, err := s.fs.Stat(s.path(lockFile)); err == nil { // otherwise the disk is not mounted
		_ = atomicfile.Replace(s.fs, s.path(suspectFile), []byte(text))
	}
}

// checkSuspect verifies the file that suspectFile names, if any, and withdraws the report if the file
// is intact. A missing file counts as corrupt only if the open database has reported it as missing,
// because a compaction may have removed it since. diagnose finds out whether a closed database needs it.
func (d database) checkSuspect(open bool) error {
	text, err := atomicfile.Read(d.fs, d.path(suspectFile))
	if oserror.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	name, needed := strings.CutSuffix(string(text), missingSuffix)
	if f, ok := parseDataFile(name); ok {
		data, _, err := salvage.ReadFile(d.fs, d.path(f.name))
		switch {
		case oserror.IsNotExist(err) && open && needed:
			return &corruption{what: f.name + " is missing"}
		case oserror.IsNotExist(err):
		case err != nil:
			return err
		case f.kind == tableKind && salvage.CheckTable(data) != nil:
			return &corruption{what: "the table " + f.name + " is corrupt", opens: true}
		case f.kind == blobKind:
			if _, intact := salvage.Blob(data); !intact {
				return &corruption{what: "the blob file " + f.name + " is corrupt", opens: true}
			}
		}
	}
	return d.fs.Remove(d.path(suspectFile))
}
