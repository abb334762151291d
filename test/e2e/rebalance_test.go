//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	rebalancePins    = 200
	rebalancePinSize = 100_000 // per pin
)

// Three peers rebalance onto a new one, which is then drained. The leader is killed during each
// operation. The next leader continues, no copy moves twice, and none is removed before its
// replacement is complete (INV-DRAIN).
func TestMovesWhileTheLeaderIsKilled(t *testing.T) {
	t.Parallel()
	settings := map[string]string{"CLUSTER_IPFS_STORAGE_MAX": "100MB", "CLUSTER_REPAIR_PINS_PER_SECOND": "15"}
	c := newCluster(t, 3, settings)
	contents := c.pinParts()
	added := c.join("peer3", settings)
	added.waitReady(startTime)
	c.waitHealthy()

	w := c.watchMoves()
	eventually(t, time.Minute, "a rebalance", func(ctx context.Context) error {
		out, err := c.peers[0].rest.Rebalance(ctx, api.RebalanceRequest{Begin: true})
		if err == nil && !out.Running {
			err = errors.New(out.Note)
		}
		return err
	})
	w.killInTheMiddle()
	const lastMoves = 3
	eventually(t, 2*time.Minute, "the peers to be equally full", func(ctx context.Context) error {
		out, err := c.peers[0].rest.Rebalance(ctx, api.RebalanceRequest{})
		if err == nil && out.Running && (out.PinsToMove == nil || *out.PinsToMove > lastMoves) {
			err = fmt.Errorf("%+v", out)
		}
		return err
	})
	underWay := 0 // cancel may abort these moves too
	for _, holders := range c.allocations(c.leader()) {
		if len(holders) > 2 {
			underWay++
		}
	}
	c.peers[0].mustCtl(time.Minute, "rebalance", "cancel") // otherwise the last moves would wait for a target
	if moved := w.end(lastMoves + underWay); moved < rebalancePins/4 {
		t.Errorf("%d pins moved to a peer that was empty", moved)
	}

	w = c.watchMoves()
	others := slices.DeleteFunc(slices.Clone(c.peers), func(p *testPeer) bool { return p == added })
	others[0].mustCtl(time.Minute, "peers", "drain", added.id.String())
	w.killInTheMiddle()
	others[0].mustCtl(2*time.Minute, "peers", "drain", "--wait", added.id.String())
	w.end(0)
	added.kill()
	others[1].mustCtl(time.Minute, "peers", "rm", added.id.String())
	c.peers = others
	for id, holders := range c.allocations(others[0]) {
		for _, p := range others {
			if !slices.Contains(holders, p.id) {
				continue
			}
			if got, err := p.cat(t.Context(), id); err != nil || !bytes.Equal(got, contents[id]) {
				t.Fatalf("%s on %s: %d bytes, %v", id, p.name, len(got), err)
			}
		}
	}
	c.noPanic()
}

// pinParts pins each chunk of a file with two replicas, and nothing else.
func (c *testCluster) pinParts() map[string][]byte {
	c.t.Helper()
	random, content := rand.New(rand.NewPCG(4, 4)), make([]byte, rebalancePins*rebalancePinSize)
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	params := api.NewAddParams()
	params.Chunker, params.RawLeaves, params.CidVersion = fmt.Sprintf("size-%d", rebalancePinSize), true, 1
	file, err := c.peers[0].addBytes(c.t.Context(), content, params)
	if err != nil {
		c.t.Fatal(err)
	}
	parts, lines := map[string][]byte{}, []api.BulkLine{}
	for part := range slices.Chunk(content, rebalancePinSize) {
		hash, err := multihash.Sum(part, multihash.SHA2_256, -1)
		if err != nil {
			c.t.Fatal(err)
		}
		id := api.NewCid(cid.NewCidV1(cid.Raw, hash))
		parts[id.String()] = part
		lines = append(lines, api.BulkLine{Cid: id, Options: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2}})
	}
	for result, err := range c.peers[0].rest.Bulk(c.t.Context(), slices.Values(lines), "") {
		if err != nil || result.Err != nil {
			c.t.Fatal(err, result.Err)
		}
	}
	c.waitCopies(c.t, 2*time.Minute, 2*rebalancePins+2) // plus the file's two copies
	if _, err := c.peers[0].rest.Unpin(c.t.Context(), file); err != nil {
		c.t.Fatal(err)
	}
	for _, p := range c.peers { // wait until each peer has released the blocks
		waitStatus(c.t, p, file, api.StatusUnpinned)
	}
	c.peers[0].mustCtl(time.Minute, "ipfs", "gc")
	return parts
}

