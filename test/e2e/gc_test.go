//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// GC runs on one peer after another, and stderr reports the space freed.
func TestGC(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 3, 3
	file, err := c.peers[0].addBytes(t.Context(), bytes.Repeat([]byte("nobody needs it"), 100_000), params)
	if err != nil {
		t.Fatal(err)
	}
	c.waitCopies(t, time.Minute, 3)
	if _, err := c.peers[0].rest.Unpin(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	for _, p := range c.peers { // wait until each peer has released the blocks
		waitStatus(t, p, file, api.StatusUnpinned)
	}
	out, told, err := c.peers[0].ctl(time.Minute, "ipfs", "gc")
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, told)
	}
	t.Log("\n" + told)
	for _, p := range c.peers {
		if !strings.Contains(out, p.name) || !regexp.MustCompile(`running GC on `+p.name+`(, then peer\d( and 1 more)?)?\n`+p.name+`: \d+ blocks removed, 1\.[34] MiB freed\n`).MatchString(told) {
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

// GC keeps blocks that a slow holder has yet to fetch from this peer, however they arrived
// (INV-KEPT, INV-SOURCE). Once the holder has them, they are garbage.
func TestGCKeepsBlocksBeingFetched(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	source, slow := c.peers[0], c.join("slow", map[string]string{"CLUSTER_PINS_BYTES_PER_SECOND": "64KiB"})
	slow.waitReady(startTime)
	c.waitHealthy()
	id, err := slow.rest.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	add := func(seed byte, change func(*api.AddParams)) api.Cid {
		t.Helper()
		content, params := make([]byte, 8<<20), api.NewAddParams()
		_, _ = rand.NewChaCha8([32]byte{seed}).Read(content) // never fails
		params.Local, params.ReplicationFactorMin, params.ReplicationFactorMax = true, 1, 1
		change(&params)
		root, err := source.addBytes(t.Context(), content, params)
		if err != nil {
			t.Fatal(err)
		}
		return root
	}
	local := add(1, func(p *api.AddParams) { p.UserAllocations = []peer.ID{id.ID} })
	later := add(2, func(p *api.AddParams) { p.NoPin = true })
	source.mustCtl(time.Minute, "pin", "add", "--replication", "1", "--allocs", id.ID.String(), later.String())
	garbage := add(3, func(p *api.AddParams) { p.NoPin = true })
	collect := func() (blocks int) {
		t.Helper()
		var gc api.GlobalRepoGC
		if err := json.Unmarshal([]byte(source.mustCtl(time.Minute, "--enc", "json", "ipfs", "gc", "--local")), &gc); err != nil {
			t.Fatal(err)
		}
		for _, one := range gc.PeerMap {
			blocks += len(one.Keys)
		}
		return blocks
	}
	// Each file has 33 blocks. A few may stay by chance.
	if blocks := collect(); blocks < 25 || blocks > 36 {
		t.Fatalf("%d blocks are removed, want those of %s alone", blocks, garbage)
	}
	slow.kill()
	delete(slow.env, "CLUSTER_PINS_BYTES_PER_SECOND")
	slow.startReady()
	waitStatus(t, slow, local, api.StatusPinned)
	waitStatus(t, slow, later, api.StatusPinned)
	c.waitHealthy()
	if blocks := collect(); blocks < 25 {
		t.Errorf("%d blocks are removed, want those of %s", blocks, later)
	}
}
