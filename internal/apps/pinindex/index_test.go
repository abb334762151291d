package pinindex

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// store holds blocks and counts the traffic.
type store struct {
	blocks  map[cid.Cid][]byte
	reads   atomic.Int64
	written int
}

func newStore() *store { return &store{blocks: map[cid.Cid][]byte{}} }

func (s *store) read(_ context.Context, c cid.Cid) ([]byte, error) {
	s.reads.Add(1)
	if data, found := s.blocks[c]; found {
		return data, nil
	}
	return nil, api.ErrNotFound
}

func (s *store) write(_ context.Context, b blocks.Block) error {
	s.blocks[b.Cid()] = b.RawData()
	s.written += len(b.RawData())
	return nil
}

func (s *store) update(t testing.TB, x Index, put []Entry, remove ...cid.Cid) Index {
	t.Helper()
	next, err := x.Update(t.Context(), s.read, s.write, put, remove)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func entry(i int, size uint64) Entry {
	hash, _ := multihash.Sum(fmt.Append(nil, i), multihash.SHA2_256, -1)
	return Entry{Cid: cid.NewCidV1(cid.Raw, hash), Name: fmt.Sprintf("datasets/file-%07d", i), Size: size, Mode: api.ModeRecursive}
}

func entries(n int) (out []Entry) {
	for i := range n {
		out = append(out, entry(i, uint64(1000+i*7919%9000)))
	}
	return out
}

// apply updates kept with the changes between two selections, and returns their number.
func (s *store) apply(t testing.TB, kept map[cid.Cid]Entry, identity string, from, to Selection) (changes int) {
	t.Helper()
	count, _, err := Diff(t.Context(), s.read, identity, from, to, func(c Change) error {
		if changes++; c.Old != nil {
			if kept[c.Old.Cid] != *c.Old {
				t.Fatalf("%v was not selected", c.Old)
			}
			delete(kept, c.Old.Cid)
		}
		if c.New != nil {
			kept[c.New.Cid] = *c.New
		}
		return nil
	})
	if err != nil || count != uint64(len(kept)) {
		t.Fatalf("%d selected, %d kept: %v", count, len(kept), err)
	}
	return changes
}

// After any series of changes, the index and the selection equal those made from nothing, and the
// selection fills its room.
func TestRandomChanges(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s, model, kept := newStore(), map[cid.Cid]Entry{}, map[cid.Cid]Entry{}
	var last Selection
	for round := range 60 {
		var put []Entry
		var remove []cid.Cid
		for _, i := range random.Perm(600)[:random.IntN(600)>>random.IntN(6)] {
			if e := entry(i, random.Uint64N(1<<random.IntN(20))); (random.IntN(8) == 0) == (round/10%2 == 0) {
				remove = append(remove, e.Cid)
				delete(model, e.Cid)
			} else {
				put, model[e.Cid] = append(put, e), e
			}
		}
		next := Selection{s.update(t, last.Index, put, remove...), random.Uint64N(1 << (18 + random.IntN(9)))}
		if fresh := s.update(t, Index{}, slices.Collect(maps.Values(model))); fresh != next.Index {
			t.Fatalf("round %d: the root depends on the history", round)
		}
		if err := next.Index.Verify(t.Context(), s.read, last.Index); err != nil {
			t.Fatal(err)
		}
		fresh, left := map[cid.Cid]Entry{}, int64(next.Room)
		s.apply(t, kept, "a", last, next)
		s.apply(t, fresh, "a", Selection{}, next)
		for _, e := range kept {
			left -= int64(e.Size + EntryOverhead)
		}
		if !maps.Equal(kept, fresh) || left < 0 {
			t.Fatalf("round %d: %d kept, want %d; %d bytes left", round, len(kept), len(fresh), left)
		}
		for c, e := range model {
			if have, found := kept[c]; found && have != e || !found && int64(e.Size+EntryOverhead) <= left {
				t.Fatalf("round %d: %v fits, but the selection has %v", round, e, have)
			}
		}
		last = next
	}
}

func TestSmallChangeIsCheap(t *testing.T) {
	s := newStore()
	old := s.update(t, Index{}, entries(20000))
	s.written = 0
	next := s.update(t, old, []Entry{entry(-1, 5000)}, entry(7, 0).Cid)
	if s.written > 20<<10 {
		t.Errorf("wrote %d bytes", s.written)
	}
	for _, room := range []uint64{math.MaxUint64, old.Totals().Bytes / 2} {
		kept := map[cid.Cid]Entry{}
		s.apply(t, kept, "a", Selection{}, Selection{old, room})
		s.reads.Store(0)
		err := next.Verify(t.Context(), s.read, old)
		if n := s.apply(t, kept, "a", Selection{old, room}, Selection{next, room}); err != nil || n > 8 || s.reads.Load() > 40 {
			t.Errorf("room %d: %d changes, %d reads, %v", room, n, s.reads.Load(), err)
		}
	}
}

func TestFollowersKeepDifferentParts(t *testing.T) {
	s := newStore()
	x := s.update(t, Index{}, entries(2000))
	covered := map[cid.Cid]Entry{}
	for i := range 12 {
		kept := map[cid.Cid]Entry{}
		s.apply(t, kept, fmt.Sprint(i), Selection{}, Selection{x, x.Totals().Bytes / 3})
		maps.Copy(covered, kept)
	}
	if len(covered) < 1800 {
		t.Errorf("12 followers with room for a third keep %d of 2000 entries", len(covered))
	}
}

// Published indexes must stay readable, and pinning one must not fetch the content.
func TestFormat(t *testing.T) {
	s := newStore()
	x := s.update(t, Index{}, entries(300))
	if want := "bafyreigjdpqcqswlyqz6vulub33l37rg32pvej45dmn2pmbsl4enqmipji"; x.Root.String() != want {
		t.Errorf("root %s, want %s", x.Root, want)
	}
	links := 0
	for c, data := range s.blocks {
		found, _, err := dag.Decode(c, data)
		if links += len(found); err != nil {
			t.Error(err)
		}
	}
	if links != len(s.blocks)-1 {
		t.Errorf("%d blocks have %d links", len(s.blocks), links)
	}
}

func TestMalformedIndexes(t *testing.T) {
	s := newStore()
	u, ctx := updater{s.read, s.write}, t.Context()
	stored := func(n *node) ref { r, _ := u.store(ctx, n); return r }
	root := func(r ref) wireRoot { return wireRoot{Tree: r.wire(), Format: formatName, Version: 1} }
	good := s.update(t, Index{}, entries(300)).tree
	inner, _ := load(ctx, s.read, good, "")
	understated, repeated, deep := good, *inner, good
	understated.Bytes--
	repeated.children[1] = repeated.children[0]
	for range maxDepth {
		deep = stored(&node{children: [fanout]ref{deep}})
	}
	one, long := item{Entry: entry(1, 1)}, item{Entry: entry(1, 1)}
	long.Name = strings.Repeat("x", maxNameBytes+1)
	for want, bad := range map[string]wireRoot{
		"not the root":     {Format: "other"},
		"upgrade":          {Format: formatName, Version: 2},
		"totals differ":    root(understated),
		"out of order":     root(stored(&repeated)),
		"is out of order":  root(stored(&node{items: []item{one, one}})),
		"deeper":           root(deep),
		"at most 1024":     root(stored(&node{items: []item{long}})),
		"out of range":     root(ref{good.cid, Totals{Entries: math.MaxUint64}}),
		"not a DAG-CBOR":   root(ref{one.Cid, good.Totals}),
		"more than 524288": root(stored(&node{items: []item{{Entry: Entry{Cid: one.Cid, Name: strings.Repeat("x", maxBlockBytes)}}}})),
	} {
		block, _ := encode(bad)
		_ = s.write(ctx, block)
		x, err := Open(ctx, s.read, block.Cid())
		if err == nil {
			err = x.Verify(ctx, s.read, Index{tree: good})
		}
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// Whatever is accepted is a block that the encoder writes.
func FuzzDecode(f *testing.F) {
	s := newStore()
	s.update(f, Index{}, entries(300))
	for _, data := range s.blocks {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := decodeRoot(data); err == nil {
			if b, _ := encode(wireRoot{r.wire(), formatName, formatVersion}); !slices.Equal(b.RawData(), data) {
				t.Error("the root encodes differently")
			}
		}
		for _, decode := range []func([]byte, path) (*node, error){decodeLeaf, decodeInner} {
			if n, err := decode(data, ""); err == nil && n.totals(0).Entries > 0 {
				if b, _ := n.encode(); !slices.Equal(b.RawData(), data) {
					t.Error("the node encodes differently")
				}
			}
		}
	})
}

// BenchmarkOneChange publishes and follows a change to one of a million pins (10,000 with -short). The
// new blocks are all that a follower transfers.
func BenchmarkOneChange(b *testing.B) {
	n := 1_000_000
	if testing.Short() {
		n = 10_000
	}
	s := newStore()
	x := s.update(b, Index{}, entries(n))
	room, most, i := x.Totals().Bytes/2, 0, 0
	for b.Loop() {
		i++
		s.written = 0
		next := s.update(b, x, []Entry{entry(i%n, uint64(20000+i))})
		if err := next.Verify(b.Context(), s.read, x); err != nil {
			b.Fatal(err)
		}
		if _, _, err := Diff(b.Context(), s.read, "a", Selection{x, room}, Selection{next, room}, func(Change) error { return nil }); err != nil {
			b.Fatal(err)
		}
		x, most = next, max(most, s.written)
	}
	b.ReportMetric(float64(most), "max-transferred-B")
	b.ReportMetric(float64(s.reads.Load())/float64(i), "reads/op")
	b.ReportMetric(float64(x.Totals().IndexBytes), "index-B")
}
