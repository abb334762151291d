//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// uncommittedName is the name of the pin with which the leader's log ends.
const uncommittedName = "never acknowledged"

// recordedLogs describes three peers that were killed one after the other.
type recordedLogs struct {
	// The peers, by their index. Behind has missed acknowledged writes. Only the leader has the uncommitted pin.
	Behind, Current, Leader int
	Uncommitted             api.Cid
	Pins                    map[string]string // JSON by CID
	Files                   recordedFiles
}

func onAllPeers(string) map[string]string {
	return map[string]string{"CLUSTER_REPLICATION_MIN": "-1", "CLUSTER_REPLICATION_MAX": "-1"}
}

// Peers of a release that were killed with unequal logs agree after the upgrade, and have every acknowledged write.
// Only the peer with the longer log can win an election. So the first two peers to start decide whether the
// release's uncommitted command is applied or discarded.
func TestRecordedUnequalLogs(t *testing.T) {
	r := recording[recordedLogs]{kind: "logs", releases: allReleases, peers: []string{"a", "b", "c"}, settings: onAllPeers, write: recordLogs}
	r.each(t, func(t *testing.T, release string, c *testCluster, want recordedLogs) {
		want.check(t, c, want.Leader)
		again, _ := r.open(t, release)
		want.check(t, again, want.Current)
		again.noPanic()
	})
}

// check starts the peer that is behind together with the winner, and the third one after their election.
func (want recordedLogs) check(t *testing.T, c *testCluster, winner int) {
	defer c.killRunning()
	c.peers[want.Behind].start()
	c.peers[winner].start()
	c.peers[want.Behind].waitReady(startTime)
	eventually(t, startTime, "the peer that was behind applies the log", func(ctx context.Context) error {
		pins, err := c.peers[want.Behind].pinset(ctx)
		if _, applied := pins[want.Uncommitted.String()]; err != nil || applied != (winner == want.Leader) {
			return fmt.Errorf("the uncommitted pin is applied: %t, %v", applied, err)
		}
		delete(pins, want.Uncommitted.String())
		return samePins(want.Pins, pins)
	})
	c.startUpgraded()
	if winner == want.Leader {
		if pin, err := c.peers[want.Current].rest.Unpin(t.Context(), want.Uncommitted); err != nil || pin.Pin.Name != uncommittedName {
			t.Fatalf("the unpin of the uncommitted pin: %+v, %v", pin, err)
		}
	}
	c.checkPinset(want.Pins)
	var roots []api.Cid
	for id := range want.Files {
		roots = append(roots, api.NewCid(cid.MustParse(id)))
	}
	c.pinnedByAll(roots...)
	c.awaitSameHash()
	c.collect()
	for _, p := range c.peers {
		p.checkIntact()
	}
	want.Files.checkStored(t, c.peers...)
}

func recordLogs(t *testing.T, c *testCluster) recordedLogs {
	leader := c.leader()
	behind, current := c.followers()
	want := recordedLogs{Behind: slices.Index(c.peers, behind), Current: slices.Index(c.peers, current), Leader: slices.Index(c.peers, leader),
		Uncommitted: rawCid(t, 90, 0), Files: recordedFiles{}}
	add := func(name string, size int) api.Cid {
		params := api.NewAddParams()
		params.Name = name
		return want.Files.add(leader, size, params)
	}
	removed, renamed := add("removed", 10<<10), add("before", 600<<10)
	c.pinnedByAll(removed, renamed)

	behind.kill()
	add("missed", 300<<10)
	_, err := leader.rest.Pin(t.Context(), renamed, api.PinOptions{Name: "after", Metadata: map[string]string{"key": "value"}})
	if _, unpinErr := leader.rest.Unpin(t.Context(), removed); err != nil || unpinErr != nil {
		t.Fatal(err, unpinErr)
	}
	delete(want.Files, removed.String())
	want.Pins = c.samePinset(startTime)

	current.signal(syscall.SIGSTOP) // unlike after a kill, the leader does not notice at once
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err := leader.rest.Pin(ctx, want.Uncommitted, api.PinOptions{Name: uncommittedName}); err == nil {
		t.Fatal("a pin was acknowledged without a quorum")
	}
	c.killRunning()
	for _, p := range c.peers {
		if has := p.raftLogContains(t, uncommittedName); has != (p == leader) {
			t.Fatalf("%s is the leader, and the log of %s has the last pin: %t", leader.name, p.name, has)
		}
	}
	return want
}

func (p *testPeer) raftLogContains(t *testing.T, text string) bool {
	return slices.ContainsFunc(glob(t, p.dir, "raft/log/*.wal"), func(path string) bool {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return bytes.Contains(data, []byte(text))
	})
}
