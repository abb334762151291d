package fusemount

import (
	"context"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/fuse/mfs"
	kubomount "github.com/ipfs/kubo/fuse/mount"
	"github.com/ipfs/kubo/fuse/readonly"

	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

// recheckPaths is how long the kernel may use a path without asking, and so pass through a denied directory.
const recheckPaths = time.Second

// contentFS returns the file system of /ipfs. Kubo takes the DAG service from a node, so it gets one with
// only the parts that it uses.
func (h Host) contentFS(options *fs.Options) fuse.RawFileSystem {
	dag := checkedDAG{h.Core.DAG, h.Denied}
	root := readonly.NewRoot(&core.IpfsNode{DAG: dag, Repo: h.Core.Repo, Blockstore: h.Core.Blockstore, UnixFSPathResolver: h.Core.UnixFSPathResolver})
	options.DisableReadDirPlus = true // it would give the kernel entries without a lookup
	return checkedPaths{checkedFS{fs.NewNodeFS(root, options), dag}}
}

// treeFS returns the file system of /mfs.
func (h Host) treeFS(config *kuboconfig.Config, options *fs.Options) fuse.RawFileSystem {
	dag, root := checkedDAG{h.Core.DAG, h.Denied}, mfs.NewFileSystem(h.Core, config.Mounts, config.Import)
	root.Cfg.DAG = dag
	return checkedFS{fs.NewNodeFS(root, options), dag}
}

type checkedDAG struct {
	ipld.DAGService
	denied *denylist.Lists
}

func (d checkedDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if d.denied.Block(c) != nil {
		return nil, syscall.EACCES
	}
	return d.DAGService.Get(ctx, c)
}

func (d checkedDAG) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	for _, c := range cids {
		if d.denied.Block(c) != nil {
			refused := make(chan *ipld.NodeOption, 1)
			refused <- &ipld.NodeOption{Err: syscall.EACCES}
			close(refused)
			return refused
		}
	}
	return d.DAGService.GetMany(ctx, cids)
}

// checkedFS refuses to read denied files and directories. An inode keeps its root block in memory, so
// checkedDAG sees only the blocks below it.
type checkedFS struct {
	fuse.RawFileSystem
	dag checkedDAG
}

// check refuses a request for a denied inode. It returns the inode's CID, unless nothing is denied.
func (f checkedFS) check(c <-chan struct{}, inode *fuse.InHeader) (cid.Cid, fuse.Status) {
	if !f.dag.denied.Active() {
		return cid.Undef, fuse.OK
	}
	var text [512]byte
	size, status := f.RawFileSystem.GetXAttr(c, inode, kubomount.XattrCID, text[:])
	if status == fuse.ENOATTR { // the root of /ipfs, or a symbolic link in MFS
		return cid.Undef, fuse.OK
	} else if !status.Ok() {
		return cid.Undef, status
	}
	id, err := cid.Decode(string(text[:size]))
	if err != nil || f.dag.denied.Block(id) != nil {
		return id, fuse.EACCES
	}
	return id, fuse.OK
}

// checkChunks checks all blocks of a file.
func (f checkedFS) checkChunks(c <-chan struct{}, file cid.Cid) fuse.Status {
	links := func(ctx context.Context, block cid.Cid) ([]*ipld.Link, error) {
		if f.dag.denied.Block(block) != nil {
			return nil, syscall.EACCES
		}
		return merkledag.GetLinksDirect(f.dag.DAGService)(ctx, block)
	}
	if merkledag.Walk(&fuse.Context{Cancel: c}, links, file, cid.NewSet().Visit) != nil {
		return fuse.EACCES
	}
	return fuse.OK
}

func (f checkedFS) Open(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	if in.Flags&syscall.O_TRUNC != 0 && in.Flags&syscall.O_ACCMODE != syscall.O_RDONLY { // it replaces the content
		return f.RawFileSystem.Open(c, in, out)
	}
	id, status := f.check(c, &in.InHeader)
	if status.Ok() && id.Defined() && in.Flags&syscall.O_ACCMODE == syscall.O_RDWR { // MFS then reads without checkedDAG
		status = f.checkChunks(c, id)
	}
	if !status.Ok() {
		return status
	}
	if status = f.RawFileSystem.Open(c, in, out); id.Defined() {
		out.OpenFlags &^= fuse.FOPEN_KEEP_CACHE // the kernel may have a chunk that was denied since
	}
	return status
}

func (f checkedFS) Read(c <-chan struct{}, in *fuse.ReadIn, to []byte) (fuse.ReadResult, fuse.Status) {
	if _, status := f.check(c, &in.InHeader); !status.Ok() {
		return nil, status
	}
	return f.RawFileSystem.Read(c, in, to)
}

func (f checkedFS) Readlink(c <-chan struct{}, header *fuse.InHeader) ([]byte, fuse.Status) {
	if _, status := f.check(c, header); !status.Ok() {
		return nil, status
	}
	return f.RawFileSystem.Readlink(c, header)
}

func (f checkedFS) OpenDir(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	if _, status := f.check(c, &in.InHeader); !status.Ok() {
		return status
	}
	return f.RawFileSystem.OpenDir(c, in, out)
}

// checkedPaths is a checkedFS that also refuses the paths below a denied directory.
type checkedPaths struct{ checkedFS }

func (f checkedPaths) Lookup(c <-chan struct{}, dir *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	if _, status := f.check(c, dir); !status.Ok() {
		return status
	}
	status := f.RawFileSystem.Lookup(c, dir, name, out)
	if status.Ok() && dir.NodeId != fuse.FUSE_ROOT_ID {
		out.SetEntryTimeout(recheckPaths)
	}
	return status
}
