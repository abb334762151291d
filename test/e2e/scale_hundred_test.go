//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	manyCopies = 3                // of each pin in TestManyPeers
	manyBatch  = 10_000           // the most pins that it writes at once
	manySeed   = 4                // of its CIDs
	manyLimit  = 30 * time.Minute // for each of its steps
)

// TestManyPeers joins MANY_PEERS peers (default 8) and makes MANY_PINS pins (default 50 per peer) with
// three copies each. It then kills a tenth of the peers, among them a voter, and waits until every pin
// has three complete copies on the others. It logs times and resource use.
//
// MANY_FETCHED of the pins (default 200) are blocks that the holders fetch. The others contain their
// block in the CID: fetches between all pairs of 100 peers need more than two cores.
func TestManyPeers(t *testing.T) {
	t.Parallel()
	peers := int(envNumber(t, "MANY_PEERS", 8))
	pins := envNumber(t, "MANY_PINS", 50*uint64(peers))
	if peers < 6 {
		t.Fatal("set MANY_PEERS to 6 or more")
	}
	lap := stopwatch(t)
	c := newLargeCluster(t, "", peers)
	lap(fmt.Sprintf("%d peers have joined", peers))
	c.logTotals("joined")

	source := c.peers[peers-1]
	// Among more than ten peers, voters and the source of all content need more than an equal share of the machine.
	for _, p := range c.peers[votersAmong(peers) : peers-1] {
		if peers <= 10 {
			break
		}
		if err := syscall.Setpriority(syscall.PRIO_PGRP, p.cmd.Process.Pid, 19); err != nil {
			t.Fatal(err)
		}
	}
	fetched := min(pins, envNumber(t, "MANY_FETCHED", 200))
	source.pinInBatches(0, fetched, rawCid, source.addChunks(fetched))
	lap(fmt.Sprintf("all copies of %d blocks are fetched", fetched))
	source.pinInBatches(fetched, pins, inlineCid, nil)
	lap(fmt.Sprintf("all copies of %d pins are complete", pins))
	c.logTotals("filled")
	before := c.allocations(source)

	lost := c.killTenth(source)
	source.waitReplicas(pins) // a pin that lost all its holders lists them until repair.below_max_grace is over
	lap(fmt.Sprintf("%d peers are lost and their pins repaired", len(lost)))
	c.logTotals("repaired")

	after, moved := c.allocations(source), 0
	for id, was := range before {
		now := after[id]
		switch affected := slices.ContainsFunc(was, func(p peer.ID) bool { return lost[p] }); {
		case len(now) != len(was) || slices.ContainsFunc(now, func(p peer.ID) bool { return lost[p] }):
			t.Fatalf("INV-REPLICAS: %s is held by %v", id, now)
		case affected:
			moved++
		case !slices.Equal(now, was):
			t.Fatalf("%s was on no lost peer, and moved from %v to %v", id, was, now)
		}
	}
	t.Logf("%d of %d pins have moved", moved, len(before))
	eventually(t, startTime, "one pinset", func(context.Context) error {
		want := source.mustService("state", "hash")
		for _, p := range c.alive() {
			if got := p.mustService("state", "hash"); got != want {
				return fmt.Errorf("INV-HASH: %s has %s, and %s has %s", p.name, got, source.name, want)
			}
		}
		return nil
	})
	c.noPanic()
}

