package denylist

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// maxArchivePath bounds the work for one directory entry. Longer paths are not checked.
const maxArchivePath = 4096

// Archive applies path rules to a response that contains a whole tree. A rule that is double-hashed,
// names no root or is the cluster's does not reveal its directory, so the entries are checked as the response reads them.
// A directory that occurs twice is checked at least once.
//
// It is safe for concurrent use. A nil Archive denies nothing.
type Archive struct {
	lists *Lists

	mu     sync.Mutex
	paths  []string         // by which the root was requested
	unread map[string]place // linked blocks that may be directories, by multihash
}

// place is a path below the root, in two parts so that siblings share the first.
type place struct{ dir, name string }

// NewArchive returns the check of one response. Call Path, then Root, then Read.
func (l *Lists) NewArchive() *Archive {
	if !l.Active() {
		return nil
	}
	return &Archive{lists: l, unread: map[string]place{}}
}

// Path records a path of the root, and checks it like Lists.Tree.
func (a *Archive) Path(p string) error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.paths, p) {
		a.paths = append(a.paths, p)
	}
	return a.lists.Tree(p)
}

// Root records the block to which the paths resolve. For an identity CID it can fail like Read.
func (a *Archive) Root(c cid.Cid) error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	named := slices.ContainsFunc(a.paths, func(p string) bool { return strings.HasPrefix(p, "/ipns/") })
	hasDirectories := named && a.lists.cluster != nil && a.lists.cluster.HasRules()
	if rules := a.lists.rules.Load(); len(rules.hashed)+len(rules.plain[anySubject]) == 0 && !hasDirectories {
		return nil // Path has seen every rule
	}
	return a.expect(c, place{})
}

// Read returns a Denial if a block is a directory of the tree and has a denied entry.
func (a *Archive) Read(c cid.Cid, data []byte) error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	at, expected := a.unread[string(c.Hash())]
	if !expected {
		return nil
	}
	delete(a.unread, string(c.Hash()))
	return a.checkEntries(at.dir+at.name, data)
}

func (a *Archive) expect(c cid.Cid, at place) error {
	if c.Type() != cid.DagProtobuf {
		return nil
	}
	if hash, err := multihash.Decode(c.Hash()); err == nil && hash.Code == multihash.IDENTITY { // no store reads it
		return a.checkEntries(at.dir+at.name, hash.Digest)
	}
	a.unread[string(c.Hash())] = at
	return nil
}

// checkEntries checks the entries of a directory or of one of its shards. Other blocks have none.
func (a *Archive) checkEntries(dir string, data []byte) error {
	node, err := merkledag.DecodeProtobuf(data)
	if err != nil {
		return nil
	}
	info, err := unixfs.FSNodeFromBytes(node.Data())
	if err != nil || !info.IsDir() {
		return nil
	}
	slot := 0 // in a shard, the length of the hexadecimal number that begins each name
	if info.Type() == unixfs.THAMTShard {
		slot = len(strconv.FormatUint(info.Fanout()-1, 16))
	}
	for _, link := range node.Links() {
		if len(dir)+len(link.Name) > maxArchivePath {
			continue
		}
		at := place{dir: dir}
		if len(link.Name) > slot { // otherwise it is another shard
			at.name = "/" + link.Name[slot:]
			for _, root := range a.paths {
				err = cmp.Or(err, a.lists.Path(strings.TrimSuffix(root, "/")+dir+at.name))
			}
		}
		if err = cmp.Or(err, a.expect(link.Cid, at)); err != nil {
			return err
		}
	}
	return nil
}
