//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recordedSnapshot is a peer with pins from before and after its Raft snapshot.
type recordedSnapshot struct {
	Pins  map[string]string // JSON by CID
	Files recordedFiles
}

// A peer opens with the Raft snapshot of a release. If it has lost its pinset, it rebuilds that from the snapshot and the log.
func TestRecordedSnapshot(t *testing.T) {
	r := recording[recordedSnapshot]{kind: "snapshot", releases: allReleases, peers: []string{"old"}, write: recordSnapshot}
	r.each(t, func(t *testing.T, release string, intact *testCluster, want recordedSnapshot) {
		rebuilt, _ := r.open(t, release)
		if err := os.RemoveAll(filepath.Join(rebuilt.peers[0].dir, "state")); err != nil {
			t.Fatal(err)
		}
		for _, c := range []*testCluster{intact, rebuilt} {
			c.startUpgraded()
			c.checkPinset(want.Pins)
			c.collect()
			want.Files.checkStored(t, c.peers...)
			c.peers[0].checkIntact()
			c.killRunning()
		}
	})
}

func recordSnapshot(t *testing.T, c *testCluster) recordedSnapshot {
	p, files := c.peers[0], recordedFiles{}
	files.add(p, 4<<10, api.NewAddParams())
	renamed := files.add(p, 4<<10, api.NewAddParams())
	// The size of the log starts a snapshot. Few large entries that compress well keep the recording small.
	large, writes := map[string]string{"padding": strings.Repeat("x", 15<<10)}, 0
	eventually(t, startTime, "a snapshot", func(ctx context.Context) error {
		for range 50 {
			writes++
			if _, err := p.rest.Pin(ctx, renamed, api.PinOptions{Name: fmt.Sprint(writes), Metadata: large}); err != nil {
				return err
			}
		}
		found, err := filepath.Glob(filepath.Join(p.dir, "raft", "snapshots", "[^t]*")) // tmp-… is still being written
		if len(found) == 0 {
			return fmt.Errorf("there is none after %d writes: %v", writes, err)
		}
		return nil
	})
	files.add(p, 4<<10, api.NewAddParams())
	return recordedSnapshot{Pins: c.samePinset(startTime), Files: files}
}
