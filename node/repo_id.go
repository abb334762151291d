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

// RepoID returns the random ID stored in the repository when it was first opened. A repository that
// was emptied, deleted or replaced has a new ID, so callers know that its earlier content is gone.
// The error wraps api.ErrNodeAway while the directory of the open repository is missing or replaced.
func (n *Node) RepoID(ctx context.Context) (string, error) {
	o, _, done, err := n.ops.begin(ctx, "read repository ID")
	if err != nil {
		return "", err
	}
	defer done()
	return o.repoID, o.dir.check()
}

// repoDir detects that the directory of an open repository was removed or unmounted. Open files
// outlive their directory, so the node would otherwise appear healthy for a long time.
type repoDir struct {
	dir  string
	info os.FileInfo

	statMu sync.Mutex
	last   atomic.Pointer[api.Error] // result of the last stat; nil if healthy
}

func newRepoDir(dir string) (*repoDir, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, fmt.Errorf("stat IPFS repository: %w", err)
	}
	return &repoDir{dir: dir, info: info}, nil
}

// check returns an error if the directory is not the one that the node opened. Only one caller
// stats it at a time and the others get the previous result, because a stat on a dead network disk
// can block its thread forever. d may be nil.
func (d *repoDir) check() error {
	if d == nil {
		return nil
	}
	if d.statMu.TryLock() {
		d.last.Store(d.stat())
		d.statMu.Unlock()
	}
	if err := d.last.Load(); err != nil {
		return err
	}
	return nil
}

func (d *repoDir) stat() *api.Error {
	info, err := os.Stat(d.dir)
	if err == nil && !os.SameFile(info, d.info) {
		return api.Errorf(api.CodeUnavailable, "the IPFS node %w: the repository %s was replaced while in use, or its disk is not mounted; "+
			"restore it, or restart the peer", api.ErrNodeAway, d.dir)
	}
	if err == nil { // detect an emptied directory by its file "version", which unlike a lock file always exists
		_, err = os.Stat(filepath.Join(d.dir, "version"))
	}
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "the IPFS node %w: its repository is gone: %s; is its disk mounted? "+
			"Restore it, or restart the peer, which then fetches its pins again", api.ErrNodeAway, err)
	}
	return nil
}

// openRepoID reads the repository ID, or creates one. If blocks and metadata are in separate
// stores, either can be lost alone, so a marker block holds the ID too, and marker is its CID. A
// new ID makes the peer fetch all pins again, so it is created only if the old one is absent, never
// after a read error.
func openRepoID(ctx context.Context, store *blockrepo.Store) (id string, marker cid.Cid, err error) {
	raw, err := store.Get(ctx, blockrepo.RepoIDKey)
	switch {
	case errors.Is(err, ds.ErrNotFound):
		return newRepoID(ctx, store)
	case err != nil:
		return "", cid.Undef, fmt.Errorf("read the repository's ID: %w", err)
	case !repoIDPattern.Match(raw):
		return "", cid.Undef, api.Errorf(api.CodeInternal,
			"the repository's ID is corrupt on this peer's disk: it reads %.40q; check the disk, "+
				"then restore the repository from a backup; %s", raw, replaceRepoHint)
	}
	id = string(raw)
	if store.SharedLog() {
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

// errNoMarker means that the block holding the repository ID is missing, so the block store was
// lost or replaced.
var errNoMarker = errors.New("the repository's marker block is missing")

// checkMarker checks that the block holding the repository ID exists, and rewrites it if it is corrupt.
func checkMarker(ctx context.Context, store *blockrepo.Store, mark blocks.Block) error {
	key := blockrepo.Key(mark.Cid())
	// Bypass the corruption records: a block recorded as corrupt may be gone by now.
	data, err := store.Datastore.Get(ctx, key)
	switch {
	case errors.Is(err, ds.ErrNotFound):
		return errNoMarker
	case err != nil:
		return fmt.Errorf("read the repository's marker block: %w", err)
	case bytes.Equal(data, mark.RawData()):
		return nil
	}
	_ = store.Corrupt().Add(ctx, key, pack.ErrHashMismatch.Error()) // Add always returns an error, which is meant for readers of the block
	return writeMarker(ctx, store, mark)
}

// repoIDPattern matches the output of rand.Text.
var repoIDPattern = regexp.MustCompile(`^[A-Z2-7]{26}$`)

func newRepoID(ctx context.Context, store *blockrepo.Store) (id string, marker cid.Cid, err error) {
	id = rand.Text()
	if !store.SharedLog() {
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
		return fmt.Errorf("write the repository's marker block: %w", err)
	}
	return nil
}

func repoMarker(id string) (blocks.Block, error) {
	data := []byte("holdfast repository " + id)
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(data)
	if err != nil {
		return nil, fmt.Errorf("create the repository's marker block: %w", err)
	}
	return blocks.NewBlockWithCid(data, c)
}
