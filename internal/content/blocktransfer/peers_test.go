package blocktransfer

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakePeers maps peers to their blocks. A peer with a nil list does not respond.
type fakePeers struct {
	has  map[peer.ID][]blocks.Block
	down bool // some other peer is down

	mu    sync.Mutex
	asked map[peer.ID]int
}

func (w *fakePeers) client() Peers {
	w.asked = map[peer.ID]int{}
	return Peers{
		Up: func() (up []peer.ID, all bool) {
			return slices.Collect(maps.Keys(w.has)), !w.down
		},
		Fetch: func(ctx context.Context, from peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
			return func(yield func(api.Block, error) bool) {
				w.mu.Lock()
				w.asked[from]++
				w.mu.Unlock()
				if w.has[from] == nil {
					yield(api.Block{}, errors.New("no answer"))
					return
				}
				for _, b := range w.has[from] {
					if slices.Contains(wanted, api.NewCid(b.Cid())) && !yield(api.Block{Cid: api.NewCid(b.Cid()), Data: b.RawData()}, nil) {
						return
					}
				}
			}
		},
	}
}

func block(text string) blocks.Block { return blocks.NewBlock([]byte(text)) }

func read(t *testing.T, from func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error], wanted ...blocks.Block) ([]string, error) {
	t.Helper()
	var cids []cid.Cid
	for _, b := range wanted {
		cids = append(cids, b.Cid())
	}
	got := []string{}
	for b, err := range from(t.Context(), cids) {
		if err != nil {
			return got, err
		}
		got = append(got, string(b.RawData()))
	}
	slices.Sort(got)
	return got, nil
}

// Blocks are collected from several peers, even if one does not respond.
func TestBlocksOfSeveralPeers(t *testing.T) {
	a, b, c := block("a"), block("b"), block("c")
	w := &fakePeers{has: map[peer.ID][]blocks.Block{"one": {a}, "two": {b, c}, "three": {}, "dead": nil}}
	reading := w.client().NewSession()
	if got, err := read(t, reading, a, b, c); err != nil || !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

// The peer that had the last blocks is the only one queried for the next.
func TestSessionPrefersLastPeer(t *testing.T) {
	a, b, c := block("a"), block("b"), block("c")
	w := &fakePeers{has: map[peer.ID][]blocks.Block{"one": {}, "two": {a, b, c}}}
	reading := w.client().NewSession()
	for _, want := range []blocks.Block{a, b, c} {
		if got, err := read(t, reading, want); err != nil || len(got) != 1 {
			t.Errorf("got %q, %v", got, err)
		}
	}
	if w.asked["one"] != 1 || w.asked["two"] != 3 {
		t.Errorf("asked %v", w.asked)
	}
}

// A missing block is distinguished from an unknown result.
func TestMissing(t *testing.T) {
	a := block("a")
	all := &fakePeers{has: map[peer.ID][]blocks.Block{"one": {}, "two": {}}}
	if _, err := read(t, all.client().NewSession(), a); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("all have said so: %v", err)
	}
	some := &fakePeers{has: map[peer.ID][]blocks.Block{"one": {}, "dead": nil}}
	if _, err := read(t, some.client().NewSession(), a); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("one has said nothing: %v", err)
	}
	down := &fakePeers{has: map[peer.ID][]blocks.Block{"one": {}}, down: true}
	if _, err := read(t, down.client().NewSession(), a); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("one cannot be asked: %v", err)
	}
	if _, err := read(t, (&fakePeers{}).client().NewSession(), a); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("there are no others: %v", err)
	}
}

// A wrong block is rejected and fetched from another peer.
func TestWrongBytes(t *testing.T) {
	a := block("a")
	forged, err := blocks.NewBlockWithCid([]byte("b"), a.Cid())
	if err != nil {
		t.Fatal(err)
	}
	w := &fakePeers{has: map[peer.ID][]blocks.Block{"liar": {forged}}}
	if got, err := read(t, w.client().NewSession(), a); err == nil || len(got) > 0 {
		t.Errorf("got %q, %v", got, err)
	}
	w.has["honest"] = []blocks.Block{a}
	if got, err := read(t, w.client().NewSession(), a); err != nil || !slices.Equal(got, []string{"a"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

// A corrupt block is requested again on its own, and the peer's other blocks are accepted.
func TestCorruptBlockIsRequestedAgain(t *testing.T) {
	a, b := block("a"), block("b")
	told := false
	l := Peers{
		ByNode: func(peer.ID) peer.ID { return "one" },
		Fetch: func(_ context.Context, _ peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
			return func(yield func(api.Block, error) bool) {
				if len(wanted) == 1 { // the peer verifies a single block
					told = wanted[0] == api.NewCid(a.Cid())
					return
				}
				_ = yield(api.Block{Cid: api.NewCid(a.Cid()), Data: []byte("x")}, nil) && yield(api.Block{Cid: api.NewCid(b.Cid()), Data: b.RawData()}, nil)
			}
		},
	}
	var got []string
	for b, err := range l.FromNode(t.Context(), "node", []cid.Cid{a.Cid(), b.Cid()}) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, string(b.RawData()))
	}
	if !told || !slices.Equal(got, []string{"b"}) {
		t.Errorf("got %q; told: %v", got, told)
	}
}
