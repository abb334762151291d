package dagbuild

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	"github.com/ipfs/boxo/ipld/unixfs/importer/trickle"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// Builder turns files and directories into blocks.
type Builder struct {
	*Format
	// Put receives each block after those that it links to. It can receive a block more than once.
	Put func(cid.Cid, []byte) error
}

// Link refers to a DAG.
type Link struct {
	Cid  cid.Cid
	Size uint64 // cumulative size
}

// Stat is the metadata of a file or directory. Zero fields are not stored.
type Stat struct {
	Mode  os.FileMode
	Mtime time.Time
}

// File builds a file from the content of from. Its leaves are put in the order of their data.
func (b Builder) File(from io.Reader, stat Stat) (Link, error) {
	splitter, err := chunk.FromString(from, b.params.Chunker)
	if err != nil {
		return Link{}, err
	}
	params := helpers.DagBuilderParams{Dagserv: writeOnly{b.Put}, RawLeaves: b.rawLeaves,
		Maxlinks: b.params.Unixfs.FileLinks, CidBuilder: b.builder}
	params.FileMode, params.FileModTime = stat.Mode, stat.Mtime
	builder, err := params.New(splitter)
	if err != nil {
		return Link{}, err
	}
	layout := balanced.Layout
	if b.trickle {
		layout = trickle.Layout
	}
	root, err := layout(builder)
	if err != nil {
		return Link{}, err
	}
	return linkTo(root)
}

// Symlink builds a symbolic link.
func (b Builder) Symlink(target string, stat Stat) (Link, error) {
	data, err := unixfs.SymlinkData(target)
	if err != nil {
		return Link{}, err
	}
	if !stat.Mtime.IsZero() {
		content, err := unixfs.FSNodeFromBytes(data)
		if err != nil {
			return Link{}, err
		}
		content.SetModTime(stat.Mtime)
		if data, err = content.GetBytes(); err != nil {
			return Link{}, err
		}
	}
	node := merkledag.NodeWithData(data)
	if err := node.SetCidBuilder(b.builder); err != nil {
		return Link{}, err
	}
	return b.putNode(node)
}

func (b Builder) putNode(node ipld.Node) (Link, error) {
	if err := b.Put(node.Cid(), node.RawData()); err != nil {
		return Link{}, err
	}
	return linkTo(node)
}

func linkTo(node ipld.Node) (Link, error) {
	size, err := node.Size()
	return Link{Cid: node.Cid(), Size: size}, err
}

// Content returns the file data in a leaf that File has built.
func Content(c cid.Cid, leaf []byte) ([]byte, error) {
	if c.Type() == cid.Raw {
		return leaf, nil
	}
	node, err := merkledag.DecodeProtobuf(leaf)
	if err != nil {
		return nil, err
	}
	return unixfs.ReadUnixFSNodeData(node)
}

// writeOnly is a DAGService for boxo's importers, which never read blocks back.
type writeOnly struct {
	put func(cid.Cid, []byte) error
}

func (w writeOnly) Add(_ context.Context, node ipld.Node) error {
	return w.put(node.Cid(), node.RawData())
}

func (w writeOnly) AddMany(ctx context.Context, nodes []ipld.Node) error {
	for _, node := range nodes {
		if err := w.Add(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

func (w writeOnly) Get(_ context.Context, c cid.Cid) (ipld.Node, error) {
	return nil, ipld.ErrNotFound{Cid: c}
}

func (w writeOnly) GetMany(_ context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	out := make(chan *ipld.NodeOption, len(cids))
	for _, c := range cids {
		out <- &ipld.NodeOption{Err: ipld.ErrNotFound{Cid: c}}
	}
	close(out)
	return out
}

func (w writeOnly) Remove(context.Context, cid.Cid) error       { return nil }
func (w writeOnly) RemoveMany(context.Context, []cid.Cid) error { return nil }
