package snapshots

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// A snapshot is a directory: <id>/state holds the machine's checkpoint and <id>/meta.json describes
// it. It is written as tmp-<id>, synced with the meta file last, and renamed, so a directory
// without the prefix is complete.
const (
	metaVersion     = 1
	metaFile        = "meta.json"
	stateDir        = "state"
	temporaryPrefix = "tmp-"
	retained        = 2 // number of intact snapshots kept
)

// Meta is the content of the meta file.
type Meta struct {
	Version int    `json:"version"`
	ID      string `json:"id"`
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	// MachineIndex is the checkpoint's Machine.Applied. It is below Index if the last entries had no commands.
	MachineIndex       uint64 `json:"machine_index"`
	Servers            []Peer `json:"servers"`
	ConfigurationIndex uint64 `json:"configuration_index"`
	Files              []File `json:"files"` // sorted by name
}

type Peer struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Voter   bool   `json:"voter"`
}

type File struct {
	Name string `json:"name"` // slash-separated path within the state directory
	Size int64  `json:"size"`
}

// Store is a raft.SnapshotStore. Its local snapshots are checkpoints made of hard links, which take
// milliseconds and almost no space.
type Store struct {
	fs      vfs.FS
	dir     string
	logger  *slog.Logger
	limiter *rate.Limiter // shared by all outgoing streams, in bytes per second

	mu       sync.Mutex
	next     uint64         // sequence number of the next snapshot
	inUse    map[string]int // open readers by ID
	obsolete map[string]bool
	corrupt  map[string]error // snapshots marked corrupt, by ID
	known    map[string]Meta

	// Verify, if not nil, checks a checkpoint and returns its applied index. If full is set, it
	// verifies every checksum.
	Verify        func(dir string, full bool) (applied uint64, err error)
	needsSnapshot chan struct{} // signalled when a snapshot to be sent is corrupt

	// The newest snapshot, cached to serve frequent queries without disk access.
	newestIndex atomic.Uint64 // 0 if there is none
	newestSize  atomic.Int64
	newestID    atomic.Pointer[string]
}

var _ raft.SnapshotStore = (*Store)(nil)

// New returns a Store without accessing the disk. Call Prepare before writing to it.
func New(fs vfs.FS, dir string, logger *slog.Logger) *Store {
	return &Store{
		fs: fs, dir: dir, logger: logger,
		limiter:       rate.NewLimiter(streamRate, streamBurst),
		inUse:         map[string]int{},
		obsolete:      map[string]bool{},
		corrupt:       map[string]error{},
		known:         map[string]Meta{},
		needsSnapshot: make(chan struct{}, 1),
	}
}

// Prepare creates the snapshot directory and removes unfinished and superseded snapshots.
func (s *Store) Prepare() error {
	if err := s.fs.MkdirAll(s.dir, 0o700); err != nil {
		return fmt.Errorf("create snapshot directory: %w", err)
	}
	if err := atomicfile.SyncDir(s.fs, s.fs.PathDir(s.dir)); err != nil {
		return fmt.Errorf("sync snapshot directory: %w", err)
	}
	names, err := s.fs.List(s.dir)
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	for _, name := range names {
		var number, index uint64
		if strings.HasPrefix(name, temporaryPrefix) {
			if err := s.fs.RemoveAll(s.path(name)); err != nil {
				return fmt.Errorf("remove unfinished snapshot %s: %w", name, err)
			}
		} else if _, err := fmt.Sscanf(name, idFormat, &index, &number); err == nil {
			s.next = max(s.next, number+1)
		}
	}
	return s.reap()
}

// RemoveAll removes every snapshot. Call it before Prepare.
func (s *Store) RemoveAll() error {
	if err := s.fs.RemoveAll(s.dir); err != nil {
		return fmt.Errorf("remove the snapshots: %w", err)
	}
	return nil
}

func (s *Store) path(elements ...string) string {
	return s.fs.PathJoin(append([]string{s.dir}, elements...)...)
}

// idFormat sorts IDs by index, then by creation order.
const idFormat = "%016x-%08x"

func (s *Store) newID(index uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	number := s.next
	s.next++
	return fmt.Sprintf(idFormat, index, number)
}

// Create starts a snapshot. Raft calls it both for a snapshot from the leader and before
// checkpoint.Persist.
func (s *Store) Create(_ raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	meta := Meta{Version: metaVersion, ID: s.newID(index), Index: index, Term: term, ConfigurationIndex: configurationIndex}
	for _, server := range configuration.Servers {
		meta.Servers = append(meta.Servers,
			Peer{ID: string(server.ID), Address: string(server.Address), Voter: server.Suffrage == raft.Voter})
	}
	return &sink{store: s, meta: meta}, nil
}

// newTempDir creates an empty directory for a new snapshot.
func (s *Store) newTempDir() (string, error) {
	dir := s.path(temporaryPrefix + s.newID(0))
	if err := s.fs.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create temporary snapshot directory: %w", err)
	}
	return dir, nil
}

// missingDelay delays the answer that no snapshot is available. During a leadership transfer Raft
// retries immediately and would otherwise spin.
const missingDelay = 20 * time.Millisecond

