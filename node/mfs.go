package node

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/fusemount"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

// FilesChanged returns a channel that receives after MFS changes. Notifications are coalesced.
func (n *Node) FilesChanged() <-chan struct{} { return n.mfsChanged }

// Mount mounts three FUSE file systems in folder: ipfs (content by CID), ipns (content by name) and
// the writable mfs. An empty folder means Config.Mount, or "/" if that is empty too.
func (n *Node) Mount(ctx context.Context, folder string) (api.Mounts, error) {
	folder = cmp.Or(folder, n.config.Mount, "/")
	o, _, done, err := n.ops.begin(ctx, "mount in "+folder)
	if err != nil {
		return api.Mounts{}, err
	}
	defer done()
	if err := o.missingRoot.await(ctx); err != nil {
		return api.Mounts{}, err
	}
	return o.mounts.Mount(folder)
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
	release, err := n.gcLock.Touch(ctx) // Kubo flushes its cached directories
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
	return inlinecid.Folder(o.core.Identity.String(), top.Cid(), size)
}
