//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// collaborating returns the settings of peers that accept other clusters, but know only the nodes that a
// test names.
func collaborating() map[string]string {
	return map[string]string{"CLUSTER_IPFS_PUBLIC": "true", "CLUSTER_IPFS_BOOTSTRAP": ""}
}

// followPinset makes a new single peer follow a name that origin publishes.
func followPinset(t *testing.T, origin *testCluster, name, budget string) *testPeer {
	t.Helper()
	follower := newCluster(t, 1, collaborating()).peers[0]
	args := []string{"follow", "add", name, "--budget", budget, "--interval", "1s"}
	for _, p := range origin.peers {
		id, err := p.rest.ID(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		args = append(args, "--origin", fmt.Sprintf("%s/p2p/%s", loopback(p.ports.swarm), id.IPFS.ID))
	}
	follower.mustCtl(time.Minute, args...)
	return follower
}

// awaitMirror waits until a follower has applied an index of published pins, and returns those that it keeps.
func awaitMirror(t *testing.T, follower *testPeer, name string, published uint64) (kept []api.Pin) {
	t.Helper()
	eventually(t, 2*time.Minute, "the follower is current", func(ctx context.Context) error {
		f, err := follower.rest.Follow(ctx, name)
		if err == nil && (f.State != api.FollowCurrent || f.Entries == nil || f.Entries.Published != published) {
			err = fmt.Errorf("%s with %+v: %s", f.State, f.Entries, f.LastError)
		}
		return err
	})
	for pin, err := range follower.rest.Allocations(t.Context(), api.PinFilter{}) {
		if err != nil {
			t.Fatal(err)
		}
		if pin.Metadata["private"] != "" {
			t.Errorf("%s has the publisher's metadata", pin.Name)
		}
		if pin.Metadata["holdfast-pinset-entry"] != "" {
			kept = append(kept, pin)
		}
	}
	return kept
}

// Two single peers follow a cluster, one of them with too little room, through changes, a leader change
// and the loss of the origin.
func TestCollaborativeCluster(t *testing.T) {
	t.Parallel()
	origin := newCluster(t, 3, collaborating())
	source, contents := origin.leader(), map[api.Cid][]byte{}
	add := func(i byte) api.Cid {
		content, params := make([]byte, 20_000), api.NewAddParams()
		_, _ = rand.NewChaCha8([32]byte{i}).Read(content) // never fails
		params.Name, params.Metadata = fmt.Sprint("dataset-", i), map[string]string{"private": "yes"}
		c, err := source.addBytes(t.Context(), content, params)
		if err != nil {
			t.Fatal(err)
		}
		contents[c] = content
		return c
	}
	dropped := add(0)
	for i := range byte(9) {
		add(1 + i)
	}
	name := strings.TrimSpace(source.mustCtl(time.Minute, "pinset", "publish", "-Q"))
	full, small := followPinset(t, origin, name, "10MB"), followPinset(t, origin, name, "90kB")
	if all, some := awaitMirror(t, full, name, 10), awaitMirror(t, small, name, 10); len(all) != 10 || len(some) != 4 {
		t.Fatalf("the followers keep %d and %d pins, want 10 and 4", len(all), len(some))
	}
	own := add(1)
	full.mustCtl(time.Minute, "pin", "add", "--no-status", own.String())

	if _, err := source.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	source = origin.leader()
	source.mustCtl(time.Minute, "pin", "rm", "--no-status", dropped.String())
	delete(contents, dropped)
	add(10)
	add(11)
	if all := awaitMirror(t, full, name, 11); slices.ContainsFunc(all, func(pin api.Pin) bool { return pin.Cid == dropped }) {
		t.Error("the follower keeps a pin that was dropped")
	}
	if some := awaitMirror(t, small, name, 11); len(some) != 4 {
		t.Errorf("the small follower keeps %d pins, want 4", len(some))
	}

	for _, p := range origin.alive() {
		p.kill()
	}
	full.mustCtl(time.Minute, "ipfs", "gc")
	for c, want := range contents {
		if got, err := full.cat(t.Context(), c.String()); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s without the origin: %d bytes, %v", c, len(got), err)
		}
	}
	full.mustCtl(time.Minute, "follow", "rm", name)
	eventually(t, time.Minute, "only the follower's own pin is left", func(ctx context.Context) error {
		pins, err := full.pinset(ctx)
		if _, kept := pins[own.String()]; err == nil && (len(pins) != 1 || !kept) {
			err = fmt.Errorf("pins: %v", pins)
		}
		return err
	})
}
