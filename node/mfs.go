package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	kubonode "github.com/ipfs/kubo/core/node"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/fusemount"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

// FilesChanged returns a channel that receives after MFS changes. Notifications are coalesced.
func (n *Node) FilesChanged() <-chan struct{} { return n.mfsChanged }

// Mount mounts three FUSE file systems in dir: ipfs (content by CID), ipns (content by name) and
// the writable mfs. An empty dir means Config.Mount, or "/" if that is empty too.
func (n *Node) Mount(ctx context.Context, dir string) (api.Mounts, error) {
	dir = cmp.Or(dir, n.config.Mount, "/")
	o, _, done, err := n.ops.begin(ctx, "mount in "+dir)
	if err != nil {
		return api.Mounts{}, err
	}
	defer done()
	if err := o.missingRoot.await(ctx); err != nil {
		return api.Mounts{}, err
	}
	return o.mounts.Mount(dir)
}

// Unmount removes the mounts, even if they are in use.
func (n *Node) Unmount(ctx context.Context) error {
	o, _, done, err := n.ops.begin(ctx, "unmount")
	if err != nil {
		return err
	}
	defer done()
	o.mounts.Unmount()
	return nil
}

// newMounts returns the FUSE mounts of an open node, not yet mounted.
func (n *Node) newMounts(o *openNode) *fusemount.Mounts {
	const minFree = 4 << 20 // with less free space, a failed write is reported as ENOSPC
	return fusemount.New(fusemount.Host{
		Core:         o.core,
		API:          o.api,
		Denied:       n.config.Denied,
		AllowOther:   n.config.MountAllowOther,
		Logger:       n.logger,
		Changed:      func() { notify(n.mfsChanged) },
		AllowCleanup: o.space.AllowCleanup,
		Begin: func() (context.Context, func(), error) {
			_, ctx, done, err := n.ops.begin(context.Background(), "FUSE request")
			return ctx, done, err
		},
		Lease: func(ctx context.Context) (func(), error) {
			return n.gcLock.Lease(ctx, "write to an open file in the mfs mount", 0)
		},
		Full: func() bool {
			free, err := o.space.Free(context.Background())
			return err == nil && free < minFree
		},
	})
}

// Files returns a root CID that covers all of MFS, or cid.Undef if MFS is empty. The root is a
// directory that holds the MFS root under the node's ID, so no other node or user pins the same
// CID. It is an identity CID and needs no block, so it works on a full disk.
func (n *Node) Files(ctx context.Context) (cid.Cid, error) {
	o, ctx, done, err := n.ops.begin(ctx, "read MFS root")
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	if err := o.missingRoot.await(ctx); err != nil {
		return cid.Undef, err
	}
	release, err := n.gcLock.BeginWrite(ctx) // reading the root makes Kubo write its cached directories as blocks
	if err != nil {
		return cid.Undef, withCause(ctx, err)
	}
	defer release()
	defer o.space.AllowCleanup()()
	top, err := o.core.FilesRoot.GetDirectory().GetNode()
	if err != nil {
		return cid.Undef, fmt.Errorf("read MFS root: %w", withCause(ctx, err))
	}
	if len(top.Links()) == 0 {
		return cid.Undef, nil
	}
	size, err := top.Size()
	if err != nil {
		return cid.Undef, fmt.Errorf("read MFS size: %w", err)
	}
	return inlinecid.Directory(o.core.Identity.String(), top.Cid(), size)
}

// mfsRootRetry is the delay between attempts to fetch the root block of MFS.
const mfsRootRetry = time.Second

// missingRoot represents an MFS root block that was missing or corrupt when the node opened. Kubo
// cannot start without one, so it starts with an empty placeholder while the stored root CID stays
// unchanged. Nothing may use the placeholder: see await. A nil missingRoot means that MFS is usable.
type missingRoot struct {
	cid      cid.Cid
	timeout  time.Duration // how long await waits for the block
	reveal   func()        // stops hiding the root CID from Kubo
	restored chan struct{} // closed when the real root has replaced the placeholder
}

