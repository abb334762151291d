package blockrepo

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

const ownPacks = dbPath + packsSuffix

// save copies directories of the closed repository, and returns a function that puts the copies in their place.
func (m *machine) save(dirs ...string) (restore func()) {
	m.close()
	saved := vfs.NewMem()
	clone := func(from, to vfs.FS) {
		for _, dir := range dirs {
			m.must(to.RemoveAll(dir))
			_, err := vfs.Clone(from, to, dir, dir)
			m.must(err)
		}
	}
	clone(m.mem, saved)
	return func() { m.close(); clone(saved, m.mem) }
}

// remove deletes the files of a directory that have a suffix.
func (m *machine) remove(dir, suffix string) {
	m.close()
	names, err := m.mem.List(dir)
	m.must(err)
	for _, name := range names {
		if strings.HasSuffix(name, suffix) {
			m.must(m.mem.Remove(m.mem.PathJoin(dir, name)))
		}
	}
}

// Only a database that has lost durable writes counts as older. That survives a restart, and changes the ID.
func TestOlderDatabase(t *testing.T) {
	for name, test := range map[string]struct {
		saved []string // go back in time
		then  func(m *machine)
		older bool
	}{
		"nothing":            {},
		"database":           {saved: []string{dbPath}, older: true},
		"repository":         {saved: []string{dbPath, ownPacks}, older: true},
		"disk":               {saved: []string{"/a"}},
		"own packs":          {saved: []string{ownPacks}},
		"everything":         {saved: []string{dbPath, ownPacks, "/a", "/b"}},
		"lost log":           {then: (*machine).loseLog, older: true},
		"empty":              {then: func(m *machine) { m.remove(dbPath, "") }, older: true},
		"lost registry":      {then: func(m *machine) { m.remove("/", diskset.RegistryFile) }},
		"no stamps":          {then: func(m *machine) { m.removeStamps() }},
		"empty, no stamps":   {then: func(m *machine) { m.removeStamps(); m.remove(dbPath, "") }, older: true},
		"an earlier release": {then: (*machine).writeWithoutStamps},
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, func(m *machine) {
				m.open("/a", "/b")
				m.write(8)
				m.must(WriteSynced(m.Context(), m.store, RepoIDKey, []byte("id")))
				restore := m.save(test.saved...)
				m.open("/a", "/b")
				m.write(8)
				if restore(); test.then != nil {
					test.then(m)
				}
				for range 2 {
					m.open("/a", "/b")
					if _, err := m.store.Get(m.Context(), RepoIDKey); m.disks.Unreported() != test.older || (err != nil) != test.older {
						m.Errorf("the database counts as older: %t; its ID is read with %v", m.disks.Unreported(), err)
					}
				}
			})
		})
	}
}

func (m *machine) loseLog() {
	m.open("/a", "/b")
	m.write(1)
	crashed := m.mem.CrashClone(vfs.CrashCloneCfg{})
	m.close()
	m.mem = crashed
	m.remove(dbPath, ".log")
}

func (m *machine) removeStamps() {
	for _, dir := range []string{ownPacks, "/a", "/b"} {
		m.remove(dir, ".stamp")
	}
}

// writeWithoutStamps stores a block as a release without stamps does.
func (m *machine) writeWithoutStamps() {
	m.open("/a", "/b")
	m.put(m.blocks)
	m.must(errors.Join(m.disks.store.syncPacks(m.Context()), m.disks.store.db.DB.LogData(nil, pebble.Sync)))
}

// A disk that was absent when the database went back shows that on its return, however much was written since.
func TestOlderDatabaseThanReturningDisk(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a")
		m.write(1)
		restore := m.save(dbPath, ownPacks)
		m.open("/a")
		m.write(1)
		restore()
		m.unmount("/a")
		m.open("/a", "/b")
		for range 5 {
			m.write(1)
		}
		before := m.disks.Unreported()
		m.mount("/a", "/a")
		if m.wait(); before || !m.disks.Unreported() {
			t.Errorf("the database counts as older: %t before the return, %t after it", before, m.disks.Unreported())
		}
	})
}

// No crash makes the database count as older.
func TestCrashLeavesDatabaseCurrent(t *testing.T) {
	onMachine(t, func(m *machine) {
		cuts := make(chan *vfs.MemFS, 5000)
		m.open("/a", "/b")
		m.inject.Store(new(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				seed := uint64(len(cuts))
				cuts <- m.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(seed % 3 * 50), RNG: rand.New(rand.NewPCG(seed, 1))})
			}
			return nil
		}))
		for range 3 {
			m.write(2)
		}
		m.must(m.disks.store.CollectGarbage(m.Context()))
		m.inject.Store(nil)
		for len(cuts) > 0 {
			m.close()
			m.mem = <-cuts
			if m.open("/a", "/b"); m.disks.Unreported() {
				t.Fatalf("the database counts as older %d writes before the end", len(cuts))
			}
		}
	})
}