// addChunks adds a file of n 16-byte blocks to this peer alone, and returns its node's addresses.
func (p *testPeer) addChunks(n uint64) []multiaddr.Multiaddr {
	p.t.Helper()
	var content bytes.Buffer
	for i := range n {
		_ = binary.Write(&content, binary.BigEndian, [2]uint64{manySeed, i}) // never fails
	}
	params := api.NewAddParams()
	params.Chunker, params.RawLeaves, params.CidVersion = "size-16", true, 1
	params.ReplicationFactorMin, params.ReplicationFactorMax, params.UserAllocations = 1, 1, []peer.ID{p.id}
	if _, err := p.addBytes(p.t.Context(), content.Bytes(), params); err != nil {
		p.t.Fatal(err)
	}
	id, err := p.rest.ID(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	return id.IPFS.Addresses
}

// pinInBatches grows the pinset from done to n pins. It waits for the copies after each of a series
// of growing batches, so that the peers do not all open their connections at once.
func (p *testPeer) pinInBatches(done, n uint64, cidOf func(testing.TB, uint64, uint64) api.Cid, origins []multiaddr.Multiaddr) {
	p.t.Helper()
	options := api.PinOptions{ReplicationFactorMin: manyCopies, ReplicationFactorMax: manyCopies, Origins: origins}
	for done < n {
		end := min(n, done+min(max(done, 25), manyBatch))
		lines := func(yield func(api.BulkLine) bool) {
			for i := done; i < end && yield(api.BulkLine{Cid: cidOf(p.t, manySeed, i), Options: options}); i++ {
			}
		}
		for result, err := range p.rest.Bulk(p.t.Context(), lines, "") {
			if err != nil || result.Err != nil {
				p.t.Fatal(err, result.Err)
			}
		}
		p.waitReplicas(end)
		done = end
	}
}

// waitReplicas waits until, in this peer's overview, the copies of so many pins are all complete
// on peers that are up. It logs the progress.
func (p *testPeer) waitReplicas(pins uint64) {
	p.t.Helper()
	want := manyCopies*pins + 1 // and the file that has the blocks
	logged := time.Now()
	eventually(p.t, manyLimit, fmt.Sprint(want, " complete copies"), func(ctx context.Context) error {
		pause(ctx, time.Second)
		overview, err := p.rest.Overview(ctx, api.HistoryNone)
		if err != nil {
			return err
		}
		if overview.Replicas == (api.ReplicaCounts{Allocated: want, Pinned: want}) {
			return nil
		}
		if time.Since(logged) > 15*time.Second {
			p.t.Logf("%+v; %s", overview.Replicas, overview.Health.Summary)
			logged = time.Now()
		}
		return fmt.Errorf("%+v", overview.Replicas)
	})
}

// killTenth kills a voter that does not lead, and learners other than spared until a tenth of the
// peers is lost. It returns once spared knows that they are down.
func (c *testCluster) killTenth(spared *testPeer) (lost map[peer.ID]bool) {
	c.t.Helper()
	overview, err := spared.rest.Overview(c.t.Context(), api.HistoryNone)
	if err != nil {
		c.t.Fatal(err)
	}
	lost, left := map[peer.ID]bool{}, map[string]int{"voter": 1, "learner": len(c.peers)/10 - 1}
	for _, member := range overview.Peers {
		if member.ID != spared.id && left[member.Role] > 0 {
			left[member.Role]--
			lost[member.ID] = true
			c.peers[slices.IndexFunc(c.peers, func(p *testPeer) bool { return p.id == member.ID })].kill()
		}
	}
	eventually(c.t, startTime, "the lost peers are down", func(ctx context.Context) error {
		overview, err := spared.rest.Overview(ctx, api.HistoryNone)
		for _, member := range overview.Peers {
			if lost[member.ID] && member.State != api.PeerDown {
				return fmt.Errorf("%s is %s", member.Name, member.State)
			}
		}
		return err
	})
	return lost
}

// logTotals logs the resources that the running peers have used, and the Raft term.
func (c *testCluster) logTotals(when string) {
	c.t.Helper()
	cpu, rss, alive := time.Duration(0), int64(0), c.alive()
	for _, p := range alive {
		cpu, rss = cpu+p.cpuTime(), rss+p.rss()
	}
	id, err := alive[0].rest.ID(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Logf("%s: %s of CPU in all, %d MiB per peer, %d connections, Raft term %d",
		when, cpu, rss>>20/int64(len(alive)), c.connections(), id.Term)
}