// List returns the intact snapshots, highest index first.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	metas, err := s.metas()
	if err != nil || len(metas) == 0 {
		time.Sleep(missingDelay)
		return nil, err
	}
	var out []*raft.SnapshotMeta
	for _, meta := range metas {
		raftMeta, err := meta.raftMeta()
		if err != nil {
			return nil, err
		}
		out = append(out, raftMeta)
	}
	return out, nil
}

// Newest returns the newest intact snapshot, or false if there is none.
func (s *Store) Newest() (Meta, bool, error) {
	metas, err := s.metas()
	if err != nil || len(metas) == 0 {
		return Meta{}, false, err
	}
	return metas[0], true, nil
}

// NeedsSnapshot is signalled when the snapshot to be sent is corrupt and must be replaced.
func (s *Store) NeedsSnapshot() <-chan struct{} { return s.needsSnapshot }

// StateDir returns the checkpoint directory of a snapshot.
func (s *Store) StateDir(id string) string { return s.path(id, stateDir) }

// ModTime returns when the newest snapshot was written, or the zero time if that is unknown.
func (s *Store) ModTime() time.Time {
	id := s.newestID.Load()
	if id == nil {
		return time.Time{}
	}
	info, err := s.fs.Stat(s.path(*id, metaFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// names lists the published snapshots, newest first.
func (s *Store) names() ([]string, error) {
	names, err := s.fs.List(s.dir)
	if oserror.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return strings.HasPrefix(name, temporaryPrefix) || s.isObsolete(name)
	})
	slices.Sort(names)
	slices.Reverse(names)
	return names, nil
}

// errUnreadable marks an I/O error that may be temporary, as opposed to corruption.
var errUnreadable = errors.New("read failed")

// metas returns the metadata of the intact snapshots, newest first. It marks and skips corrupt
// ones; an older snapshot or another peer can replace them.
func (s *Store) metas() ([]Meta, error) {
	names, err := s.names()
	if err != nil {
		return nil, err
	}
	var out []Meta
	for _, name := range names {
		meta, known, corrupt := s.cached(name)
		if corrupt {
			continue
		}
		if !known {
			meta, err = s.readMeta(name)
			if err != nil && errors.Is(err, errUnreadable) {
				return nil, fmt.Errorf("read snapshot %s: %w", name, err)
			}
			if oserror.IsNotExist(err) && s.isRemoved(name) {
				continue // removed concurrently
			}
			if err != nil {
				s.logger.Warn("ignoring a corrupt snapshot", "id", name, "error", err)
				s.MarkCorrupt(name, err)
				continue
			}
			s.mu.Lock()
			s.known[name] = meta
			s.mu.Unlock()
		}
		out = append(out, meta)
	}
	if len(out) > 0 {
		s.setNewest(out[0])
	}
	return out, nil
}

// Any reports whether a snapshot exists, intact or not.
func (s *Store) Any() (bool, error) {
	names, err := s.names()
	return len(names) > 0, err
}

// raftMeta converts m to Raft's snapshot metadata, whose Size is that of the transfer stream.
func (m Meta) raftMeta() (*raft.SnapshotMeta, error) {
	header, err := encodeHeader(m)
	if err != nil {
		return nil, err
	}
	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: m.ID, Index: m.Index, Term: m.Term,
		Configuration: m.configuration(), ConfigurationIndex: m.ConfigurationIndex,
		Size: streamSize(header, m.Files),
	}, nil
}

func (m Meta) configuration() raft.Configuration {
	var out raft.Configuration
	for _, server := range m.Servers {
		suffrage := raft.Nonvoter
		if server.Voter {
			suffrage = raft.Voter
		}
		out.Servers = append(out.Servers,
			raft.Server{ID: raft.ServerID(server.ID), Address: raft.ServerAddress(server.Address), Suffrage: suffrage})
	}
	return out
}

// listFiles lists the files under dir recursively, sorted by name.
func listFiles(fs vfs.FS, dir, prefix string) ([]File, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	var out []File
	for _, name := range names {
		info, err := fs.Stat(fs.PathJoin(dir, name))
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			out = append(out, File{Name: prefix + name, Size: info.Size()})
			continue
		}
		below, err := listFiles(fs, fs.PathJoin(dir, name), prefix+name+"/")
		if err != nil {
			return nil, err
		}
		out = append(out, below...)
	}
	return out, nil
}

// setNewest records meta as the newest snapshot.
func (s *Store) setNewest(meta Meta) {
	last := s.newestIndex.Load()
	for last < meta.Index && !s.newestIndex.CompareAndSwap(last, meta.Index) {
		last = s.newestIndex.Load()
	}
	var size int64
	for _, file := range meta.Files {
		size += file.Size
	}
	s.newestSize.Store(size)
	s.newestID.Store(&meta.ID)
}

// Last returns the index of the newest snapshot, or 0 if there is none.
func (s *Store) Last() uint64 { return s.newestIndex.Load() }

// ResetLast sets Last to 0. It is safe only before Raft has started.
func (s *Store) ResetLast() { s.newestIndex.Store(0) }

// Size returns the size of the newest snapshot in bytes.
func (s *Store) Size() int64 { return s.newestSize.Load() }
