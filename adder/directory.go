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

// Kubo's defaults: a directory whose link names and CIDs exceed defaultShardThreshold bytes becomes
// a HAMT with this fanout.
const (
	defaultShardThreshold = 256 << 10
	defaultShardFanout    = 256
)

// Values of AddParams.ShardBy. The default, not listed here, measures a directory by its link names and
// CIDs.
const (
	shardByBlock  = "block"
	shardDisabled = "disabled"
)

// directory collects the entries of a directory, at about 150 bytes each. Its nodes are built at
// the end, when all entries are known.
type directory struct {
	links   map[string]link
	subdirs map[string]*directory
	mode    os.FileMode // not stored if 0
	mtime   time.Time   // not stored if zero
}

// newDirectory returns an empty directory with the metadata to be preserved from an uploaded one.
func (im *importer) newDirectory(of files.Node) *directory {
	mode, mtime := im.stat(of)
	return &directory{mode: mode, mtime: mtime}
}

// add adds an entry. full is its path in the upload, for errors.
func (f *directory) add(name, full string, l link) error {
	_, file := f.links[name]
	_, inner := f.subdirs[name]
	if file || inner {
		return api.Errorf(api.CodeInvalid, "upload has two entries named %q", full)
	}
	if f.links == nil {
		f.links = make(map[string]link)
	}
	f.links[name] = l
	return nil
}

// child returns the subdirectory with the given name, calling create the first time. An upload may
// mention a directory more than once.
func (f *directory) child(name, full string, create func() *directory) (*directory, error) {
	if name == "" {
		return f, nil
	}
	if _, taken := f.links[name]; taken {
		return nil, api.Errorf(api.CodeInvalid, "upload has both a file and a directory named %q", full)
	}
	child := f.subdirs[name]
	if child == nil {
		child = create()
		if f.subdirs == nil {
			f.subdirs = make(map[string]*directory)
		}
		f.subdirs[name] = child
	}
	return child, nil
}

// finishDirectory builds the nodes of a directory bottom-up and emits an output for each
// subdirectory. The caller emits that of the directory itself.
func (im *importer) finishDirectory(f *directory, at string) (link, error) {
	for _, name := range slices.Sorted(maps.Keys(f.subdirs)) {
		full := path.Join(at, name)
		l, err := im.finishDirectory(f.subdirs[name], full)
		if err != nil {
			return link{}, err
		}
		delete(f.subdirs, name)
		if err := f.add(name, full, l); err != nil {
			return link{}, err
		}
		if err := im.out.entry(im.output(full, l)); err != nil {
			return link{}, err
		}
	}
	u := im.plan.params.Unixfs
	if u.DirectoryLinks > 0 && len(f.links) > u.DirectoryLinks ||
		u.ShardBy != shardByBlock && u.ShardBy != shardDisabled && f.size() > u.ShardAbove {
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

// size returns the bytes of link names and CIDs, the default measure for HAMT sharding.
func (f *directory) size() int {
	size := 0
	for name, l := range f.links {
		size += len(name) + l.cid.ByteLen()
	}
	return size
}

func (im *importer) putShards(f *directory) (link, error) {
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
