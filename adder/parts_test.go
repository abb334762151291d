package adder

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"mime/multipart"
	"slices"
	"strings"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

func partParams() api.AddParams {
	params := api.NewAddParams()
	params.Format, params.Partial = "car", true
	return params
}

// However a DAG is split, only the last part reports a copy, names holders and is charged.
func TestSplitCARs(t *testing.T) {
	for seed := range uint64(100) {
		random, ctx := rand.New(rand.NewPCG(seed, 0)), actingIn(t, "acme")
		source, w := newTenant(api.Quota{}, api.NamespaceUsage{}), newTenant(api.Quota{}, api.NamespaceUsage{})
		params := api.NewAddParams()
		params.Chunker, params.Wrap, params.RawLeaves = "size-64", true, seed%2 == 0
		params.Unixfs = api.UnixfsParams{FileLinks: 3, DirectoryLinks: random.IntN(3), Inline: seed%3 == 0, InlineLimit: 30}
		if err := source.add(ctx, upload(t, repetitiveTree(random, 2)), params); err != nil {
			t.Fatal(err)
		}
		var all []blocks.Block
		for c, data := range source.stores[first] {
			if b, _ := blocks.NewBlockWithCid(data, c); len(data) > 0 {
				all = append(all, b)
			}
		}
		slices.SortFunc(all, func(a, b blocks.Block) int { return strings.Compare(a.Cid().KeyString(), b.Cid().KeyString()) })
		whole, a := source.pins[0], w.adder()
		for sent := 0; sent < len(all); {
			earlier, next := all[:sent], all[sent:sent+1+random.IntN(len(all)-sent)]
			sent += len(next)
			withPeers(a, earlier)
			w.stores[first], w.pins = nil, nil // each part goes to another peer
			roots := []cid.Cid{whole.Cid.Cid}
			if sent < len(all) {
				roots = roots[:random.IntN(2)]
			}
			var out api.AddedOutput
			err := a.Add(ctx, parts(t, part{"x", bytes.NewReader(carOf(roots, next...))}), partParams(), func(o api.AddedOutput) error { out = o; return nil })
			ok := err == nil && len(w.pins) == len(roots)
			if sent == len(all) {
				ok = ok && out.Copies == 1 && out.Warning == "" && w.pins[0].Size == whole.Size && w.walkedSize(t, whole.Cid.Cid) == whole.Size
			} else {
				ok = ok && out.Copies == 0 && out.Warning != "" && (len(roots) == 0 || out.Missing != nil && w.pins[0].Size == 0 && w.pins[0].Allocations == nil)
			}
			if !ok {
				t.Fatalf("seed %d, %d of %d blocks: %v, output %+v, pins %+v", seed, sent, len(all), err, out, w.pins)
			}
		}
	}
}

// withPeers gives an adder one other peer that has the blocks, and one that is down.
func withPeers(a *Adder, stored []blocks.Block) {
	a.deps.LocalBlock = a.deps.Block
	read := func(_ context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			if i := slices.IndexFunc(stored, func(b blocks.Block) bool { return b.Cid() == wanted[0] }); i >= 0 {
				yield(stored[i], nil)
			} else {
				yield(nil, api.ErrUnavailable)
			}
		}
	}
	a.deps.Peers = func() func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] { return read }
}

func TestCopiesOfIncompleteCARs(t *testing.T) {
	root, one, _ := sample()
	both := []cid.Cid{root.Cid(), one.Cid()}
	for name, c := range map[string]struct {
		roots  []cid.Cid
		change func(*api.AddParams)
		want   string // pins, and the copies in each output
	}{
		"no pin":     {both, func(p *api.AddParams) { p.NoPin = true }, "0 [0 1]"},
		"local":      {both[:1], func(p *api.AddParams) { p.Local = true }, "1 [0]"},
		"direct":     {both[:1], func(p *api.AddParams) { p.Mode = api.ModeDirect }, "1 [1]"},
		"dag import": {both, func(p *api.AddParams) { p.ManyRoots, p.Partial = true, false }, "1 [0 0 1]"},
	} {
		w, params := newWorld(1, first), partParams()
		c.change(&params)
		out, err := w.added(t.Context(), Config{}, parts(t, part{"x", bytes.NewReader(carOf(c.roots, root, one))}), params)
		var copies []int
		for _, o := range out {
			copies = append(copies, o.Copies)
		}
		if got := fmt.Sprint(len(w.pins), copies); err != nil || got != c.want {
			t.Errorf("%s: %s, want %s; %v", name, got, c.want, err)
		}
	}
}

// Neither a broken request nor a file that ends inside a block is taken for a part.
func TestTruncatedCARIsNoPart(t *testing.T) {
	root, one, two := sample()
	roots := []cid.Cid{root.Cid()}
	whole := carOf(roots, root, one, two)
	for size := range len(whole) {
		endings := []string{""}
		if !slices.Contains([]int{len(carOf(roots)), len(carOf(roots, root)), len(carOf(roots, root, one))}, size) {
			endings = append(endings, "\r\n--x--\r\n")
		}
		for _, ending := range endings {
			w, body := newWorld(1, first), "--x\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n"+string(whole[:size])+ending
			_, err := w.added(t.Context(), Config{}, multipart.NewReader(strings.NewReader(body), "x"), partParams())
			if api.CodeOf(err) != api.CodeInvalid || len(w.pins) > 0 {
				t.Errorf("%d bytes and %q: %v, %d pins", size, ending, err, len(w.pins))
			}
		}
	}
}

// Parts count once against the limit of unpinned bytes, also when a later part copies them.
func TestPartsCountAsUnpinned(t *testing.T) {
	root, one, two := sample()
	for _, noPin := range []bool{false, true} {
		w := newTenant(api.Quota{MaxBytes: uint64(len(root.RawData()) + len("onetwo"))}, api.NamespaceUsage{})
		a, params := w.adder(), partParams()
		a.deps.Unpinned, params.NoPin = share.NewUnpinned(a.deps.Namespace, func() uint64 { return 0 }, nil), noPin
		withPeers(a, []blocks.Block{root, one})
		for i, car := range [][]byte{carOf(nil, root, one), carOf([]cid.Cid{root.Cid()}, two), carOf(nil, root)} {
			err := a.Add(actingIn(t, "acme"), parts(t, part{"x", bytes.NewReader(car)}), params, func(api.AddedOutput) error { return nil })
			if api.CodeOf(err) != []api.Code{"", "", api.CodeOverQuota}[i] {
				t.Errorf("no-pin %v, part %d: %v", noPin, i, err)
			}
		}
	}
}
