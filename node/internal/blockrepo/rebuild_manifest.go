package blockrepo

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/node/internal/salvage"
)

// manifest is what the manifest of a corrupt database says about its files. A rebuild needs it because
// compactions set the sequence numbers of current values to zero, while older values keep theirs in
// the tables and logs that Pebble has not yet deleted or reused. The zero value knows nothing.
type manifest struct {
	used      map[uint64]bool    // the live tables and the unflushed logs
	lastTable uint64             // the highest number of a live table
	unread    []pebble.TableInfo // the live tables that have not been read in full
}

// readManifest returns the zero value if the manifest is unreadable.
func (d database) readManifest(lock *pebble.Lock) manifest {
	if pebbledb.CheckManifest(d.fs, d.dir) != nil {
		return manifest{}
	}
	fs := &manifestOnlyFS{FS: d.fs, opened: map[uint64]bool{}}
	tables, err := fs.liveTables(d.dir, lock)
	if err != nil { // it may have found the names of missing tables
		tables, err = fs.liveTables(d.dir, lock)
	}
	if err != nil {
		return manifest{}
	}
	m := manifest{used: fs.opened}
	for _, table := range tables {
		number := uint64(table.BackingSSTNum)
		m.used[number], m.lastTable, m.unread = true, max(m.lastTable, number), append(m.unread, table.TableInfo)
	}
	return m
}

// manifestOnlyFS lets Pebble open a database of which only the manifest is intact. It shows the logs and
// the options as empty.
type manifestOnlyFS struct {
	vfs.FS
	opened map[uint64]bool // the logs that Pebble has opened, which are the unflushed ones
	tables []string        // listed even if they are missing
}

// liveTables fails if a table is missing. Pebble then names its tables only in a text for debugging,
// from which they are added to m.tables.
func (m *manifestOnlyFS) liveTables(dir string, lock *pebble.Lock) (_ []pebble.SSTableInfo, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("read the manifest: %v", r)
		}
	}()
	o := pebbleOptions(new(atomic.Bool))
	o.FS, o.ReadOnly, o.Lock, o.Logger, o.DisableConsistencyCheck = m, true, lock, quietLogger{}, true
	db, err := pebble.Open(dir, o)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	levels, err := db.SSTables()
	if err != nil {
		for line := range strings.Lines(db.DebugString()) {
			if number, _, ok := strings.Cut(strings.TrimSpace(line), ":["); ok {
				m.tables = append(m.tables, number+"."+tableKind)
			}
		}
	}
	return slices.Concat(levels...), err
}

func (m *manifestOnlyFS) List(dir string) ([]string, error) {
	names, err := m.FS.List(dir)
	return slices.Compact(slices.Sorted(slices.Values(append(names, m.tables...)))), err
}

func (m *manifestOnlyFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	name := m.PathBase(path)
	if f, ok := parseDataFile(name); ok && f.kind == logKind {
		m.opened[f.number] = true
	} else if !strings.HasPrefix(name, "OPTIONS-") {
		return m.FS.Open(path, options...)
	}
	return vfs.NewMemFile(nil), nil
}

// obsolete reports whether a table or log has been replaced by live tables. One that is newer than all
// of those has not, and the manifest may have lost its end.
func (m *manifest) obsolete(f dataFile) bool {
	return f.kind != blobKind && f.number < m.lastTable && !m.used[f.number]
}

// markRead records that nothing in a file is lost.
func (m *manifest) markRead(f dataFile) {
	m.unread = slices.DeleteFunc(m.unread, func(table pebble.TableInfo) bool { return uint64(table.FileNum) == f.number })
}

// superseded reports whether an entry must yield to those in the live files. An entry of an obsolete
// file must, unless it may be the copy of a write in a live table that is unreadable.
func (m *manifest) superseded(f dataFile, e salvage.Entry) bool {
	return m.obsolete(f) && (e.Seq == 0 || !slices.ContainsFunc(m.unread, func(table pebble.TableInfo) bool {
		return uint64(table.SmallestSeqNum) <= e.Seq && e.Seq <= uint64(table.LargestSeqNum) &&
			bytes.Compare(table.Smallest.UserKey, e.Key) <= 0 && bytes.Compare(e.Key, table.Largest.UserKey) <= 0
	}))
}