// moves tracks pins that move between peers.
type moves struct {
	c    *testCluster
	stop func()

	mu       sync.Mutex
	before   map[string][]peer.ID
	seen     map[string]map[peer.ID]bool // the peers that each pin has been allocated to
	moved    map[string][]peer.ID        // current holders of the pins that left a peer
	unproven map[string]bool             // moved pins whose holders have not all reported a complete copy
}

// watchMoves polls all pins until end is called.
func (c *testCluster) watchMoves() *moves {
	c.t.Helper()
	w := &moves{c: c, before: c.allocations(c.leader()), seen: map[string]map[peer.ID]bool{}, moved: map[string][]peer.ID{}, unproven: map[string]bool{}}
	ctx, cancel := context.WithCancel(c.t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctx.Err() == nil {
			for _, p := range c.peers {
				w.poll(ctx, p)
				pause(ctx, pollInterval)
			}
		}
	})
	w.stop = func() { cancel(); watching.Wait() }
	return w
}

// poll reads the allocations from one peer, which may be down. Once a pin has left a peer, its
// holders must have complete copies.
func (w *moves) poll(ctx context.Context, via *testPeer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for pin, err := range via.rest.Allocations(ctx, api.PinFilter{}) {
		if err != nil {
			return
		}
		id, holders := pin.Cid.String(), slices.Sorted(slices.Values(pin.Allocations))
		if w.seen[id] == nil {
			w.seen[id] = map[peer.ID]bool{}
		}
		for _, holder := range holders {
			w.seen[id][holder] = true
		}
		if len(holders) == pin.ReplicationFactorMax && !slices.Equal(holders, w.before[id]) && !slices.Equal(holders, w.moved[id]) {
			w.moved[id], w.unproven[id] = holders, true
		}
		if w.unproven[id] {
			w.verify(ctx, pin.Cid)
		}
	}
}

// verify checks that the holders of a moved pin have it.
func (w *moves) verify(ctx context.Context, id api.Cid) {
	proven := true
	for _, p := range w.c.peers {
		if !slices.Contains(w.moved[id.String()], p.id) {
			continue
		}
		switch short, err := p.status(ctx, id); {
		case err != nil || short.Status == api.StatusClusterError:
			proven = false // it is starting; retry later
		case short.Status != api.StatusPinned:
			proven = false // it may not know the pin yet, or may have released it
			if _, err := p.cat(ctx, id.String()); err == nil {
				continue // it was killed before it recorded the status
			}
			if pin, err := p.rest.Allocation(ctx, id); err == nil && pin.AllocatedTo(p.id) && len(pin.Allocations) == pin.ReplicationFactorMax {
				w.c.t.Errorf("INV-DRAIN: %s has left a peer, and %s says %s", id, p.name, short.Status)
			}
		}
	}
	w.unproven[id.String()] = !proven
}

func (w *moves) count() (moved int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.moved)
}

// killInTheMiddle kills the leader after the first moves, and restarts it once there is a new leader.
func (w *moves) killInTheMiddle() {
	w.c.t.Helper()
	eventually(w.c.t, time.Minute, "the first pins to move", func(context.Context) error {
		if w.count() == 0 {
			return errors.New("none did")
		}
		return nil
	})
	leader := w.c.leader()
	leader.kill()
	early := w.count()
	w.c.leader()
	leader.startReady()
	w.c.t.Logf("the leader was killed when %d pins had moved", early)
}

// end stops watching when no move is in progress, and returns the number of moved pins. Up to
// calledOff moves may have been cancelled midway.
func (w *moves) end(calledOff int) int {
	w.c.t.Helper()
	var after map[string][]peer.ID
	eventually(w.c.t, time.Minute, "all pins to be on two peers, which say that they have them", func(context.Context) error {
		after = w.c.allocations(w.c.leader())
		for id, now := range after {
			if len(now) != 2 {
				return fmt.Errorf("%s is on %v", id, now)
			}
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if slices.Contains(slices.Collect(maps.Values(w.unproven)), true) {
			return fmt.Errorf("of %d pins some holders have not said so", len(w.unproven))
		}
		return nil
	})
	w.stop()
	moved := 0
	for id, now := range after {
		if !slices.Equal(now, w.before[id]) {
			moved++
		}
		for holder := range w.seen[id] {
			if slices.Contains(w.before[id], holder) || slices.Contains(now, holder) {
				continue
			}
			if calledOff--; calledOff < 0 || !slices.Equal(now, w.before[id]) {
				w.c.t.Errorf("%s was on %v, is on %v, and was given to %s in between", id, w.before[id], now, holder)
			}
		}
	}
	w.c.t.Logf("%d pins moved", moved)
	return moved
}
