package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// manyMembers are members that bitswap cannot reach.
type manyMembers struct {
	infos    []peer.AddrInfo
	has      map[peer.ID][]blocks.Block
	broken   peer.ID // its requests fail
	down     peer.ID
	requests atomic.Int64
}

func newManyMembers(count int) *manyMembers {
	m := &manyMembers{has: map[peer.ID][]blocks.Block{}}
	for i := range count {
		m.infos = append(m.infos, peer.AddrInfo{ID: peer.ID(fmt.Sprint("m", i))})
	}
	return m
}

func (m *manyMembers) lend(_ context.Context, of peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		if m.requests.Add(1); of == m.broken {
			yield(nil, errors.New("no route"))
			return
		}
		for _, b := range m.has[of] {
			if slices.Contains(wanted, b.Cid()) && !yield(b, nil) {
				return
			}
		}
	}
}

// join starts a node among the members, which asks them directly for pins and for reads.
func (m *manyMembers) join(t *testing.T, stallTimeout time.Duration) *Node {
	c := testConfig(t)
	c.Lend, c.Elsewhere, c.StallTimeout, c.StallLimit = m.lend, readingFrom(start(t, testConfig(t))), stallTimeout, 2
	c.Cluster.Down = func(node peer.ID) bool { return node == m.down }
	n := start(t, c)
	n.Peer(m.infos)
	return n
}

// batch asks the members for 200 roots, each of which has one other holder, and returns how many are missing.
// stored says whether that holder has the root.
func (m *manyMembers) batch(t *testing.T, recent bool, stored func(i int) bool) (missing int) {
	return m.batchOn(t, m.join(t, time.Minute), recent, stored)
}

func (m *manyMembers) batchOn(t *testing.T, n *Node, recent bool, stored func(i int) bool) (missing int) {
	wants := rootWants{}
	for i := range 200 {
		root, holder := rawBlock(t, fmt.Append(nil, "root ", i)), m.infos[i%len(m.infos)]
		if stored(i) {
			m.has[holder.ID] = append(m.has[holder.ID], root)
		}
		wants[dag.Key(root.Cid())] = []rootWant{{cid: root.Cid(), holders: []peer.AddrInfo{holder}, recent: recent,
			lacking: func() {}, done: make(chan rootResult, 1)}}
	}
	if err := n.roots.fetchFromMembers(testContext(t), n, n.ops.current(), wants); err != nil {
		t.Fatal(err)
	}
	return len(wants)
}

func TestAbsentRootsCostFewRequests(t *testing.T) {
	few, many := newManyMembers(3), newManyMembers(39)
	for _, m := range []*manyMembers{few, many} {
		m.batch(t, true, func(int) bool { return false })
	}
	if many.requests.Load() > few.requests.Load() {
		t.Errorf("200 absent roots cost %d requests among 40 peers and %d among 4", many.requests.Load(), few.requests.Load())
	}
}

func TestSampleShrinksAfterAMiss(t *testing.T) {
	m := newManyMembers(39)
	n, absent := m.join(t, time.Minute), func(int) bool { return false }
	m.batchOn(t, n, true, absent)
	first := m.requests.Swap(0)
	if m.batchOn(t, n, true, absent); m.requests.Load()*sampledRequests != first {
		t.Errorf("a batch of absent roots cost %d requests, and the next %d", first, m.requests.Load())
	}
	if missing := m.batchOn(t, n, true, func(int) bool { return true }); missing > 0 {
		t.Errorf("%d stored roots are missing after the miss", missing)
	}
}

// All holders are asked if the first have content, and always for old pins.
func TestStoredRootsComeFromHolders(t *testing.T) {
	if missing := newManyMembers(39).batch(t, true, func(int) bool { return true }); missing > 0 {
		t.Errorf("%d roots of new pins are missing", missing)
	}
	if missing := newManyMembers(39).batch(t, false, func(i int) bool { return i == 7 }); missing != 199 {
		t.Errorf("%d roots of old pins are missing, want 199", missing)
	}
}

// Bitswap sends each want to every connected member, so absent content must not connect them.
func TestAbsentRootConnectsNoMember(t *testing.T) {
	t.Parallel()
	m := newManyMembers(39)
	n := m.join(t, 2*time.Second)
	err := n.Fetch(testContext(t), dataPin(rawBlock(t, []byte("absent")).Cid()), m.infos[:2], nil, nil)
	if api.ReasonOf(err) != api.ReasonNoProviders {
		t.Errorf("reason %q: %v", api.ReasonOf(err), err)
	}
	if needed := slices.Collect(maps.Keys(n.peers.demand.current(time.Hour))); len(needed) > 0 {
		t.Errorf("the node connects to %d members", len(needed))
	}
}

// Bitswap may still reach a member that cannot be asked directly.
func TestUnansweringMemberIsConnected(t *testing.T) {
	t.Parallel()
	m := newManyMembers(39)
	m.broken = m.infos[20].ID
	n, ctx := m.join(t, 2*time.Second), testContext(t)
	for ctx.Err() == nil && len(n.peers.demand.current(time.Hour)) == 0 { // on a busy machine a stall can end a search
		if err := n.Fetch(ctx, dataPin(rawBlock(t, []byte("absent")).Cid()), nil, nil, nil); api.ReasonOf(err) != api.ReasonUnanswered {
			t.Fatalf("reason %q: %v", api.ReasonOf(err), err)
		}
	}
	if needed := n.peers.demand.current(time.Hour); len(needed) != 1 || needed[m.broken] == nil {
		t.Errorf("the node connects to %d members", len(needed))
	}
}

// An external node still serves blocks while its peer is down.
func TestNodeOfADownPeerIsConnected(t *testing.T) {
	t.Parallel()
	m := newManyMembers(39)
	m.down = m.infos[20].ID
	n := m.join(t, time.Minute)
	ctx, cancel := context.WithCancel(testContext(t))
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	absent := rawBlock(t, []byte("absent")).Cid()
	reading.Go(func() { _, _ = n.ops.current().bitswap.GetBlock(ctx, absent) })
	for ctx.Err() == nil && len(n.peers.demand.current(time.Hour)) == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	if needed := n.peers.demand.current(time.Hour); len(needed) != 1 || needed[m.down] == nil {
		t.Errorf("the node connects to %d members", len(needed))
	}
}
