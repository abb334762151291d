package denylist

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// Rules that do not reveal their directory apply within plain, sharded and inlined directories.
// oneDirectory is a cluster with a rule for that directory of a name.
type oneDirectory string

func (oneDirectory) HasRules() bool { return true }

func (d oneDirectory) Denies(hash multihash.Multihash) (bool, error) {
	return string(hash) == string(reported.RuleCid(string(d)).Hash()), nil
}

func TestArchive(t *testing.T) {
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	parent := func(data []byte, name string, child *merkledag.ProtoNode) *merkledag.ProtoNode {
		node := merkledag.NodeWithData(data)
		must(node.AddNodeLink(name, child))
		return node
	}
	shard, err := unixfs.HAMTShardData([]byte{1}, 256, multihash.MURMUR3X64_64)
	must(err)
	inlined := parent(unixfs.FolderPBData(), "c", unixfs.EmptyFileNode())
	must(inlined.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.IDENTITY}))
	lower := parent(shard, "00b", inlined)
	upper := parent(shard, "00", lower)
	root := parent(unixfs.FolderPBData(), "a", upper)

	hashed := func(path string) string { return fmt.Sprintf("//%x", sha256.Sum256([]byte("example.org/"+path))) }
	read := func(l *Lists) error {
		archive := l.NewArchive()
		denial := cmp.Or(archive.Path("/ipns/example.org/top/"), archive.Root(root.Cid()))
		for _, node := range []*merkledag.ProtoNode{root, upper, lower} {
			denial = cmp.Or(denial, archive.Read(node.Cid(), node.RawData()))
		}
		return denial
	}
	for dir, want := range map[oneDirectory]int{"/ipns/example.org/top/a/b": 410, "/ipns/example.org/top/b": 0, "/ipns/other.org/top/a": 0} {
		if denial := read((*Lists)(nil).With(dir)); status(denial) != want {
			t.Errorf("the cluster's rule %s: %v, want status %d", dir, denial, want)
		}
	}
	for list, want := range map[string]int{
		hashed("top/a"): 410, hashed("top/a/b"): 410, hashed("top/a/b/c"): 410, "/top/a/b*": 410,
		hashed("a"): 0, hashed("top/a/00"): 0, hashed("top/a/c"): 0, "/top/b*": 0,
		hashed("top/a") + "\n!/ipns/example.org/top/a": 0,
	} {
		l, _ := open(t, list)
		if denial := read(l); status(denial) != want {
			t.Errorf("list %q: %v, want status %d", list, denial, want)
		}
	}
}
