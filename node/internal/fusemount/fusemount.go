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
	"github.com/ipfs/kubo/fuse/mfs"
	kubomount "github.com/ipfs/kubo/fuse/mount"
	"github.com/ipfs/kubo/fuse/readonly"
	kubowritable "github.com/ipfs/kubo/fuse/writable"

	"github.com/holdfast-ipfs/holdfast/api"
)

// retry is how long after a failure it is tried again to mount where the settings say.
const retry = time.Minute

// Host is the open node.
type Host struct {
	Core *core.IpfsNode
	API  coreiface.CoreAPI
	// Begin admits a request. Its context ends with the node.
	Begin func() (ctx context.Context, done func(), err error)
	// Lease holds off garbage collection.
	Lease func(context.Context) (release func(), err error)
	// MakeRoom admits small writes to a full disk until done.
	MakeRoom func() (done func())
	// Full says whether there is no space for blocks.
	Full func() bool
	// Changed is called after the tree of files was changed.
	Changed func()
	// AllowOther lets all users of the machine read; false: the user of this process alone.
	AllowOther bool
	Logger     *slog.Logger
}

// Mounts are the file systems ipfs, ipns and mfs of a node.
type Mounts struct {
	host Host

	mu      sync.Mutex
	folder  string // of what is mounted; "": nothing is
	places  []place
	told    bool // somebody has said where, or nowhere: the settings do not count any more
	stopped bool
	// failed is the error of the last try by the settings. Who asks for it does not wait for
	// mu: a folder on a disk of another machine that is away holds up whoever mounts there.
	failed atomic.Pointer[error]
}

type place struct {
	path   string
	server *fuse.Server
}

// New returns mounts of a node; nothing is mounted yet.
func New(host Host) *Mounts { return &Mounts{host: host} }

// Run clears away what a process of this node that was killed has left mounted, and
// mounts in a folder, again and again until it works. "" mounts nothing.
func (m *Mounts) Run(ctx context.Context, folder string) {
	m.clear()
	for folder != "" {
		if m.follow(folder) {
			return
		}
		select {
		case <-time.After(retry):
		case <-ctx.Done():
			return
		}
	}
}

// follow mounts where the settings say, and says whether that is settled.
func (m *Mounts) follow(folder string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.told || m.stopped {
		return true
	}
	_, err := m.mount(folder)
	if err == nil {
		m.failed.Store(nil)
		m.host.Logger.Info("mounted", "folder", folder)
		return true
	}
	if before := m.failed.Swap(&err); before == nil {
		m.host.Logger.Warn("cannot mount; it is tried again", "folder", folder, "err", err)
	}
	return false
}

// Mount mounts in a folder, and nowhere else any more.
func (m *Mounts) Mount(folder string) (api.Mounts, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped {
		return api.Mounts{}, api.Errorf(api.CodeUnavailable, "the IPFS node is closing")
	}
	at, err := m.mount(folder)
	if err == nil {
		m.told = true
		m.failed.Store(nil)
	}
	return at, err
}

// Unmount takes away what is mounted.
func (m *Mounts) Unmount() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.told = true
	m.failed.Store(nil)
	m.unmount()
}

// Stop is the last Unmount. Requests are no longer admitted then, so that none waits for
// the node.
func (m *Mounts) Stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stopped = true
	m.unmount()
}

// Conditions tells that nothing is mounted though the settings say so.
func (m *Mounts) Conditions() []api.Condition {
	failed := m.failed.Load()
	if failed == nil {
		return nil
	}
	return []api.Condition{{Name: api.AlertMount, Message: "the content is not in the file system of the machine, as ipfs.mount wants it: " + (*failed).Error()}}
}

