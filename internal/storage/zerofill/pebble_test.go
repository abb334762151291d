package zerofill

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFewSyncsGrowTheFile(t *testing.T) {
	const syncs = 200
	for step, want := range map[int]int{100: minSyncs, 16 << 10: minSyncs + 2, smallBytes + 1: syncs} {
		file, err := PebbleLogs(vfs.NewMem()).Create("000001.log", vfs.WriteCategoryUnspecified)
		check(t, err)
		size, grown := int64(0), 0
		for range syncs {
			_, err := file.Write(make([]byte, step))
			check(t, err)
			check(t, file.SyncData())
			info, err := file.Stat()
			if check(t, err); info.Size() > size {
				size, grown = info.Size(), grown+1
			}
		}
		if grown != want {
			t.Errorf("%d syncs of %d bytes grew the file, want %d", grown, step, want)
		}
	}
}

type failingFile struct{ err error }

func (f failingFile) WriteAt([]byte, int64) (int, error) { return 0, f.err }

func TestOnlyAFullDiskIsIgnored(t *testing.T) {
	for cause, want := range map[error]error{syscall.ENOSPC: nil, syscall.EIO: syscall.EIO} {
		tail := Tail{streak: minSyncs}
		tail.Wrote(0, 100)
		if err := tail.BeforeSync(failingFile{cause}); err != want {
			t.Errorf("%v: got %v", cause, err)
		}
	}
}

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}

// New, closed and reused logs keep every synced write, for a reader that knows nothing of the zeros.
func TestPowerCuts(t *testing.T) {
	open := func(fs vfs.FS) *pebble.DB {
		db, err := pebble.Open("", &pebble.Options{FS: fs, FormatMajorVersion: pebble.FormatNewest, MemTableSize: 256 << 10,
			Logger: quietLogger{pebble.DefaultLogger}, DisableAutomaticCompactions: true, L0StopWritesThreshold: 1000})
		check(t, err)
		return db
	}
	disk, random := vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 2))
	db := open(PebbleLogs(disk))
	defer db.Close()
	var values [][]byte
	for i := range 150 {
		values = append(values, bytes.Repeat([]byte{byte(i + 1)}, random.IntN(8000)))
		check(t, db.Set(fmt.Append(nil, i), values[i], pebble.Sync))
		check(t, db.Set([]byte("unsynced"), values[i], pebble.NoSync))
		restarted := open(disk.CrashClone(vfs.CrashCloneCfg{}))
		for k, want := range values {
			got, closer, err := restarted.Get(fmt.Append(nil, k))
			if err != nil || !bytes.Equal(got, want) {
				t.Fatalf("write %d after cut %d: %d bytes, %v", k, i, len(got), err)
			}
			check(t, closer.Close())
		}
		check(t, restarted.Close())
	}
}
