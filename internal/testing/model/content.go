package model

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	dagtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/holdfast-ipfs/holdfast/api"
)

// itemNames lists the pool; see newPool.
var itemNames = []string{"a", "b", "c", "old", "chunk", "note", "site1", "site2", "site3"}

// smallItems are the files that an add pins while its destinations in other zones are still writing.
var smallItems = []string{"chunk", "note"}

func isSmall(item string) bool { return slices.Contains(smallItems, item) }

// item is a DAG of the pool.
type item struct {
	root   ipld.Node
	blocks []blocks.Block // distinct, the root first
	file   []byte         // nil for a directory
}

func (i *item) cid() api.Cid { return api.NewCid(i.root.Cid()) }

// kept returns the blocks that a pin keeps.
func (i *item) kept(direct bool) []blocks.Block {
	if direct {
		return i.blocks[:1]
	}
	return i.blocks
}

func (i *item) size(direct bool) (bytes uint64) {
	for _, b := range i.kept(direct) {
		bytes += uint64(len(b.RawData()))
	}
	return bytes
}

func hasBlock(in []blocks.Block, c cid.Cid) bool {
	return slices.ContainsFunc(in, func(b blocks.Block) bool { return bytes.Equal(b.Cid().Hash(), c.Hash()) })
}

// pool is the content of a run by name. Kubo's libraries build it, so its CIDs do not depend on the adder.
type pool map[string]*item

// newPool returns files that share chunks, and directories that share files and contain one another.
func newPool(seed uint64, chunkBytes int) pool {
	random := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16), byte(seed >> 24)})
	data := func(chunks, more int) []byte {
		out := make([]byte, chunks*chunkBytes+more)
		_, _ = random.Read(out) // never fails
		return out
	}
	b := builder{dags: dagtest.Mock(), chunkBytes: chunkBytes}
	a, twice := data(6, 100), data(1, 0)
	p := pool{
		"a":     b.file(a, 1),
		"b":     b.file(slices.Concat(twice, data(2, 0), twice, data(0, chunkBytes/2)), 1),
		"c":     b.file(slices.Concat(a[:2*chunkBytes], data(2, 1)), 1),
		"old":   b.file(data(3, 7), 0),
		"chunk": b.file(a[3*chunkBytes:4*chunkBytes], 1),
		"note":  b.file(data(0, 50), 1),
	}
	p["site1"] = b.directory(p, "a", "b", "note")
	p["site2"] = b.directory(p, "b", "c", "note")
	p["site3"] = b.directory(p, "site1", "old")
	return p
}

// named returns the name of the item with a CID, or "".
func (p pool) named(c api.Cid) string {
	for name, item := range p {
		if item.cid() == c {
			return name
		}
	}
	return ""
}

type builder struct {
	dags       ipld.DAGService
	chunkBytes int
}

func (b builder) file(data []byte, version int) *item {
	params := helpers.DagBuilderParams{Dagserv: b.dags, Maxlinks: helpers.DefaultLinksPerBlock, RawLeaves: version == 1,
		CidBuilder: must(merkledag.PrefixForCidVersion(version))}
	out := b.item(must(balanced.Layout(must(params.New(chunk.NewSizeSplitter(bytes.NewReader(data), int64(b.chunkBytes)))))))
	out.file = data
	return out
}

func (b builder) directory(p pool, entries ...string) *item {
	dir := unixfs.EmptyDirNode()
	must(0, dir.SetCidBuilder(merkledag.V1CidPrefix()))
	for _, name := range entries {
		must(0, dir.AddNodeLink(name, p[name].root))
	}
	must(0, b.dags.Add(context.Background(), dir))
	return b.item(dir)
}

func (b builder) item(root ipld.Node) *item {
	out := &item{root: root}
	var visit func(ipld.Node)
	visit = func(n ipld.Node) {
		if hasBlock(out.blocks, n.Cid()) {
			return
		}
		out.blocks = append(out.blocks, must(blocks.NewBlockWithCid(n.RawData(), n.Cid())))
		for _, link := range n.Links() {
			visit(must(b.dags.Get(context.Background(), link.Cid)))
		}
	}
	visit(root)
	return out
}

// must is for work in memory that has no reason to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// CAR returns a CARv1 file of the blocks, with the first as its root.
func CAR(content []blocks.Block) []byte {
	var out bytes.Buffer
	w := must(storage.NewWritable(&out, []cid.Cid{content[0].Cid()}, car.WriteAsCarV1(true)))
	for _, b := range content {
		must(0, w.Put(context.Background(), b.Cid().KeyString(), b.RawData()))
	}
	return out.Bytes()
}

// errWrongBytes means that a read gave something else than what was stored.
var errWrongBytes = errors.New("wrong bytes")

// readCAR returns the blocks of a CAR until it ends or breaks. Each must be one of the item's.
func (i *item) readCAR(from io.Reader) (read []blocks.Block, _ error) {
	in, err := car.NewBlockReader(from, car.WithTrustedCAR(true))
	for err == nil {
		var b blocks.Block
		if b, err = in.Next(); err != nil {
			break
		}
		if !slices.ContainsFunc(i.blocks, func(own blocks.Block) bool {
			return own.Cid() == b.Cid() && bytes.Equal(own.RawData(), b.RawData())
		}) {
			return read, fmt.Errorf("%w in block %s", errWrongBytes, b.Cid())
		}
		read = append(read, b)
	}
	if !errors.Is(err, io.EOF) {
		return read, err
	}
	return read, missingFrom(read, i.blocks)
}

func missingFrom(read, wanted []blocks.Block) error {
	for _, b := range wanted {
		if !hasBlock(read, b.Cid()) {
			return fmt.Errorf("block %s is missing", b.Cid())
		}
	}
	return nil
}
