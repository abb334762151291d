package content_test

import (
	"context"
	"io"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func frozenPeer(ctx context.Context, _ []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		<-ctx.Done()
		yield(nil, ctx.Err())
	}
}

func TestFrozenPeers(t *testing.T) {
	for frozen, want := range map[int]api.Code{1: "", 100: api.CodeUnavailable} {
		w := newWorld(t)
		path := api.Path(pathOf(w.file([]byte("data"))))
		w.deps.Peers = func() contract.Reading {
			if frozen--; frozen >= 0 {
				return frozenPeer
			}
			return w.fromPeers
		}
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			if _, err := content.New(w.deps).Stat(caller.Self(t.Context()), path); api.CodeOf(err) != want || time.Since(began) > 20*time.Second {
				t.Errorf("after %s: %v, want code %q", time.Since(began), err, want)
			}
		})
	}
}

// brokenNode fails every local read.
type brokenNode struct {
	*world
	err error
}

func (b brokenNode) LocalBlock(context.Context, cid.Cid) ([]byte, error) { return nil, b.err }

func TestLocalNodeFails(t *testing.T) {
	w := newWorld(t)
	present, absent := api.Path(pathOf(w.file([]byte("data")))), api.Path(pathOf(merkledag.NewRawNode([]byte("absent"))))
	for _, test := range []struct {
		local *api.Error
		path  api.Path
		want  api.Code
	}{
		{api.ErrUnavailable, present, ""},
		{api.ErrUnavailable, absent, api.CodeUnavailable},
		{api.Errorf(api.CodeInternal, "blocked by the node's denylist"), present, api.CodeInternal},
	} {
		w.deps.Node = brokenNode{w, test.local}
		if _, err := content.New(w.deps).Stat(caller.Self(t.Context()), test.path); api.CodeOf(err) != test.want {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestNamespaceCannotUseAllSlots(t *testing.T) {
	w := newWorld(t)
	w.deps.MaxConcurrent = 4
	reader, path := content.New(w.deps), api.Path(pathOf(w.file([]byte("data"))))
	var files []io.Closer
	open := func(namespace string) api.Code {
		ctx := api.WithCaller(t.Context(), api.Caller{Token: "1", Namespace: namespace, Scopes: api.NewScopes(api.ScopeRead)})
		_, file, err := reader.OpenFile(ctx, path)
		if err == nil {
			files = append(files, file)
		}
		return api.CodeOf(err)
	}
	for range 2 { // closing frees the slots
		for i, step := range []struct {
			namespace string
			want      api.Code
		}{{"a", ""}, {"a", ""}, {"a", api.CodeRateLimited}, {"b", ""}, {"c", ""}, {"d", api.CodeRateLimited}} {
			if got := open(step.namespace); got != step.want {
				t.Errorf("step %d: %q", i, got)
			}
		}
		for _, file := range files {
			w.must(file.Close())
		}
	}
}

func TestEndlessShardsAreRefused(t *testing.T) {
	w := newWorld(t)
	node := w.sharded(256)
	for range 100 {
		data, err := unixfs.HAMTShardData([]byte{1}, 256, hamt.HashMurmur3)
		w.must(err)
		node = w.linking(merkledag.NodeWithData(data), named{"00", node})
	}
	if _, err := collect(content.New(w.deps).List(caller.Self(t.Context()), api.Path(pathOf(node)), api.Page{})); api.CodeOf(err) != api.CodeInvalid {
		t.Error(err)
	}
}

// Whatever a block says about itself, reading it ends without a panic and blames the content.
func FuzzUnixFS(f *testing.F) {
	shard, _ := unixfs.HAMTShardData([]byte{3}, 8, hamt.HashMurmur3)
	link, _ := unixfs.SymlinkData("x")
	for _, data := range [][]byte{nil, unixfs.FolderPBData(), unixfs.FilePBData([]byte("x"), 3), shard, link} {
		f.Add(data, "0", "1a")
	}
	f.Fuzz(func(t *testing.T, data []byte, first, second string) {
		w := newWorld(t)
		child := w.linking(merkledag.NodeWithData(data), named{second, w.file([]byte("ab"))})
		path := api.Path(pathOf(w.linking(merkledag.NodeWithData(data), named{first, child}, named{second, child})))
		reader := content.New(w.deps)
		_, listErr := collect(reader.List(caller.Self(t.Context()), path, api.Page{}))
		_, statErr := reader.Stat(caller.Self(t.Context()), path+"/a/a")
		for _, err := range []error{listErr, statErr, reader.WriteArchive(caller.Self(t.Context()), path, api.ArchiveTar, io.Discard)} {
			if api.CodeOf(err) == api.CodeInternal {
				t.Error(err)
			}
		}
		w.must(reader.WriteArchive(caller.Self(t.Context()), path, api.ArchiveCAR, io.Discard))
	})
}
