package stripe

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
)

// written is a stripe with the blocks that each of its shards got, by multihash.
type written struct {
	api.Stripe
	stores []map[string][]byte
	taken  int // bytes
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write encodes blocks of the given sizes until the stripe is full.
func write(t testing.TB, code api.Erasure, limit uint64, sizes ...int) (w written) {
	for range code.Width() {
		w.stores = append(w.stores, map[string][]byte{})
	}
	e, err := NewEncoder(code, limit, func(position int, c cid.Cid, data []byte) error {
		w.stores[position][string(c.Hash())] = data
		return nil
	})
	check(t, err)
	random := rand.NewChaCha8([32]byte{})
	for _, size := range sizes {
		if !e.Fits(size) {
			break
		}
		data := make([]byte, size)
		_, _ = random.Read(data) // it never fails
		check(t, e.Add(blocks.NewBlock(data).Cid(), data))
		if w.taken += size; len(e.rows) > 2<<20/ParityBlock+1 {
			t.Fatalf("the encoder holds %d blocks of each parity shard", len(e.rows))
		}
	}
	w.Stripe, err = e.Finish("KX3Q7TZ2MV5HNB4WJD6YRPL2CA", "B6M2YQ4ZRT7WDN3HVK5JXC2LPA")
	check(t, err)
	return w
}

func (w written) block(position int, c cid.Cid) []byte { return w.stores[position][string(c.Hash())] }

// content returns the bytes of a shard, as its own blocks describe them.
func (w written) content(t testing.TB, position int) (content []byte) {
	head, err := DecodeHead(w.block(position, w.Shards[position].Cid))
	check(t, err)
	m, err := manifest.Decode(w.block(position, head.Manifests[position]))
	check(t, err)
	for _, entry := range m.Blocks {
		content = append(content, w.stores[position][string(entry.Hash)]...)
	}
	return content
}

// Stored stripes have this format, so the files must never change. A head commits to every byte of its stripe.
func TestGolden(t *testing.T) {
	var heads strings.Builder
	for _, code := range []api.Erasure{"2+1", "4+2", "10+3", "16+4"} {
		w := write(t, code, 1<<20, slices.Repeat([]int{300000, 1, 0, 4096, 70001}, 7)...)
		for position, c := range w.Shards {
			fmt.Fprintln(&heads, code, position, c)
		}
		if code == "4+2" && !bytes.Equal(w.block(5, w.Shards[5].Cid), golden(t, "head-v1.cbor")) {
			t.Error("the head has changed")
		}
	}
	if heads.String() != string(golden(t, "stripes-v1.txt")) {
		t.Errorf("the stripes have changed:\n%s", &heads)
	}
}

func golden(t testing.TB, name string) []byte {
	data, err := os.ReadFile("testdata/" + name)
	check(t, err)
	return data
}

// multiply is the product in GF(256) that the reference page specifies.
func multiply(a, b byte) (product byte) {
	for ; b > 0; a, b = a<<1^a>>7*0x1d, b>>1 {
		product ^= a * (b & 1)
	}
	return product
}

// weight returns the factor of data shard i in the value at x of the polynomial through k data shards.
func weight(k, i, x int) (w byte) {
	above, below := byte(1), byte(1)
	for j := range k {
		if j != i {
			above, below = multiply(above, byte(x^j)), multiply(below, byte(i^j))
		}
	}
	for multiply(w, below) != above {
		w++
	}
	return w
}

func TestParityMatchesTheSpecification(t *testing.T) {
	for seed := range uint64(24) {
		rng := rand.New(rand.NewPCG(seed, 0))
		code := api.Erasure(fmt.Sprintf("%d+%d", 2+rng.IntN(15), 1+rng.IntN(4)))
		sizes := make([]int, rng.IntN(40))
		for i := range sizes {
			sizes[i] = rng.IntN(1 << rng.IntN(21))
		}
		w := write(t, code, 1<<(16+rng.IntN(8)), sizes...)
		for x := code.Data(); x < code.Width(); x++ {
			var want []byte
			stored := 0
			for i := range code.Data() {
				data, factor := w.content(t, i), weight(code.Data(), i, x)
				want, stored = append(want, make([]byte, max(0, len(data)-len(want)))...), stored+len(data)
				for offset, b := range data {
					want[offset] ^= multiply(b, factor)
				}
			}
			if stored != w.taken || !bytes.Equal(w.content(t, x), want) {
				t.Fatalf("seed %d: shard %d of %s is wrong, with %d of %d bytes stored", seed, x, code, stored, w.taken)
			}
		}
	}
}

func TestAPinOfAHeadKeepsExactlyItsShard(t *testing.T) {
	w := write(t, "4+2", 1<<20, slices.Repeat([]int{1000}, 30)...)
	for position, root := range w.Shards {
		walk, err := dag.NewWalk(root.Cid, -1)
		check(t, err)
		for c, more := walk.Next(); more; c, more = walk.Next() {
			if w.block(position, c) == nil {
				t.Fatalf("shard %d links to %s, which it lacks", position, c)
			}
			block, err := blocks.NewBlockWithCid(w.block(position, c), c)
			check(t, err)
			check(t, walk.Visit(block))
		}
		if kept, _ := walk.Progress(); int(kept) != len(w.stores[position]) {
			t.Errorf("shard %d keeps %d of its %d blocks", position, kept, len(w.stores[position]))
		}
	}
}

func TestStripesAreBalanced(t *testing.T) {
	for _, test := range []struct{ size, count int }{{256 << 10, 4}, {256<<10 + 14, 150}, {4096, 3000}, {16, 5 * manifest.MaxBlocks}} {
		w := write(t, "4+2", 8<<20, slices.Repeat([]int{test.size}, test.count)...)
		if parity := len(w.content(t, 4)); parity > w.taken/4*33/32 || parity > 8<<20 {
			t.Errorf("blocks of %d bytes: a parity shard has %d bytes for %d of data", test.size, parity, w.taken)
		}
	}
}

func TestRefusedHeads(t *testing.T) {
	data := golden(t, "head-v1.cbor")
	for cause, changed := range map[string][]byte{
		"version 2":     bytes.Replace(data, []byte("version\x01"), []byte("version\x02"), 1),
		"position 6":    bytes.Replace(data, []byte("position\x05"), []byte("position\x06"), 1),
		"not canonical": bytes.Replace(data, []byte("\x00\x01\x55"), []byte("\x00\x01\x71"), 1), // would keep another shard
		"EOF":           data[:len(data)-1],
		"more than":     make([]byte, maxHeadBytes+1),
	} {
		if _, err := DecodeHead(changed); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want an error with %q", err, cause)
		}
	}
}

func FuzzDecodeHead(f *testing.F) {
	f.Add(golden(f, "head-v1.cbor"))
	f.Fuzz(func(t *testing.T, data []byte) {
		head, err := DecodeHead(data)
		if err != nil {
			return
		}
		for position := range head.Manifests {
			block, err := head.At(position).Encode()
			check(t, err)
			if links, err := dag.Links(block); err != nil || len(links) != head.Erasure.Copies() || bytes.Equal(block.RawData(), data) != (position == head.Position) {
				t.Errorf("head %d of %+v links to %v: %v", position, head, links, err)
			}
		}
	})
}
