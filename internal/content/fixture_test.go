package content_test

import (
	"bytes"
	"context"
	"io"
	"iter"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// world is a peer that holds nothing, in a cluster that has what was added to dag.
type world struct {
	t       testing.TB
	dag     ipld.DAGService
	deps    content.Deps
	names   map[string]api.Path
	network ipld.DAGService // blocks outside the cluster
	reads   atomic.Int64    // blocks that the peers have sent
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, dag: mdtest.Mock(), network: mdtest.Mock(), names: map[string]api.Path{}}
	w.deps = content.Deps{Node: w, Peers: func() contract.Reading { return w.fromPeers }, MaxConcurrent: 16,
		Permit: func(context.Context, api.Cid) (api.PinMode, error) { return api.ModeRecursive, nil }}
	return w
}

func (w *world) LocalBlock(context.Context, cid.Cid) ([]byte, error) { return nil, api.ErrNotFound }

func (w *world) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	node, err := w.network.Get(ctx, c)
	if err != nil {
		return nil, api.ErrNotFound
	}
	return node.RawData(), nil
}

func (w *world) ResolveName(_ context.Context, name string) (api.Path, error) {
	if path, ok := w.names[name]; ok {
		return path, nil
	}
	return "", api.Errorf(api.CodeNotFound, "no record")
}

func (w *world) fromPeers(ctx context.Context, ids []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		for _, id := range ids {
			node, err := w.dag.Get(ctx, id)
			if err != nil {
				yield(nil, api.Errorf(api.CodeNotFound, "no peer of the cluster has block %s", id))
				return
			}
			if w.reads.Add(1); !yield(blocks.NewBlockWithCid(node.RawData(), id)) {
				return
			}
		}
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// serve returns the REST API over the world, and a client of it.
func (w *world) serve() (*client.Client, string) {
	server := httptest.NewServer(restapi.New(&fake.Service{}, nil, restapi.Config{Content: content.New(w.deps)}))
	w.t.Cleanup(server.Close)
	c, err := client.New(client.Config{Addrs: []string{server.URL}, HTTPClient: server.Client()})
	w.must(err)
	return c, server.URL
}

func (w *world) deny(rules string) {
	file := filepath.Join(w.t.TempDir(), "test.deny")
	w.must(os.WriteFile(file, []byte(rules+"\n"), 0o600))
	var err error
	w.deps.Denied, err = denylist.Open([]string{file}, slog.New(slog.DiscardHandler))
	w.must(err)
}

func randomBytes(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

// file adds data in leaves of 4 KiB, eight to a parent.
func (w *world) file(data []byte) ipld.Node {
	params := helpers.DagBuilderParams{Dagserv: w.dag, Maxlinks: 8, RawLeaves: len(data)%2 == 0}
	builder, err := params.New(chunk.NewSizeSplitter(bytes.NewReader(data), 4096))
	w.must(err)
	node, err := balanced.Layout(builder)
	w.must(err)
	return node
}

func (w *world) add(node ipld.Node) ipld.Node {
	w.must(w.dag.Add(context.Background(), node))
	return node
}

type named struct {
	name string
	node ipld.Node
}

func (w *world) dir(entries ...named) ipld.Node { return w.linking(unixfs.EmptyDirNode(), entries...) }

func (w *world) linking(node *merkledag.ProtoNode, entries ...named) ipld.Node {
	for _, e := range entries {
		w.must(node.AddNodeLink(e.name, e.node))
	}
	return w.add(node)
}

func (w *world) symlink(target string) ipld.Node {
	data, err := unixfs.SymlinkData(target)
	w.must(err)
	return w.add(merkledag.NodeWithData(data))
}

func (w *world) sharded(fanout int, entries ...named) ipld.Node {
	shard, err := hamt.NewShard(w.dag, fanout)
	w.must(err)
	for _, e := range entries {
		w.must(shard.Set(context.Background(), e.name, e.node))
	}
	node, err := shard.Node()
	w.must(err)
	return node
}

// lastLeaf returns the block with the end of a file.
func (w *world) lastLeaf(node ipld.Node) ipld.Node {
	for links := node.Links(); len(links) > 0; links = node.Links() {
		var err error
		node, err = links[len(links)-1].GetNode(context.Background(), w.dag)
		w.must(err)
	}
	return node
}

func pathOf(node ipld.Node) string { return "/ipfs/" + node.Cid().String() }

func readAll(download api.Download, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer download.Close()
	return io.ReadAll(download)
}

func collect(entries iter.Seq2[api.Entry, error]) (out []api.Entry, err error) {
	for entry, err := range entries {
		if err != nil {
			return out, err
		}
		out = append(out, entry)
	}
	return out, nil
}

// get makes a request as a browser or curl does. header holds name and value pairs.
func get(t *testing.T, url string, header ...string) (*http.Response, []byte, error) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}
