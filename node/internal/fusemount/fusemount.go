package fusemount

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/ipfs/kubo/core"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/fuse/ipns"
	kubomount "github.com/ipfs/kubo/fuse/mount"
	kubowritable "github.com/ipfs/kubo/fuse/writable"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// retryInterval is the delay between attempts to mount in the configured directory.
const retryInterval = time.Minute

// Host gives the mounts access to the open IPFS node whose content they serve.
type Host struct {
	Core *core.IpfsNode
	API  coreiface.CoreAPI
	// Begin registers a request. Its context is cancelled when the node closes.
	Begin func() (ctx context.Context, done func(), err error)
	// Lease holds off garbage collection.
	Lease func(context.Context) (release func(), err error)
	// AllowCleanup admits small writes on a full disk until done is called.
	AllowCleanup func() (done func())
	// Full reports whether there is no space for blocks.
	Full func() bool
	// Changed is called after MFS has changed.
	Changed func()
	// Denied is the content that cannot be read. It may be nil.
	Denied *denylist.Lists
	// AllowOther lets all local users read the mounts, not only the user of this process.
	AllowOther bool
	Logger     *slog.Logger
}

// Mounts manages the ipfs, ipns and mfs file systems of a node.
type Mounts struct {
	host Host

	mu         sync.Mutex
	dir        string // parent of the mount points; "" if nothing is mounted
	points     []mountPoint
	overridden bool // Mount or Unmount was called, so the configured directory no longer applies
	stopped    bool
	// lastErr is the error of the last attempt to mount in the configured directory. It is not guarded
	// by mu, which a mount on a dead network disk can hold indefinitely.
	lastErr atomic.Pointer[error]
}

type mountPoint struct {
	path   string
	server *fuse.Server
}

// New returns the mounts of a node. Nothing is mounted yet.
func New(host Host) *Mounts { return &Mounts{host: host} }

// Run removes stale mounts left by a killed process and then mounts in dir, retrying until it
// succeeds or ctx ends. If dir is empty it mounts nothing.
func (m *Mounts) Run(ctx context.Context, dir string) {
	m.removeStale()
	for dir != "" {
		if m.mountConfigured(dir) {
			return
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return
		}
	}
}

// mountConfigured tries to mount in the configured directory, and reports whether to stop retrying.
func (m *Mounts) mountConfigured(dir string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.overridden || m.stopped {
		return true
	}
	_, err := m.mount(dir)
	if err == nil {
		m.lastErr.Store(nil)
		m.host.Logger.Info("mounted", "folder", dir)
		return true
	}
	if before := m.lastErr.Swap(&err); before == nil {
		m.host.Logger.Warn("cannot mount; will retry", "folder", dir, "err", err)
	}
	return false
}

// Mount mounts in dir, replacing any current mounts.
func (m *Mounts) Mount(dir string) (api.Mounts, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped {
		return api.Mounts{}, api.Errorf(api.CodeUnavailable, "the IPFS node is closing")
	}
	at, err := m.mount(dir)
	if err == nil {
		m.overridden = true
		m.lastErr.Store(nil)
	}
	return at, err
}

// Unmount removes the mounts.
func (m *Mounts) Unmount() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.overridden = true
	m.lastErr.Store(nil)
	m.unmount()
}

// Stop unmounts and refuses later mounts. The node must already refuse FUSE requests, so that none
// blocks Stop.
func (m *Mounts) Stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stopped = true
	m.unmount()
}

// Conditions returns an alert if mounting in the configured directory has failed.
func (m *Mounts) Conditions() []api.Condition {
	failed := m.lastErr.Load()
	if failed == nil {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertMount, Detail: "cannot mount the directory set in ipfs.mount: " + (*failed).Error()})
}

