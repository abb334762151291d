package scratch

import (
	"bytes"
	"encoding/binary"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
)

func key(i int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(i)) }

func TestTable(t *testing.T) {
	const keys = 10_000 // more than a memtable holds
	fs := vfs.NewMem()
	table := NewDir(fs, "scratch").Create()
	for i := range keys {
		table.Insert(key(i*7%keys), bytes.Repeat(key(i*7%keys), 250))
	}
	next := 5
	for k, value := range table.Scan(key(next), key(keys-5)) {
		if found, _ := table.Find(k); !bytes.Equal(k, key(next)) || !bytes.HasPrefix(value, k) || !bytes.Equal(found, value) {
			t.Fatalf("entry %d is wrong", next)
		}
		next++
	}
	if _, found := table.Find(key(keys)); found || next != keys-5 || table.Err() != nil {
		t.Errorf("scanned up to %d; found an absent key: %t; %v", next, found, table.Err())
	}
	table.Close()
	if left, _ := fs.List("scratch"); len(left) > 0 {
		t.Errorf("%s is left", left)
	}
}

func TestFullDisk(t *testing.T) {
	table := NewDir(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") {
			return syscall.ENOSPC
		}
		return nil
	})), "scratch").Create()
	defer table.Close()
	for i := range 1000 {
		table.Put(key(i), make([]byte, 32<<10))
	}
	if err := table.Err(); api.CodeOf(err) != api.CodeNoSpace {
		t.Errorf("error %v", err)
	}
}

func TestClearAfterACrash(t *testing.T) {
	fs := vfs.NewCrashableMem()
	old := NewDir(fs, "scratch").Create()
	defer old.Close()
	dir := NewDir(fs.CrashClone(vfs.CrashCloneCfg{}), "scratch")
	if err := dir.Clear(); err != nil {
		t.Fatal(err)
	}
	table := dir.Create()
	defer table.Close()
	if err := table.Err(); err != nil {
		t.Error(err)
	}
}

// fill writes that many MiB with scattered keys, or until the table fails.
func fill(table *Table, mib int) error {
	value := make([]byte, 32<<10)
	for i := 0; i < 32*mib && table.Err() == nil; i++ {
		table.Put(key(i*2654435761), value)
	}
	return table.Err()
}

type sizedFS struct {
	vfs.FS
	free uint64
}

const diskBytes = 1 << 40

func (f *sizedFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: f.free, TotalBytes: diskBytes}, nil
}

func TestFreeSpaceFloor(t *testing.T) {
	fs := &sizedFS{vfs.NewMem(), reserve.Headroom(diskBytes) - 1}
	table := NewDir(fs, "scratch").Create()
	defer table.Close()
	if err := fill(table, 2); err != nil {
		t.Errorf("on a disk that is full of blocks: %v", err)
	}
	fs.free = reserve.MinFree
	if err := fill(table, 2); api.CodeOf(err) != api.CodeNoSpace {
		t.Errorf("below the floor: %v", err)
	}
}

// The read fails only once the writer waits for the compaction.
func TestFailedCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		table := NewDir(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind != errorfs.OpFileReadAt || !strings.HasSuffix(op.Path, ".sst") || time.Since(start) > time.Minute {
				return nil
			}
			time.Sleep(time.Second)
			return syscall.EIO
		})), "scratch").Create()
		defer table.Close()
		if err := fill(table, 200); api.CodeOf(err) != api.CodeUnavailable || time.Since(start) > time.Minute {
			t.Errorf("after %s: %v", time.Since(start), err)
		}
	})
}
