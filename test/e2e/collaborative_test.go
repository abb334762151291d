//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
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
	name := strings.TrimSpace(source.mustCtl(time.Minute, "pinset", "publish", "--yes", "-Q"))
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

// A follower stops fetching content that is larger than its publisher says, and keeps the rest.
func TestUnderstatedSize(t *testing.T) {
	t.Parallel()
	origin := newCluster(t, 1, collaborating())
	source := origin.peers[0]
	var entries []pinindex.Entry
	for i, size := range []int{1000, 16 << 20} {
		content := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(content) // never fails
		c, err := source.addBytes(t.Context(), content, api.NewAddParams())
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, pinindex.Entry{Cid: c.Cid, Size: 2000, Mode: api.ModeRecursive})
	}
	index, err := pinindex.Index{}.Update(t.Context(), nil, func(_ context.Context, b blocks.Block) error {
		if answer := source.proxied("block/put?cid-codec=dag-cbor", string(b.RawData())); !strings.Contains(answer, b.Cid().String()) {
			return fmt.Errorf("block/put: %s", answer)
		}
		return nil
	}, entries, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer := source.proxied("name/publish?allow-offline=true&arg=/ipfs/"+index.Root.String(), "")
	name := regexp.MustCompile(`k51\w+`).FindString(answer)
	if name == "" {
		t.Fatalf("name/publish: %s", answer)
	}
	follower := followPinset(t, origin, name, "1MB")
	eventually(t, time.Minute, "the follower refuses the large pin", func(ctx context.Context) error {
		f, err := follower.rest.Follow(ctx, name)
		if err == nil && (!strings.Contains(f.LastError, "larger than its published size") || f.Entries.Kept != 1) {
			err = fmt.Errorf("%s with %+v: %s", f.State, f.Entries, f.LastError)
		}
		return err
	})
	waitStatus(t, follower, api.NewCid(entries[0].Cid), api.StatusPinned)
	if refs, err := follower.localRefs(t.Context()); err != nil || len(refs) > 10 {
		t.Errorf("the follower has fetched %d blocks, of 64 in the large pin: %v", len(refs), err)
	}
}

// A follower finds a record that was published while it was stopped, although it has stored the one before.
func TestFollowerMissesAPublication(t *testing.T) {
	t.Parallel()
	origin := newCluster(t, 1, collaborating())
	source := origin.peers[0]
	add := func(text string) {
		if _, err := source.addBytes(t.Context(), []byte(text), api.NewAddParams()); err != nil {
			t.Fatal(err)
		}
	}
	add("first")
	name := strings.TrimSpace(source.mustCtl(time.Minute, "pinset", "publish", "--yes", "-Q"))
	follower := followPinset(t, origin, name, "1MB")
	awaitMirror(t, follower, name, 1)
	resolve := func(p *testPeer) string { return p.proxied("name/resolve?nocache=true&arg="+name, "") }
	old := resolve(source)
	if _, err := follower.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	add("second")
	eventually(t, time.Minute, "the new record is published", func(context.Context) error {
		if resolve(source) == old {
			return fmt.Errorf("still %s", old)
		}
		return nil
	})
	follower.startReady()
	follower.mustCtl(time.Minute, "follow", "check", name, "--wait")
	if f, err := follower.rest.Follow(t.Context(), name); err != nil || f.Entries.Published != 2 {
		t.Errorf("after a check: %+v, %v; want 2 entries", f.Entries, err)
	}
	if got, want := resolve(follower), resolve(source); got != want {
		t.Errorf("the follower's node resolves %s, want %s", got, want)
	}
}

// A budget above the namespace's quota keeps what fits the quota, also through an update.
func TestFollowerWithinAQuota(t *testing.T) {
	t.Parallel()
	origin := newCluster(t, 1, collaborating())
	source := origin.peers[0]
	add := func(i byte) {
		content := make([]byte, 30_000)
		_, _ = rand.NewChaCha8([32]byte{i}).Read(content) // never fails
		if _, err := source.addBytes(t.Context(), content, api.NewAddParams()); err != nil {
			t.Fatal(err)
		}
	}
	for i := range byte(6) {
		add(i)
	}
	name := strings.TrimSpace(source.mustCtl(time.Minute, "pinset", "publish", "--yes", "-Q"))
	id, err := source.rest.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	follower := newCluster(t, 1, collaborating()).peers[0]
	follower.mustCtl(time.Minute, "namespace", "create", "team", "--max-bytes", "110kB")
	follower.mustCtl(time.Minute, "follow", "add", name, "--namespace", "team", "--budget", "1GB", "--interval", "1s",
		"--origin", fmt.Sprintf("%s/p2p/%s", loopback(source.ports.swarm), id.IPFS.ID))
	keeps := func(want string) {
		eventually(t, 30*time.Second, want, func(context.Context) error {
			if out := follower.mustCtl(time.Minute, "follow", "ls", "--all-namespaces"); !strings.Contains(out, "| current |") || !strings.Contains(out, want) {
				return fmt.Errorf("follow ls: %s", out)
			}
			return nil
		})
	}
	keeps("keeps 3 of 6 entries")
	add(6)
	keeps("keeps 3 of 7 entries")
	follower.mustCtl(time.Minute, "namespace", "update", "team", "--max-bytes", "75kB")
	add(7)
	keeps("keeps 2 of 8 entries")
}
