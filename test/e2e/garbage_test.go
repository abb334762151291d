//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Garbage that was added to all peers goes from one after the other, and the error stream
// tells how much.
func TestGarbage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 3, 3
	file, err := c.peers[0].addBytes(t.Context(), bytes.Repeat([]byte("nobody needs it"), 100_000), params)
	if err != nil {
		t.Fatal(err)
	}
	c.copies(t, time.Minute, 3)
	if _, err := c.peers[0].rest.Unpin(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	for _, p := range c.peers { // no longer pinned is not yet let go of
		waitStatus(t, p, file, api.StatusUnpinned)
	}
	out, told, err := c.peers[0].ctl(time.Minute, "ipfs", "gc")
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, told)
	}
	t.Log("\n" + told)
	for _, p := range c.peers {
		if !strings.Contains(out, p.name) || !regexp.MustCompile(p.name+` collects its garbage(, then peer\d( and 1 more)?)?\n`+p.name+`: \d+ blocks removed, 1\.4 MiB freed\n`).MatchString(told) {
			t.Errorf("of %s nothing is told:\n%s%s", p.name, out, told)
		}
	}
	var left api.GlobalRepoGC
	if err := json.Unmarshal([]byte(c.peers[1].mustCtl(time.Minute, "--enc", "json", "ipfs", "gc")), &left); err != nil || len(left.PeerMap) != 3 {
		t.Errorf("%d peers, %v", len(left.PeerMap), err)
	}
	for id, one := range left.PeerMap {
		if len(one.Keys) > 0 || one.Error != "" {
			t.Errorf("%s still had %d blocks: %s", id, len(one.Keys), one.Error)
		}
	}
}
