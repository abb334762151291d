//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// repairedPins is the number of pins in TestRepairTime, each with three copies on five peers.
var repairedPins = uint64(sized(400, 4000))

// A peer that holds about two thirds of the pins is killed. All of them regain three complete copies,
// and no other pin moves. The duration depends on the machine and is only logged.
func TestRepairTime(t *testing.T) {
	c := newCluster(t, 5, nil)
	leader := c.leader()
	dead := c.peers[slices.IndexFunc(c.peers, func(p *testPeer) bool { return p != leader })]
	c.pinSmall(dead.id)
	c.waitCopies(t, time.Minute, 3*repairedPins)
	before := c.allocations(leader)

	dead.kill()
	begun := time.Now()
	c.waitCopies(t, time.Minute, 3*repairedPins)
	took := time.Since(begun)

	var after map[string][]peer.ID
	// It remains a holder of pins whose new holders were not confirmed in time.
	eventually(t, 3*time.Minute, "the killed peer holds nothing", func(context.Context) error {
		after = c.allocations(leader)
		for id, now := range after {
			if slices.Contains(now, dead.id) {
				return fmt.Errorf("%s is held by %v", id, now)
			}
		}
		return nil
	})
	moved := 0
	for id, was := range before {
		now := after[id]
		switch lost := slices.Contains(was, dead.id); {
		case len(now) != 3:
			t.Fatalf("INV-REPLICAS: %s is held by %v", id, now)
		case lost:
			moved++
		case !slices.Equal(now, was):
			t.Fatalf("%s was not on the killed peer, and moved from %v to %v", id, was, now)
		}
	}
	t.Logf("a peer killed that held %d of %d pins: all are on three others after %s", moved, len(before), took.Round(10*time.Millisecond))
	c.noPanic()
}

// pinSmall pins 16-byte blocks with three replicas, allocating every fifth to favoured.
func (c *testCluster) pinSmall(favoured peer.ID) {
	c.t.Helper()
	const seed = 3
	var content bytes.Buffer // a file whose chunks are the blocks to pin
	for n := range repairedPins {
		_ = binary.Write(&content, binary.BigEndian, [2]uint64{seed, n}) // never fails
	}
	params := api.NewAddParams()
	params.Chunker, params.RawLeaves, params.CidVersion = "size-16", true, 1
	file, err := c.peers[0].addBytes(c.t.Context(), content.Bytes(), params)
	if err != nil {
		c.t.Fatal(err)
	}
	lines := func(yield func(api.BulkLine) bool) {
		for n := range repairedPins {
			options := api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3}
			if n%5 == 0 {
				options.UserAllocations = []peer.ID{favoured}
			}
			if !yield(api.BulkLine{Cid: rawCid(c.t, seed, n), Options: options}) {
				return
			}
		}
	}
	for result, err := range c.peers[0].rest.Bulk(c.t.Context(), lines, "") {
		if err != nil || result.Err != nil {
			c.t.Fatal(err, result.Err)
		}
	}
	c.waitCopies(c.t, 5*time.Minute, 3*repairedPins+2) // plus the file's two copies
	if _, err := c.peers[0].rest.Unpin(c.t.Context(), file); err != nil {
		c.t.Fatal(err)
	}
}

// waitCopies waits until the running peers have want complete copies in total, and reports the
// incomplete ones.
func (c *testCluster) waitCopies(t testing.TB, limit time.Duration, want uint64) {
	t.Helper()
	alive := c.alive()
	err := poll(t.Context(), limit, func(ctx context.Context) error {
		whole := uint64(0)
		for _, p := range alive {
			n, err := p.rest.CountStatuses(ctx, api.StatusQuery{Filter: api.StatusPinned, Local: true})
			if err != nil {
				return err
			}
			whole += n
		}
		if whole != want {
			return fmt.Errorf("there are %d", whole)
		}
		return nil
	})
	if err == nil {
		return
	}
	told := 0
	for info, problem := range alive[0].rest.StatusAll(t.Context(), api.StatusQuery{}) {
		if problem != nil {
			t.Fatal(problem)
		}
		for _, id := range info.Allocations {
			if got := info.PeerMap[id.String()]; got.Status != api.StatusPinned && told < 20 {
				told++
				t.Logf("%s on %s: %+v", info.Cid, id, got)
			}
		}
	}
	t.Fatalf("%d copies, not within %s: %v", want, limit, err)
}

// allocations returns the holders of each pin as via sees them.
func (c *testCluster) allocations(via *testPeer) map[string][]peer.ID {
	c.t.Helper()
	out := map[string][]peer.ID{}
	for pin, err := range via.rest.Allocations(c.t.Context(), api.PinFilter{}) {
		if err != nil {
			c.t.Fatal(err)
		}
		slices.Sort(pin.Allocations)
		out[pin.Cid.String()] = pin.Allocations
	}
	return out
}
