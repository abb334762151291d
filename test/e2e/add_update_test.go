//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// written returns the bytes that the running peers have written to sockets and files. Unlike their own
// traffic counters, it does not lag.
func (c *testCluster) written() (total int64) {
	for _, p := range c.alive() {
		var read, written int64
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.cmd.Process.Pid))
		if err == nil {
			_, err = fmt.Sscanf(string(text), "rchar: %d\nwchar: %d", &read, &written)
		}
		if err != nil {
			fixture.Missing(c.t, "cannot count the bytes that a process writes: %v", err)
		}
		total += written
	}
	return total
}

// linkingCAR returns a CAR of one block, which has a number below 24 and a link.
func linkingCAR(number byte, to api.Cid) []byte {
	_, car := singleBlockCAR(cid.DagCBOR, string([]byte{0x82, number, 0xd8, 42, 0x58, byte(to.ByteLen() + 1), 0})+to.KeyString())
	return []byte(car)
}

func (s sharer) clientOf(p *testPeer) *client.Client {
	c, err := client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, Token: s.token})
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func addAs(t testing.TB, as *client.Client, content []byte, format string, old api.Cid) (root api.AddedOutput, err error) {
	params := api.NewAddParams()
	params.Format, params.PinUpdate, params.ReplicationFactorMin, params.ReplicationFactorMax = format, old, 2, 2
	err = as.AddPaths(t.Context(), client.Files{Paths: []string{"-"}, Stdin: bytes.NewReader(content)}, params, func(out api.AddedOutput) error {
		root = out
		return nil
	})
	return root, err
}

func TestAddMovesOnlyWhatChanged(t *testing.T) {
	t.Parallel()
	c, content := newCluster(t, 3, nil), make([]byte, 40<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // cannot fail
	alice, bob := newSharer(t, c.peers[0], "alice"), newSharer(t, c.peers[0], "bob")
	old, err := addAs(t, alice.clientOf(c.peers[0]), content, "unixfs", api.Cid{})
	if err != nil {
		t.Fatal(err)
	}
	other := c.peers[slices.IndexFunc(c.peers, func(p *testPeer) bool { return !slices.Contains(old.Allocations, p.id) })]
	add := func(what string, content []byte, format string, base api.Cid) api.Cid {
		before := c.written()
		root, err := addAs(t, alice.clientOf(other), content, format, base)
		written := c.written() - before
		t.Logf("%s: the peers wrote %d bytes", what, written)
		if err != nil || root.Copies != 2 || slices.Contains(root.Allocations, other.id) || written > 4<<20 {
			t.Fatalf("%s: %+v, %v", what, root, err)
		}
		return root.Cid
	}
	add("delta CAR", linkingCAR(1, old.Cid), "car", api.Cid{})
	add("delta CAR with pin-update", linkingCAR(2, old.Cid), "car", old.Cid)
	content[1<<20]++
	changed := add("one changed byte", content, "unixfs", old.Cid)

	if _, err := addAs(t, bob.clientOf(other), linkingCAR(3, old.Cid), "car", old.Cid); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("an update of another namespace's pin: %v", err)
	}
	everywhere := api.NewAddParams()
	everywhere.Format, everywhere.NoPin, everywhere.ReplicationFactorMin, everywhere.ReplicationFactorMax = "car", true, api.Everywhere, api.Everywhere
	delta := client.Files{Paths: []string{"-"}, Stdin: bytes.NewReader(linkingCAR(3, old.Cid))}
	if err := alice.clientOf(other).AddPaths(t.Context(), delta, everywhere, func(api.AddedOutput) error { return nil }); api.CodeOf(err) != api.CodeForbidden {
		t.Errorf("a customer's delta CAR for every peer: %v", err)
	}
	want := 4*old.Size + 2*41 // with the two linking blocks
	if n, err := other.rest.Namespace(t.Context(), "alice"); err != nil || n.Usage.Bytes != want {
		t.Errorf("the namespace is charged %d bytes, want %d: %v", n.Usage.Bytes, want, err)
	}

	// The peer that stands in for a lost holder has its copy when the add returns.
	c.peers[slices.IndexFunc(c.peers, func(p *testPeer) bool { return p.id == old.Allocations[1] })].kill()
	if root, err := addAs(t, alice.clientOf(other), linkingCAR(4, changed), "car", changed); err != nil || root.Copies != 2 {
		t.Fatalf("without one holder: %+v, %v", root, err)
	}
	other.hasOnDisk(map[api.Cid][]byte{changed: content})
}

// The peer that takes an add holds it, unless the caller may know of better ones.
func TestDeltaCARIsPlacedByOwnPins(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	via, holder := c.followers()
	owner := newSharer(t, via, "alice")
	alice, bob := owner.clientOf(via), newSharer(t, via, "bob").clientOf(via)
	add := func(as *client.Client, car []byte, on *testPeer) (root api.AddedOutput) {
		t.Helper()
		params := api.NewAddParams()
		params.Format, params.Name, params.ReplicationFactorMin, params.ReplicationFactorMax = "car", "site", 1, 1
		err := as.AddPaths(t.Context(), client.Files{Paths: []string{"-"}, Stdin: bytes.NewReader(car)}, params, func(out api.AddedOutput) error {
			root = out
			return nil
		})
		if err != nil || len(root.Allocations) != 1 || root.Allocations[0] != on.id {
			t.Fatalf("want it on %s: %+v, %v", on.id, root, err)
		}
		return root
	}
	_, car := singleBlockCAR(cid.Raw, "shared by all versions")
	leaf := add(holder.rest, []byte(car), holder).Cid
	first := add(owner.clientOf(holder), linkingCAR(0, leaf), holder).Cid
	add(alice, linkingCAR(1, first), holder) // by the link
	add(alice, linkingCAR(2, leaf), holder)  // by the name
	add(via.rest, linkingCAR(3, leaf), holder)
	add(bob, linkingCAR(4, leaf), via)
}
