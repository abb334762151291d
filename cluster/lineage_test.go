package cluster

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/asking"
)

// dagNode is an IPFS node that knows only the links between CIDs.
type dagNode struct {
	fakeNode
	links map[cid.Cid][]cid.Cid
	roots []cid.Cid // the roots that were traversed
}

func (f *dagNode) Has(_ context.Context, cids []cid.Cid) ([]bool, error) {
	var has []bool
	for _, c := range cids {
		_, ok := f.links[c]
		has = append(has, ok)
	}
	return has, nil
}

func (f *dagNode) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	for pin, err := range roots {
		if err != nil || ctx.Err() != nil {
			return err
		}
		root := pin.Cid.Cid
		f.roots = append(f.roots, root)
		for left := f.links[root]; len(left) > 0; left = append(left[1:], f.links[left[0]]...) {
			if !visit(root, left[0]) {
				return nil
			}
		}
	}
	return nil
}

// dagRemote serves the dagNodes of other peers.
type dagRemote struct {
	remote
	of map[peer.ID]*dagNode
}

func (r dagRemote) Below(ctx context.Context, to peer.ID, q api.BelowQuery) iter.Seq2[api.Below, error] {
	return asking.NewLineage(asking.Config{Self: to}, r.world.state, r.of[to], nil, nil).LocalBelow(ctx, q)
}

func inner(i int) api.Cid { return api.NewCid(cid.NewCidV1(cid.DagProtobuf, testCid(i).Hash())) }

// TestLineage uses a local pin, a pin on two other peers, a direct pin, and a pin below another.
func TestLineage(t *testing.T) {
	w := newWorld(t, 3, nil)
	own, others := &dagNode{links: map[cid.Cid][]cid.Cid{}}, map[peer.ID]*dagNode{testPeer(1): {links: map[cid.Cid][]cid.Cid{}}, testPeer(2): {links: map[cid.Cid][]cid.Cid{}}}
	w.restart(func(d *Deps) { d.Node, d.Remote = own, dagRemote{remote{world: w}, others} })
	put := func(root int, mode api.PinMode, on []int, below ...api.Cid) {
		t.Helper()
		options := api.PinOptions{ReplicationFactorMin: len(on), ReplicationFactorMax: len(on), Mode: mode}
		for _, i := range on {
			options.UserAllocations = append(options.UserAllocations, testPeer(i))
			links := own.links
			if i > 0 {
				links = others[testPeer(i)].links
			}
			for _, c := range below {
				links[inner(root).Cid] = append(links[inner(root).Cid], c.Cid)
				links[c.Cid] = links[c.Cid][:len(links[c.Cid]):len(links[c.Cid])]
			}
		}
		if result, err := w.cluster.Pin(t.Context(), pinRequest(inner(root), options)); err != nil || len(result.Pin.Allocations) != len(on) {
			t.Fatalf("%v, %v", result.Pin.Allocations, err)
		}
	}
	put(1, api.ModeRecursive, []int{0}, testCid(10), inner(3))
	put(2, api.ModeRecursive, []int{1, 2}, testCid(10), testCid(20), testCid(21))
	put(3, api.ModeRecursive, []int{0}, testCid(30))
	put(4, api.ModeDirect, []int{0}, testCid(40))

	sought := []api.Cid{testCid(30), testCid(20), testCid(40), testCid(99), inner(2)}
	through, err := w.cluster.Above(t.Context(), sought)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains([]api.Cid{inner(1), inner(3)}, through[0]) || !through[1].Equals(inner(2).Cid) || through[2].Defined() || through[3].Defined() || through[4].Defined() {
		t.Errorf("the pins above are %v", through)
	}

	var below []string
	for c, err := range w.cluster.Below(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		below = append(below, c.String())
	}
	want := []string{testCid(10).String(), testCid(20).String(), testCid(21).String(), testCid(30).String()}
	slices.Sort(below)
	slices.Sort(want)
	if !slices.Equal(below, want) {
		t.Errorf("below pins are %v; want %v", below, want)
	}

	// One holder is queried per pin, and the other if that one is down.
	if a, b := others[testPeer(1)].roots, others[testPeer(2)].roots; len(a)+len(b) == 0 {
		t.Error("nobody looked")
	}
	w.down(1)
	if through, err = w.cluster.Above(t.Context(), []api.Cid{testCid(21)}); err != nil || !through[0].Equals(inner(2).Cid) {
		t.Errorf("with a peer down: %v, %v", through, err)
	}

	// A lookup of one file in a directory is usually followed by the next.
	if _, err := w.cluster.Above(t.Context(), []api.Cid{testCid(30)}); err != nil {
		t.Fatal(err)
	}
	own.roots = nil
	if _, err := w.cluster.Above(t.Context(), []api.Cid{testCid(30)}); err != nil || len(own.roots) != 1 {
		t.Errorf("looked below %v, %v", own.roots, err)
	}
}

// An add is acknowledged before every holder has the pin, so any of them may be the one that can list it.
func TestLineageOfNewPin(t *testing.T) {
	for _, complete := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 3, nil)
			others := map[peer.ID]*dagNode{testPeer(1): {}, testPeer(2): {}}
			others[testPeer(complete)].links = map[cid.Cid][]cid.Cid{inner(1).Cid: {testCid(10).Cid}}
			w.restart(func(d *Deps) { d.Node, d.Remote = &dagNode{}, dagRemote{remote{world: w}, others} })
			options := api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: []peer.ID{testPeer(1), testPeer(2)}}
			if _, err := w.cluster.Pin(t.Context(), pinRequest(inner(1), options)); err != nil {
				t.Fatal(err)
			}
			list := func() (below []api.Cid, walks int) {
				a, b := others[testPeer(1)], others[testPeer(2)]
				a.roots, b.roots = nil, nil
				for c, err := range w.cluster.Below(t.Context()) {
					if err != nil {
						t.Fatal(err)
					}
					below = append(below, c)
				}
				return below, len(a.roots) + len(b.roots)
			}
			if below, _ := list(); !slices.Equal(below, []api.Cid{testCid(10)}) {
				t.Errorf("with the copy on peer %d, the indirect pins are %v", complete, below)
			}
			time.Sleep(time.Hour)
			if _, walks := list(); walks != 1 {
				t.Errorf("%d holders walked an old pin", walks)
			}
		})
	}
}
