package trail

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// member holds a DAG, and counts the requests for it.
type member struct {
	ipld.DAGService
	t        testing.TB
	earlier  bool                      // it does not know queries
	external bool                      // it has every inline block
	alter    func(api.Block) api.Block // applies to responses with a path; may be nil
	requests int
}

func newMember(t testing.TB) *member { return &member{DAGService: mdtest.Mock(), t: t} }

func (m *member) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *member) add(node ipld.Node) ipld.Node {
	m.must(m.Add(m.t.Context(), node))
	return node
}

// nest puts a node below directories that each have the one entry "d".
func (m *member) nest(node ipld.Node, depth int) ipld.Node {
	for m.add(node); depth > 0; depth-- {
		dir := unixfs.EmptyDirNode()
		m.must(dir.AddNodeLink("d", node))
		node = m.add(dir)
	}
	return node
}

// sharded adds a directory with the files 0 to 299, each of which contains its name.
func (m *member) sharded(fanout int) ipld.Node {
	dir, err := hamt.NewShard(m, fanout)
	m.must(err)
	for i := range 300 {
		m.must(dir.Set(m.t.Context(), fmt.Sprint(i), merkledag.NewRawNode(fmt.Append(nil, i))))
	}
	node, err := dir.Node()
	m.must(err)
	return node
}

func (m *member) local(ctx context.Context, c cid.Cid) ([]byte, error) {
	if inline, ok := dag.Identity(c); ok && m.external {
		return inline.RawData(), nil
	} else if ok {
		return nil, api.ErrNotFound
	}
	node, err := m.Get(ctx, c)
	if err != nil {
		return nil, api.ErrNotFound
	}
	return node.RawData(), nil
}

func (m *member) fetch(ctx context.Context, _ peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
	m.requests++
	path := Answer(ctx, wanted, m.local)
	if path == nil || m.earlier {
		return contract.EachBlock(ctx, wanted, m.local)
	}
	return func(yield func(api.Block, error) bool) {
		path(func(b api.Block, err error) bool {
			if m.alter != nil {
				b = m.alter(b)
			}
			return yield(b, err)
		})
	}
}

// resolve reads along a path, and returns the last block. cached blocks need no request.
func (m *member) resolve(root cid.Cid, path string, cached ...cid.Cid) (last []byte) {
	source := UnlessReceived(func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			if slices.Contains(cached, wanted[0]) {
				yield(m.Get(ctx, wanted[0]))
				return
			}
			for b, err := range WithQueries(m.fetch)(ctx, "", []api.Cid{api.NewCid(wanted[0])}) {
				m.must(err)
				yield(blocks.NewBlockWithCid(b.Data, b.Cid.Cid))
			}
		}
	})
	var trail Trail
	m.requests = 0
	trail.Expect("/ipfs/" + root.String() + "/" + path)
	for previous := cid.Undef; trail.at.block.Defined() && trail.at.block != previous; {
		previous = trail.at.block
		for b, err := range trail.Read(m.t.Context(), source, []cid.Cid{previous}) {
			m.must(err)
			last = b.RawData()
		}
	}
	return last
}

func TestShardedDirectories(t *testing.T) {
	for _, fanout := range []int{8, 256, 1024} {
		m := newMember(t)
		dir := m.sharded(fanout)
		root := m.nest(dir, 1).Cid()
		for i := range 300 {
			for _, cached := range [][]cid.Cid{nil, {root, dir.Cid()}} {
				if got := m.resolve(root, fmt.Sprint("d/", i), cached...); string(got) != fmt.Sprint(i) || m.requests != 1 {
					t.Fatalf("fanout %d, file %d: %q after %d requests", fanout, i, got, m.requests)
				}
			}
		}
	}
}

func TestRequestsForAPath(t *testing.T) {
	corrupt := func(b api.Block) api.Block { return api.Block{Cid: b.Cid, Data: append(slices.Clone(b.Data), 0)} }
	unrelated := blocks.NewBlock([]byte("unrelated"))
	for name, test := range map[string]struct {
		member
		depth, size, requests int
	}{
		"short":           {member{}, 3, 10, 1},
		"long":            {member{}, maxNames + 1, 10, 2},
		"large target":    {member{}, 3, maxBytes + 1, 2},
		"earlier release": {member{earlier: true}, 3, 10, 4},
		"external node":   {member{earlier: true, external: true}, 3, 10, 4},
		"corrupt blocks":  {member{alter: corrupt}, 1, 10, 3},
		"corrupt target": {member{alter: func(b api.Block) api.Block {
			if b.Cid.Type() == cid.Raw {
				return corrupt(b)
			}
			return b
		}}, 3, 10, 2},
		"unrelated block": {member{alter: func(api.Block) api.Block {
			return api.Block{Cid: api.NewCid(unrelated.Cid()), Data: unrelated.RawData()}
		}}, 1, 10, 3},
	} {
		m, content := &test.member, bytes.Repeat([]byte{1}, test.size)
		m.DAGService, m.t = mdtest.Mock(), t
		root := m.nest(merkledag.NewRawNode(content), test.depth)
		if got := m.resolve(root.Cid(), strings.Repeat("d/", test.depth)); !bytes.Equal(got, content) || m.requests != test.requests {
			t.Errorf("%s: %d bytes after %d requests, want %d", name, len(got), m.requests, test.requests)
		}
	}
}

func TestMemberLacksTheRoot(t *testing.T) {
	for _, earlier := range []bool{false, true} {
		m := newMember(t)
		m.earlier, m.external = earlier, true
		if got := m.resolve(unixfs.EmptyDirNode().Cid(), "d"); got != nil || m.requests != 1 {
			t.Errorf("%q after %d requests", got, m.requests)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	m := newMember(f)
	shard, query := m.sharded(8), position{names: []uint64{1, 2}, used: 3}.query().Bytes()
	f.Add(query, shard.RawData())
	f.Add(query, m.nest(shard, 1).RawData())
	f.Fuzz(func(t *testing.T, query, data []byte) {
		second, err := cid.Cast(query)
		if err != nil {
			return
		}
		wanted, sent := []api.Cid{api.NewCid(shard.Cid()), api.NewCid(second)}, 0
		if path := Answer(t.Context(), wanted, func(context.Context, cid.Cid) ([]byte, error) { return data, nil }); path != nil {
			for range path {
				if sent++; sent > 1+maxBlocks {
					t.Fatal("too many blocks")
				}
			}
		}
	})
}
