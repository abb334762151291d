package diskmonitor

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// On a hung network mount every call blocks, and not only the writes.
func TestHungMountIsTimed(t *testing.T) {
	own, err := deviceOf(t.TempDir())
	if err != nil || own == (vfs.DeviceID{}) {
		t.Fatalf("the device is %v (%v)", own, err)
	}
	for _, mount := range []string{"peer/raft", "peer/state", "repository"} {
		synctest.Test(t, func(t *testing.T) {
			var hung atomic.Bool
			access := func(dir string) error {
				if strings.HasPrefix(dir, mount) && hung.Load() {
					<-t.Context().Done()
				}
				return nil
			}
			m := &Monitor{dir: "peer", repository: "repository", health: sickness.NewLocal(), probe: access,
				device: func(dir string) (vfs.DeviceID, error) {
					if strings.HasPrefix(dir, mount) {
						return vfs.DeviceID{}, access(dir)
					}
					return own, nil
				}}
			go m.timeWrites(t.Context())
			time.Sleep(time.Minute + time.Second)
			hung.Store(true)
			for range 10 {
				time.Sleep(time.Second)
				m.health.Disks() // a write ages between readings
			}
			if v := m.health.Disks(); !sickness.Stalled(v) || !strings.HasPrefix(v.DiskPath, mount) {
				t.Errorf("with %s hung, the vitals are %+v", mount, v)
			}
		})
	}
}
