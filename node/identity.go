package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// RepoID names the repository that the node has open: a random text, written
// into the repository's datastore when that was made (or first opened by a
// version that knows of it). A repository that was emptied, deleted or
// exchanged has another one: what was in the old one is not in it. The error has
// api.ErrNodeAway while the repository is gone from below the open node.
func (n *Node) RepoID(ctx context.Context) (string, error) {
	o, _, done, err := n.begin(ctx, "name the repository")
	if err != nil {
		return "", err
	}
	defer done()
	return o.repoID, o.ground.check()
}

// ground is the folder of an open repository. Files that are open outlive it, so a node whose
// disk was taken away, or whose folder was removed, would go on for long as if it had everything.
type ground struct {
	dir    string
	folder os.FileInfo

	looking sync.Mutex
	last    atomic.Pointer[api.Error] // what the last look found; nil: all is well
}

func groundOf(dir string) (*ground, error) {
	folder, err := os.Stat(dir)
	if err != nil {
		return nil, fmt.Errorf("look at the folder of the IPFS repository: %w", err)
	}
	return &ground{dir: dir, folder: folder}, nil
}

// check is an error unless the folder is there as it was when the node opened. One looks at a
// time, and others have what was found last: a network disk that is gone may never answer, and
// whoever asks for a status would wait, each with a thread of its own.
func (g *ground) check() error {
	if g.looking.TryLock() {
		g.last.Store(g.look())
		g.looking.Unlock()
	}
	if err := g.last.Load(); err != nil {
		return err
	}
	return nil
}

func (g *ground) look() *api.Error {
	folder, err := os.Stat(g.dir)
	if err == nil && !os.SameFile(folder, g.folder) {
		return api.Errorf(api.CodeUnavailable, "the IPFS node %w: the repository %s was exchanged below it, or its disk is not mounted; put it back, or restart the peer", api.ErrNodeAway, g.dir)
	}
	if err == nil { // it may have been emptied; unlike a lock, nobody removes this file alone
		_, err = os.Stat(filepath.Join(g.dir, "version"))
	}
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "the IPFS node %w: its repository is gone: %s; is its disk mounted? Put it back, or restart the peer, which then fetches its pins again", api.ErrNodeAway, err)
	}
	return nil
}

// openRepoID reads the repository's name, or gives it one. Where blocks lie
// apart from the metadata a block bears the name too, since either can be lost
// without the other; marker is its CID then. Only what is not there makes another
// name: what cannot be read is an error, as all pins would be fetched again.
func openRepoID(ctx context.Context, store *blockrepo.Store) (id string, marker cid.Cid, err error) {
	raw, err := store.Get(ctx, blockrepo.RepoIDKey)
	switch {
	case errors.Is(err, ds.ErrNotFound):
		return newRepoID(ctx, store)
	case err != nil:
		return "", cid.Undef, fmt.Errorf("read the repository's ID: %w", err)
	case !repoIDForm.Match(raw):
		return "", cid.Undef, api.Errorf(api.CodeInternal, "the repository's ID is damaged on this peer's disk: it reads %.40q; check the disk, and put back a copy of the repository, or move it away: the peer then makes a new one and fetches its pins again", raw)
	}
	id = string(raw)
	if store.OneLog() {
		return id, cid.Undef, nil
	}
	mark, err := repoMarker(id)
	if err != nil {
		return "", cid.Undef, err
	}
	err = checkMarker(ctx, store, mark)
	if errors.Is(err, errNoMarker) {
		return newRepoID(ctx, store)
	}
	return id, mark.Cid(), err
}

// errNoMarker says that the blocks are not those of the repository's ID.
var errNoMarker = errors.New("the repository's ID is not among the blocks")

// checkMarker looks for the block that bears the repository's name. One with
// other bytes is written anew: it is there, and what was in it is known.
func checkMarker(ctx context.Context, store *blockrepo.Store, mark blocks.Block) error {
	key := blockrepo.Key(mark.Cid())
	// Of the store itself: what is known to be damaged may be gone by now.
	data, err := store.Datastore.Get(ctx, key)
	switch {
	case errors.Is(err, ds.ErrNotFound):
		return errNoMarker
	case err != nil:
		return fmt.Errorf("read the repository's ID among the blocks: %w", err)
	case bytes.Equal(data, mark.RawData()):
		return nil
	}
	_ = store.Damage().Add(ctx, key, pack.ErrOtherBytes.Error()) // the error is for readers
	return writeMarker(ctx, store, mark)
}

// repoIDForm is what rand.Text makes.
var repoIDForm = regexp.MustCompile(`^[A-Z2-7]{26}$`)

func newRepoID(ctx context.Context, store *blockrepo.Store) (id string, marker cid.Cid, err error) {
	id = rand.Text()
	if !store.OneLog() {
		mark, err := repoMarker(id)
		if err != nil {
			return "", cid.Undef, err
		}
		if err := writeMarker(ctx, store, mark); err != nil {
			return "", cid.Undef, err
		}
		marker = mark.Cid()
	}
	if err := blockrepo.WriteSynced(ctx, store, blockrepo.RepoIDKey, []byte(id)); err != nil {
		return "", cid.Undef, fmt.Errorf("write the repository's ID: %w", err)
	}
	return id, marker, nil
}

func writeMarker(ctx context.Context, store *blockrepo.Store, mark blocks.Block) error {
	if err := blockrepo.WriteSynced(ctx, store, blockrepo.Key(mark.Cid()), mark.RawData()); err != nil {
		return fmt.Errorf("write the repository's ID among the blocks: %w", err)
	}
	return nil
}

// repoMarker is the block that bears a repository's name.
func repoMarker(id string) (blocks.Block, error) {
	data := []byte("holdfast repository " + id)
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(data)
	if err != nil {
		return nil, fmt.Errorf("make the repository's ID: %w", err)
	}
	return blocks.NewBlockWithCid(data, c)
}