func (m *Mounts) mount(folder string) (api.Mounts, error) {
	if !filepath.IsAbs(folder) {
		return api.Mounts{}, api.Errorf(api.CodeInvalid, "%q is no absolute path of a folder to mount in", folder)
	}
	at := api.Mounts{IPFS: filepath.Join(folder, "ipfs"), IPNS: filepath.Join(folder, "ipns"), MFS: filepath.Join(folder, "mfs")}
	config, err := m.host.Core.Repo.Config()
	if err != nil {
		return api.Mounts{}, err
	}
	if folder = filepath.Clean(folder); folder == m.folder {
		m.unmount()
	}
	// Content never changes below /ipfs. A name is looked up again after a second.
	const forever, moment = 365 * 24 * time.Hour, time.Second
	content, names, tree := m.options("ipfs", forever), m.options("ipns", moment), m.options("mfs", moment)
	tree.ExtraCapabilities = kubomount.WritableMountCapabilities
	self := m.host.Core.Identity.String()
	inodes := &kubowritable.Config{} // numbers the entries of /ipns
	inodes.InitInodes()
	var places []place
	for _, part := range []struct {
		path    string
		files   fuse.RawFileSystem
		options *fs.Options
	}{
		{at.IPFS, &guarded{fs.NewNodeFS(readonly.NewRoot(m.host.Core), content), m.host}, content},
		{at.IPNS, &guarded{fs.NewNodeFS(&ipns.Root{Ipfs: m.host.API, IpfsRoot: at.IPFS, IpnsRoot: at.IPNS, RepoPath: m.host.Core.Repo.Path(),
			Cfg: inodes, LocalLinks: map[string]*ipns.Link{"local": {Target: self}}}, names), m.host}, names},
		{at.MFS, newWritable(&guarded{fs.NewNodeFS(mfs.NewFileSystem(m.host.Core, config.Mounts, config.Import), tree), m.host}), tree},
	} {
		server, err := serve(part.path, part.files, part.options.MountOptions)
		if err != nil {
			m.takeAway(places)
			return api.Mounts{}, err
		}
		places = append(places, place{part.path, server})
	}
	m.unmount()
	m.folder, m.places = folder, places
	return at, nil
}

// options are those of Kubo's mounts. Who is not the user of this process reads at most,
// which the kernel sees to.
func (m *Mounts) options(kind string, cached time.Duration) *fs.Options {
	o := &fs.Options{NullPermissions: true, UID: uint32(os.Getuid()), GID: uint32(os.Getgid()), EntryTimeout: &cached, AttrTimeout: &cached,
		MountOptions: fuse.MountOptions{AllowOther: m.host.AllowOther, DirectMount: true, Name: "holdfast", FsName: m.source(kind), MaxReadAhead: kubomount.MaxReadAhead,
			Logger: slog.NewLogLogger(m.host.Logger.Handler(), slog.LevelDebug)}}
	if m.host.AllowOther {
		o.Options = []string{"default_permissions"}
	}
	return o
}

// source is what a mount of this node is known by to the system.
func (m *Mounts) source(kind string) string { return kind + "@" + m.host.Core.Identity.String() }

// serve mounts a file system, and answers the kernel until it is unmounted.
func serve(path string, files fuse.RawFileSystem, options fuse.MountOptions) (*fuse.Server, error) {
	if err := prepare(path); err != nil {
		return nil, err
	}
	server, err := fuse.NewServer(files, path, &options)
	if err != nil {
		return nil, explain(path, options.AllowOther, err)
	}
	go server.Serve() // until it is unmounted, or its last user is gone
	if err := server.WaitMount(); err != nil {
		return nil, errors.Join(explain(path, options.AllowOther, err), server.Unmount())
	}
	return server, nil
}

// prepare makes the folder to mount on. What is in it would be hidden, such as the
// repository of a peer whose folder is named by mistake.
func prepare(path string) error {
	if err := os.MkdirAll(path, 0o755); err != nil {
		return api.Errorf(api.CodeForbidden, "make the folder to mount on: %w; make it yourself and give it to the user of this peer, such as with 'sudo install -d -o %d %s'", err, os.Getuid(), path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return api.Errorf(api.CodeConflict, "read %s: %w; does another program have it mounted, or has one left it so ('umount %s')?", path, err, path)
	}
	if len(entries) > 0 {
		return api.Errorf(api.CodeConflict, "%s is not empty, and what is in it would be hidden; choose another folder", path)
	}
	return nil
}

// unmount takes away what is mounted, also from those who use it: their next request is
// an error.
func (m *Mounts) unmount() {
	m.takeAway(m.places)
	m.folder, m.places = "", nil
}

func (m *Mounts) takeAway(places []place) {
	for _, p := range slices.Backward(places) {
		if err := p.server.Unmount(); err != nil {
			m.host.Logger.Info("somebody still uses what is unmounted", "path", p.path, "err", err)
			m.detach(p.path)
		}
	}
}

func (m *Mounts) detach(path string) {
	if err := detach(path); err != nil {
		m.host.Logger.Warn("cannot unmount", "path", path, "err", err)
	}
}

// clear takes away what is mounted by this node and served by nobody. There is one
// process of a node at a time.
func (m *Mounts) clear() {
	for _, path := range left(fmt.Sprintf("@%s", m.host.Core.Identity)) {
		m.host.Logger.Info("unmounting what the last process left", "path", path)
		m.detach(path)
	}
}
