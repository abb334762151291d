package node

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/fusemount"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

// fileTree is the node's tree of files (MFS) as others see it.
type fileTree struct {
	*operations
	gate    *gclock.Gate
	changed chan struct{} // has room for one
}

func newFileTree(at *operations, between *gclock.Gate) fileTree {
	return fileTree{operations: at, gate: between, changed: make(chan struct{}, 1)}
}

// FilesChanged receives after the tree was changed. It has room for one signal.
func (t *fileTree) FilesChanged() <-chan struct{} { return t.changed }

func (t *fileTree) touched() {
	select {
	case t.changed <- struct{}{}:
	default:
	}
}

// mounting shows the node's content in the file system of its machine.
type mounting struct {
	running *operations
	folder  string // where no other is named
}

// Mount makes the folders ipfs, ipns and mfs in a folder: what is below a CID, what a name
// leads to, and the tree of files, which can be written to. "" is the folder of the
// config, or /.
func (m *mounting) Mount(ctx context.Context, folder string) (api.Mounts, error) {
	folder = cmp.Or(folder, m.folder, "/")
	o, _, done, err := m.running.begin(ctx, "mount in "+folder)
	if err != nil {
		return api.Mounts{}, err
	}
	defer done()
	if err := o.missingRoot.await(ctx); err != nil {
		return api.Mounts{}, err
	}
	return o.mounts.Mount(folder)
}

// Unmount takes them away, also from those who use them.
func (m *mounting) Unmount(ctx context.Context) error {
	o, _, done, err := m.running.begin(ctx, "unmount")
	if err != nil {
		return err
	}
	defer done()
	o.mounts.Unmount()
	return nil
}

// mountsOf are the mounts of an open node.
func (n *Node) mountsOf(o *opened) *fusemount.Mounts {
	const little = 4 << 20 // less than the kernel writes at once, twice
	return fusemount.New(fusemount.Host{Core: o.core, API: o.api, AllowOther: n.config.MountAllowOther, Logger: n.logger, Changed: n.touched, MakeRoom: func() func() { return o.space.Clear() },
		Begin: func() (context.Context, func(), error) {
			_, ctx, done, err := n.begin(context.Background(), "a request for what is mounted")
			return ctx, done, err
		},
		Lease: func(ctx context.Context) (func(), error) {
			return n.gate.Lease(ctx, "a file below mfs that is written and not closed", 0)
		},
		Full: func() bool {
			free, err := o.space.Free(context.Background())
			return err == nil && free < little
		}})
}

// Files is a root that leads to the whole tree; undefined: it is empty. The root
// is a folder with the tree under the node's name, so that no two nodes have the
// same, nor anybody pins it for another reason. It is within its CID, and so needs
// no block, for which a full disk has no room.
func (t *fileTree) Files(ctx context.Context) (cid.Cid, error) {
	o, ctx, done, err := t.begin(ctx, "read the tree of files")
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	if err := o.missingRoot.await(ctx); err != nil {
		return cid.Undef, err
	}
	release, err := t.gate.Touch(ctx) // Kubo writes what it has in memory of it
	if err != nil {
		return cid.Undef, ended(ctx, err)
	}
	defer release()
	defer o.space.Clear()()
	top, err := o.core.FilesRoot.GetDirectory().GetNode()
	if err != nil {
		return cid.Undef, fmt.Errorf("read the tree of files: %w", ended(ctx, err))
	}
	if len(top.Links()) == 0 {
		return cid.Undef, nil
	}
	size, err := top.Size()
	if err != nil {
		return cid.Undef, fmt.Errorf("measure the tree of files: %w", err)
	}
	return inlinecid.Folder(o.core.Identity.String(), top.Cid(), size)
}
