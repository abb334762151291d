package adder

import (
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Kubo's defaults: a folder whose links take more than shardAbove bytes (names
// and CIDs) becomes a HAMT of this width.
const (
	shardAbove = 256 << 10
	shardWidth = 256
)

// Other ways to count than names and CIDs.
const (
	shardByBlock   = "block"
	shardByNothing = "disabled"
)

// folder gathers the links of a folder. Nodes are made of it at the end, when
// all its entries are known; until then it takes about 150 bytes per entry.
type folder struct {
	links   map[string]link
	folders map[string]*folder
	mode    os.FileMode // 0: none is kept
	mtime   time.Time   // zero: none is kept
}

// newFolder returns an empty folder that keeps what it shall of the uploaded one.
func (im *importer) newFolder(of files.Node) *folder {
	mode, mtime := im.stat(of)
	return &folder{mode: mode, mtime: mtime}
}

// add links to a file; full is its path in the upload, for the error.
func (f *folder) add(name, full string, l link) error {
	_, file := f.links[name]
	_, inner := f.folders[name]
	if file || inner {
		return api.Errorf(api.CodeInvalid, "the upload has two entries named %q", full)
	}
	if f.links == nil {
		f.links = make(map[string]link)
	}
	f.links[name] = l
	return nil
}

// child returns the folder of that name inside f; parts of it may come more
// than once, and begin makes it the first time.
func (f *folder) child(name, full string, begin func() *folder) (*folder, error) {
	if name == "" {
		return f, nil
	}
	if _, taken := f.links[name]; taken {
		return nil, api.Errorf(api.CodeInvalid, "the upload has a file and a folder named %q", full)
	}
	child := f.folders[name]
	if child == nil {
		child = begin()
		if f.folders == nil {
			f.folders = make(map[string]*folder)
		}
		f.folders[name] = child
	}
	return child, nil
}

// finishFolder makes the nodes of a folder, its inner folders first, and tells
// of each inner one. The caller tells of the folder itself.
func (im *importer) finishFolder(f *folder, at string) (link, error) {
	for _, name := range slices.Sorted(maps.Keys(f.folders)) {
		full := path.Join(at, name)
		l, err := im.finishFolder(f.folders[name], full)
		if err != nil {
			return link{}, err
		}
		delete(f.folders, name)
		if err := f.add(name, full, l); err != nil {
			return link{}, err
		}
		if err := im.out.entry(im.output(full, l)); err != nil {
			return link{}, err
		}
	}
	u := im.plan.params.Unixfs
	if u.DirectoryLinks > 0 && len(f.links) > u.DirectoryLinks || u.ShardBy != shardByBlock && u.ShardBy != shardByNothing && f.size() > u.ShardAbove {
		return im.putShards(f)
	}
	node := unixfs.EmptyDirNode()
	if f.mode != 0 || !f.mtime.IsZero() {
		node = unixfs.EmptyDirNodeWithStat(f.mode, f.mtime)
	}
	if err := node.SetCidBuilder(im.plan.builder); err != nil {
		return link{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(f.links)) {
		if err := node.AddRawLink(name, f.links[name].ipld()); err != nil {
			return link{}, err
		}
	}
	if u.ShardBy == shardByBlock && len(node.RawData()) > u.ShardAbove {
		return im.putShards(f)
	}
	return im.putNode(node)
}

// size is what decides whether a folder becomes a HAMT, unless the client wants
// it otherwise: the bytes of names and CIDs.
func (f *folder) size() int {
	size := 0
	for name, l := range f.links {
		size += len(name) + l.cid.ByteLen()
	}
	return size
}

// putShards writes a folder as a HAMT.
func (im *importer) putShards(f *folder) (link, error) {
	shard, err := hamt.NewShard(writeOnly{im.put}, im.plan.params.Unixfs.HAMTFanout)
	if err != nil {
		return link{}, err
	}
	shard.SetCidBuilder(im.plan.builder)
	shard.SetStat(f.mode, f.mtime)
	for name, l := range f.links {
		if err := shard.SetLink(context.Background(), name, l.ipld()); err != nil {
			return link{}, err
		}
	}
	node, err := shard.Node()
	if err != nil {
		return link{}, err
	}
	return linkTo(node)
}

func (l link) ipld() *ipld.Link { return &ipld.Link{Cid: l.cid, Size: l.size} }
