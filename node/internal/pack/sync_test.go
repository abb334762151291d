package pack

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// A crash loses only the last seconds of a long fetch that never calls Sync.
func TestCrashTakesTheLastSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewCrashableMem()
		s := open(t, fs)
		if err := atomicfile.SyncDir(fs, "/"); err != nil {
			t.Fatal(err)
		}
		put(t, s, 0, 20)
		time.Sleep(2 * maxSyncDelay)
		put(t, s, 20, 40) // the first of them triggers the sync
		crashed := fs.CrashClone(vfs.CrashCloneCfg{})
		shut(t, s)
		s = open(t, crashed)
		defer shut(t, s)
		has(t, s, 21, func(int) bool { return true })
		// The rest of that block's pack is indexed too, if evictOldFiles has synced it.
		last, err := s.find(blockOf(t, 20).Key)
		if err != nil {
			t.Fatal(err)
		}
		has(t, s, 40, func(i int) bool {
			at, err := s.find(blockOf(t, i).Key)
			return i <= 20 || err == nil && at.file == last.file
		})
	})
}
