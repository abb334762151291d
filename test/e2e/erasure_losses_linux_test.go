//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fourPlusTwo asks for stripes whose shards have the given size, or the default if it is 0.
func fourPlusTwo(shardSize uint64) api.AddParams {
	params := api.NewAddParams()
	params.Erasure, params.ShardSize = "4+2", shardSize
	return params
}

// withoutRepair adds the settings that keep a stripe degraded.
func withoutRepair(settings map[string]string) map[string]string {
	settings["CLUSTER_REPAIR_BELOW_MIN_GRACE"], settings["CLUSTER_REPAIR_BELOW_MAX_GRACE"] = "1h", "1h"
	return settings
}

// codedFile is a pin at 4+2.
type codedFile struct {
	root    api.Cid
	content []byte
}

// addCoded adds a file of a few stripes, and waits until they are complete.
func (c *testCluster) addCoded(seed byte) codedFile {
	f := codedFile{content: make([]byte, 5<<20+int(seed))}
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(f.content) // cannot fail
	f.root = c.peers[int(seed)%len(c.peers)].addRandom(seed, int64(len(f.content)), fourPlusTwo(600<<10))
	c.waitSurvives(f.root, 2)
	return f
}

// waitSurvives waits until a pin survives exactly n more failures.
func (c *testCluster) waitSurvives(root api.Cid, n int) {
	c.t.Helper()
	eventually(c.t, startTime, fmt.Sprintf("the pin survives %d failures", n), func(ctx context.Context) error {
		info, err := c.alive()[0].rest.Status(ctx, root, false)
		if err == nil && (info.Sharding == nil || info.Sharding.Survives != n) {
			return fmt.Errorf("its shards are %+v", info.Sharding)
		}
		return err
	})
}

// shards returns all shard pins, in the order of their CIDs.
func (c *testCluster) shards() (all []api.Pin) {
	for shard, err := range c.alive()[0].rest.Allocations(c.t.Context(), api.PinFilter{Types: []api.PinType{api.TypeShard}}) {
		if err != nil {
			c.t.Fatal(err)
		}
		all = append(all, shard)
	}
	return all
}

func (c *testCluster) checkUnmoved(before []api.Pin) {
	c.t.Helper()
	if !slices.EqualFunc(before, c.shards(), func(a, b api.Pin) bool { return a.Cid == b.Cid && a.Revision == b.Revision }) {
		c.t.Error("shards were reallocated")
	}
}

// byDataHeld returns the running peers other than spared, beginning with the one that has most bytes in data shards.
func (c *testCluster) byDataHeld(spared ...*testPeer) []*testPeer {
	held := map[peer.ID]uint64{}
	for _, shard := range c.shards() {
		if slices.Index(shard.Stripe.Shards, shard.Cid) < shard.Stripe.Erasure.Data() {
			held[shard.Allocations[0]] += shard.ShardSize
		}
	}
	peers := slices.DeleteFunc(c.alive(), func(p *testPeer) bool { return slices.Contains(spared, p) })
	slices.SortFunc(peers, func(a, b *testPeer) int { return cmp.Compare(held[b.id], held[a.id]) })
	return peers
}

// checkReadable reads a file through every running peer, with the routes in turn.
func (c *testCluster) checkReadable(f codedFile) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	for i, p := range c.alive() {
		route := readRoutes[i%len(readRoutes)]
		body := p.openRead(ctx, route, f.root)
		got, err := io.ReadAll(body)
		if body.Close(); err != nil || !bytes.Equal(got, f.content) {
			c.t.Fatalf("%s on %s: %d bytes, %v", route, p.name, len(got), err)
		}
	}
}

func (c *testCluster) startAgain(peers ...*testPeer) {
	for _, p := range peers {
		p.start()
	}
	c.waitHealthy()
}

// INV-BYTES: without three shards of a stripe, a read stops with an error that names them.
func TestErasureNamesLostShards(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 7, nil)
	f := c.addCoded(1)
	shards := c.shards() // a list needs a quorum
	lost := c.killThreeOfAStripe(c.pinnedHolders(f.root)[0])
	c.waitSurvives(f.root, -1)
	for _, p := range c.alive() {
		got, problem, err := p.ctl(time.Minute, "cat", f.root.String())
		if exitCode(err) <= 0 || !bytes.HasPrefix(f.content, []byte(got)) {
			t.Errorf("cat on %s gave %d bytes, which must be correct, and %v", p.name, len(got), err)
		}
		status, _, _ := p.ctl(time.Minute, "status", f.root.String())
		for command, text := range map[string]string{"cat": problem, "status": status} {
			if named := namedShards(text, shards, lost); named < 3 {
				t.Errorf("%s on %s names %d lost shards: %s", command, p.name, named, text)
			}
		}
	}
	c.startAgain(lost...)
	c.waitSurvives(f.root, 2)
	c.checkReadable(f)
	c.noPanic()
}

// killThreeOfAStripe kills the holders of three data shards of a full stripe, which may leave no quorum.
func (c *testCluster) killThreeOfAStripe(spared *testPeer) (lost []*testPeer) {
	stripe := slices.MaxFunc(c.shards(), func(a, b api.Pin) int { return cmp.Compare(a.ShardSize, b.ShardSize) }).Stripe
	for _, shard := range stripe.Shards {
		if p := c.holders(shard, 1)[0]; p != spared && len(lost) < 3 {
			lost = append(lost, p)
		}
	}
	for _, p := range lost {
		p.kill()
	}
	return lost
}

// namedShards counts the shards of the given peers that text mentions.
func namedShards(text string, shards []api.Pin, peers []*testPeer) (n int) {
	for _, shard := range shards {
		if strings.Contains(text, shard.Cid.String()) && slices.ContainsFunc(peers, func(p *testPeer) bool { return shard.AllocatedTo(p.id) }) {
			n++
		}
	}
	return n
}

// With default settings, a peer that restarts keeps its shards. When two are down, repair begins at once.
// TestStripeMovesNothingInRestarts simulates longer restarts.
func TestErasureRestartAndRepair(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 7, nil)
	f := c.addCoded(1)
	away := c.byDataHeld(c.byDataHeld(c.pinnedHolders(f.root)...)...)[0] // it holds the root too
	shards, pins := c.shards(), c.samePinset(startTime)
	away.kill()
	pause(t.Context(), time.Duration(sized(10, 60))*time.Second)
	c.waitSurvives(f.root, 1)
	c.startAgain(away)
	c.waitSurvives(f.root, 2)
	c.checkUnmoved(shards)
	if err := samePins(pins, c.samePinset(startTime)); err != nil {
		t.Error(err)
	}

	for _, p := range c.byDataHeld()[:2] {
		p.kill()
	}
	c.waitSurvives(f.root, 1)
	c.waitHealthy()
	c.byDataHeld()[0].kill() // the third loss, which only a repaired stripe survives
	c.checkReadable(f)
	c.noPanic()
}