func (m *Mounts) mount(dir string) (api.Mounts, error) {
	if !filepath.IsAbs(dir) {
		return api.Mounts{}, api.Errorf(api.CodeInvalid, "mount directory %q is not an absolute path", dir)
	}
	at := api.Mounts{IPFS: filepath.Join(dir, "ipfs"), IPNS: filepath.Join(dir, "ipns"), MFS: filepath.Join(dir, "mfs")}
	config, err := m.host.Core.Repo.Config()
	if err != nil {
		return api.Mounts{}, err
	}
	if dir = filepath.Clean(dir); dir == m.dir {
		m.unmount()
	}
	// Content under /ipfs is immutable. Names and MFS are cached for a second.
	const forever, moment = 365 * 24 * time.Hour, time.Second
	content, names, tree := m.options("ipfs", forever), m.options("ipns", moment), m.options("mfs", moment)
	tree.ExtraCapabilities = kubomount.WritableMountCapabilities
	self := m.host.Core.Identity.String()
	inodes := &kubowritable.Config{} // assigns inode numbers to the entries of /ipns
	inodes.InitInodes()
	var points []mountPoint
	for _, part := range []struct {
		path    string
		files   fuse.RawFileSystem
		options *fs.Options
	}{
		{at.IPFS, &guardedFS{m.host.contentFS(content), m.host}, content},
		{at.IPNS, &guardedFS{fs.NewNodeFS(&ipns.Root{Ipfs: m.host.API, IpfsRoot: at.IPFS, IpnsRoot: at.IPNS, RepoPath: m.host.Core.Repo.Path(),
			Cfg: inodes, LocalLinks: map[string]*ipns.Link{"local": {Target: self}}}, names), m.host}, names},
		{at.MFS, newWritableFS(&guardedFS{m.host.treeFS(config, tree), m.host}), tree},
	} {
		server, err := serve(part.path, part.files, part.options.MountOptions)
		if err != nil {
			m.unmountAll(points)
			return api.Mounts{}, err
		}
		points = append(points, mountPoint{part.path, server})
	}
	m.unmount()
	m.dir, m.points = dir, points
	return at, nil
}

// options returns the FUSE options of one file system, modelled on Kubo's. Other users can at most read.
func (m *Mounts) options(kind string, cached time.Duration) *fs.Options {
	o := &fs.Options{NullPermissions: true, UID: uint32(os.Getuid()), GID: uint32(os.Getgid()), EntryTimeout: &cached, AttrTimeout: &cached,
		MountOptions: fuse.MountOptions{AllowOther: m.host.AllowOther, DirectMount: true, Name: "holdfast",
			FsName: m.source(kind), MaxReadAhead: kubomount.MaxReadAhead,
			PanicHandler: func(cause any) fuse.Status { panic(cause) }, // recovery could leave MFS locked or half written
			Logger:       slog.NewLogLogger(m.host.Logger.Handler(), slog.LevelDebug)}}
	if m.host.AllowOther {
		o.Options = []string{"default_permissions"}
	}
	return o
}

// source returns the mount source, which identifies this node's mounts in the mount table.
func (m *Mounts) source(kind string) string { return kind + "@" + m.host.Core.Identity.String() }

// serve mounts a file system and serves it in the background.
func serve(path string, files fuse.RawFileSystem, options fuse.MountOptions) (*fuse.Server, error) {
	if err := prepareMountPoint(path); err != nil {
		return nil, err
	}
	server, err := fuse.NewServer(files, path, &options)
	if err != nil {
		return nil, explainMountError(path, options.AllowOther, err)
	}
	go server.Serve() // returns once it is unmounted and no longer in use
	if err := server.WaitMount(); err != nil {
		return nil, errors.Join(explainMountError(path, options.AllowOther, err), server.Unmount())
	}
	return server, nil
}

// prepareMountPoint creates the mount point and checks that it is empty. A mount would hide its
// content, which might be a peer's repository.
func prepareMountPoint(path string) error {
	if err := os.MkdirAll(path, 0o755); err != nil {
		return api.Errorf(api.CodeForbidden, "create mount point: %w; create it yourself and give it to the peer's user, "+
			"for example with 'sudo install -d -o %d %s'", err, os.Getuid(), path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return api.Errorf(api.CodeConflict, "read %s: %w; another program may have it mounted, "+
			"or may have left a stale mount ('umount %s')", path, err, path)
	}
	if len(entries) > 0 {
		return api.Errorf(api.CodeConflict, "%s is not empty, and a mount would hide its content; choose another directory", path)
	}
	return nil
}

// unmount removes the mounts even if they are in use; further requests then fail.
func (m *Mounts) unmount() {
	m.unmountAll(m.points)
	m.dir, m.points = "", nil
}

func (m *Mounts) unmountAll(points []mountPoint) {
	for _, p := range slices.Backward(points) {
		if err := p.server.Unmount(); err != nil {
			m.host.Logger.Info("mount is still in use; detaching it", "path", p.path, "err", err)
			m.detach(p.path)
		}
	}
}

func (m *Mounts) detach(path string) {
	if err := detach(path); err != nil {
		m.host.Logger.Warn("cannot unmount", "path", path, "err", err)
	}
}

// removeStale removes this node's mounts from an earlier process. Only one process runs a node at a time.
func (m *Mounts) removeStale() {
	for _, path := range listMounts(fmt.Sprintf("@%s", m.host.Core.Identity)) {
		m.host.Logger.Info("removing a stale mount", "path", path)
		m.detach(path)
	}
}