// hideMissingRoot checks the root block of MFS before Kubo starts. If the block is missing, it
// records the loss and hides the root CID from Kubo.
func hideMissingRoot(ctx context.Context, store *blockrepo.Store, timeout time.Duration) (*missingRoot, error) {
	value, err := store.Get(ctx, kubonode.FilesRootDatastoreKey)
	if errors.Is(err, ds.ErrNotFound) {
		return nil, nil
	}
	root := cid.Undef
	if err == nil {
		root, err = cid.Cast(value)
	}
	if err != nil {
		return nil, fmt.Errorf("read the root CID of MFS: %w", err)
	}
	if _, inline := dag.Identity(root); inline {
		return nil, nil
	}
	if _, err = store.Get(ctx, blockrepo.Key(root)); err == nil {
		return nil, nil
	}
	if blockrepo.IsMissing(err) {
		err = store.Corrupt().RecordMissing(ctx, blockrepo.Key(root))
	}
	if err != nil {
		return nil, fmt.Errorf("read the root block %s of MFS: %w", root, err)
	}
	return &missingRoot{cid: root, timeout: timeout, reveal: store.Hide(kubonode.FilesRootDatastoreKey), restored: make(chan struct{})}, nil
}

// err returns the reason why MFS is unusable, or nil.
func (m *missingRoot) err() error {
	if m == nil {
		return nil
	}
	select {
	case <-m.restored:
		return nil
	default:
	}
	return api.Errorf(api.CodeUnavailable, "the root block %s of MFS is missing on this peer and is being fetched; "+
		"until it arrives, 'ipfs files' commands, mounts and garbage collection are refused. "+
		"If no peer has it, add it with 'ipfs block put', "+
		"or stop the peer and set another root with Kubo's 'ipfs --repo-dir REPOSITORY files chroot'", m.cid)
}

// await waits briefly for the root block and then returns m.err(). Call it before any use of MFS.
func (m *missingRoot) await(ctx context.Context) error {
	if m.err() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	select {
	case <-m.restored:
	case <-ctx.Done():
	}
	return m.err()
}

func (m *missingRoot) conditions() []api.Condition {
	if err := m.err(); err != nil {
		return alerts.Raise(api.Condition{Name: api.AlertDamage, Subject: "mfs", Cids: api.NewCidList(api.NewCid(m.cid)), Message: err.Error()})
	}
	return nil
}

// restoreMFSRoot fetches a missing MFS root. It returns true once MFS is usable, and false if ctx ends
// first.
func (n *Node) restoreMFSRoot(ctx context.Context, o *openNode) bool {
	m := o.missingRoot
	if m == nil {
		return true
	}
	m.reveal()
	n.logger.Error("the root block of MFS is missing; fetching it from other peers", "cid", m.cid)
	for err := o.loadMFSRoot(ctx, m.cid); err != nil; err = o.loadMFSRoot(ctx, m.cid) {
		n.logger.Debug("cannot fetch the root block of MFS", "cid", m.cid, "err", err)
		if !backoff.Sleep(ctx, mfsRootRetry) {
			return false
		}
	}
	close(m.restored)
	notify(n.mfsChanged)
	n.logger.Info("restored the root block of MFS", "cid", m.cid)
	return true
}

// loadMFSRoot fetches the root block and replaces Kubo's placeholder with it.
func (o *openNode) loadMFSRoot(ctx context.Context, c cid.Cid) error {
	fetch, cancel := context.WithTimeout(ctx, blockTimeout)
	defer cancel()
	found, err := o.core.DAG.Get(fetch, c)
	if err != nil {
		return err
	}
	top, ok := found.(*merkledag.ProtoNode)
	if !ok {
		return merkledag.ErrNotProtobuf
	}
	config, err := o.core.Repo.Config()
	if err != nil {
		return err
	}
	options, err := config.Import.MFSRootOptions()
	if err != nil {
		return err
	}
	publish := func(ctx context.Context, root cid.Cid) error {
		if err := o.store.Sync(ctx, blockstore.BlockPrefix); err != nil {
			return err
		}
		return blockrepo.WriteSynced(ctx, o.store, kubonode.FilesRootDatastoreKey, root.Bytes())
	}
	defer o.space.AllowCleanup()() // opening the real root and closing the placeholder each write a block, even on a full disk
	root, err := mfs.NewRoot(o.core.Context(), o.core.DAG, top, publish, nil, options...)
	if err != nil {
		return err
	}
	// Kubo keeps the pointer in several places, and closes what it points to at shutdown.
	placeholder := *o.core.FilesRoot
	*o.core.FilesRoot = *root
	_ = placeholder.Close() // the placeholder is unchanged, so closing it does not overwrite the stored root CID
	return nil
}
