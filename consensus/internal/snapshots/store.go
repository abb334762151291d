package snapshots

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// A snapshot is a folder: <id>/state holds the machine's checkpoint and
// <id>/meta.json tells of it. It is made as tmp-<id>, synced with the meta file
// last, and renamed: a folder whose name has no tmp- is whole.
const (
	metaVersion     = 1
	metaFile        = "meta.json"
	stateFolder     = "state"
	temporaryPrefix = "tmp-"
	retained        = 2 // whole ones that are kept
)

// Meta is the content of the meta file.
type Meta struct {
	Version int    `json:"version"`
	ID      string `json:"id"`
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	// MachineIndex is Machine.Applied() of the checkpoint. It is smaller than
	// Index when the last entries were no commands.
	MachineIndex       uint64 `json:"machine_index"`
	Servers            []Peer `json:"servers"`
	ConfigurationIndex uint64 `json:"configuration_index"`
	Files              []File `json:"files"` // in the order of their names
}

type Peer struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Voter   bool   `json:"voter"`
}

type File struct {
	Name string `json:"name"` // below the state folder, with / between folders
	Size int64  `json:"size"`
}

// Store is a raft.SnapshotStore whose local snapshots are checkpoints of
// the machine: folders of hard links that cost milliseconds and no space.
type Store struct {
	fs     vfs.FS
	dir    string
	logger *slog.Logger
	pace   *rate.Limiter // of all streams that are read, in bytes

	mu     sync.Mutex
	next   uint64         // number of the next snapshot made here
	inUse  map[string]int // readers by id
	doomed map[string]bool
	passed map[string]error // passed over, because they are damaged: what was found
	known  map[string]Meta

	// Verify says up to which entry a checkpoint would be restored and, with whole,
	// whether each byte is what was written; nil: there is no way to tell.
	Verify func(dir string, whole bool) (applied uint64, err error)
	spoilt chan struct{} // the newest turned out to be damaged

	newest
}

var _ raft.SnapshotStore = (*Store)(nil)

// New touches no file. Prepare does, and comes first where something is written.
func New(fs vfs.FS, dir string, logger *slog.Logger) *Store {
	return &Store{fs: fs, dir: dir, logger: logger, pace: rate.NewLimiter(streamRate, streamBurst), inUse: map[string]int{}, doomed: map[string]bool{}, passed: map[string]error{}, known: map[string]Meta{}, spoilt: make(chan struct{}, 1)}
}

// Prepare makes the folder and removes what a crash left in it.
func (s *Store) Prepare() error {
	if err := s.fs.MkdirAll(s.dir, 0o700); err != nil {
		return fmt.Errorf("create folder of the snapshots: %w", err)
	}
	if err := atomicfile.SyncDir(s.fs, s.fs.PathDir(s.dir)); err != nil {
		return fmt.Errorf("sync folder of the snapshots: %w", err)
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

// An id sorts by index, then by the order in which snapshots were made.
const idFormat = "%016x-%08x"

func (s *Store) newID(index uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	number := s.next
	s.next++
	return fmt.Sprintf(idFormat, index, number)
}

// Create begins a snapshot. Raft calls it to store what a leader sends, and
// for a snapshot of our own before fsmSnapshot.Persist.
func (s *Store) Create(_ raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	meta := Meta{Version: metaVersion, ID: s.newID(index), Index: index, Term: term, ConfigurationIndex: configurationIndex}
	for _, server := range configuration.Servers {
		meta.Servers = append(meta.Servers, Peer{ID: string(server.ID), Address: string(server.Address), Voter: server.Suffrage == raft.Voter})
	}
	return &sink{store: s, meta: meta}, nil
}

// temporary makes an empty folder for a snapshot that is about to be made.
func (s *Store) temporary() (string, error) {
	dir := s.path(temporaryPrefix + s.newID(0))
	if err := s.fs.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create folder for a snapshot: %w", err)
	}
	return dir, nil
}

// missingPause is how long raft waits for the answer that there is no snapshot to
// send. It asks again at once while it hands leadership over, and would keep a core
// busy with it.
const missingPause = 20 * time.Millisecond

// List returns the whole snapshots, that with the highest index first.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	metas, err := s.metas()
	if err != nil || len(metas) == 0 {
		time.Sleep(missingPause)
		return nil, err
	}
	var out []*raft.SnapshotMeta
	for _, meta := range metas {
		described, err := meta.describe()
		if err != nil {
			return nil, err
		}
		out = append(out, described)
	}
	return out, nil
}

// Newest returns the newest snapshot, or false.
func (s *Store) Newest() (Meta, bool, error) {
	metas, err := s.metas()
	if err != nil || len(metas) == 0 {
		return Meta{}, false, err
	}
	return metas[0], true, nil
}

// Spoilt tells when the newest snapshot turned out to be damaged: another is needed.
func (s *Store) Spoilt() <-chan struct{} { return s.spoilt }

// State is the folder of a snapshot's checkpoint.
func (s *Store) State(id string) string { return s.path(id, stateFolder) }

// Made is when the newest snapshot was made or came, by its file; zero: there is
// none, or the file does not say.
func (s *Store) Made() time.Time {
	id := s.id.Load()
	if id == nil {
		return time.Time{}
	}
	info, err := s.fs.Stat(s.path(*id, metaFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// names lists the whole snapshots, newest first.
func (s *Store) names() ([]string, error) {
	names, err := s.fs.List(s.dir)
	if oserror.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return strings.HasPrefix(name, temporaryPrefix) || s.isDoomed(name)
	})
	slices.Sort(names)
	slices.Reverse(names)
	return names, nil
}

// errUnread says that something could not be read for now, rather than that it is
// not what it was.
var errUnread = errors.New("it cannot be read")

// metas reads the meta files, newest snapshot first. A damaged snapshot is
// left out: the one before it, or another peer, serves.
func (s *Store) metas() ([]Meta, error) {
	names, err := s.names()
	if err != nil {
		return nil, err
	}
	var out []Meta
	for _, name := range names {
		meta, known, passed := s.firstFound(name)
		if passed {
			continue
		}
		if !known {
			meta, err = s.readMeta(name)
			if err != nil && errors.Is(err, errUnread) {
				return nil, fmt.Errorf("read snapshot %s: %w", name, err)
			}
			if oserror.IsNotExist(err) && s.gone(name) {
				continue // it was removed meanwhile
			}
			if err != nil {
				s.logger.Warn("ignoring a damaged snapshot", "id", name, "error", err)
				s.PassOver(name, err)
				continue
			}
			s.mu.Lock()
			s.known[name] = meta
			s.mu.Unlock()
		}
		out = append(out, meta)
	}
	if len(out) > 0 {
		s.note(out[0])
	}
	return out, nil
}

// Any says whether there is a snapshot, whole or not.
func (s *Store) Any() (bool, error) {
	names, err := s.names()
	return len(names) > 0, err
}

// describe tells raft of a snapshot.
func (m Meta) describe() (*raft.SnapshotMeta, error) {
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
		out.Servers = append(out.Servers, raft.Server{ID: raft.ServerID(server.ID), Address: raft.ServerAddress(server.Address), Suffrage: suffrage})
	}
	return out
}

// files lists a folder and its folders, in the order of the names.
func files(fs vfs.FS, dir, prefix string) ([]File, error) {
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
		below, err := files(fs, fs.PathJoin(dir, name), prefix+name+"/")
		if err != nil {
			return nil, err
		}
		out = append(out, below...)
	}
	return out, nil
}
