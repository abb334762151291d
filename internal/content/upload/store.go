package upload

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// lifetime is how long an upload, or its result, is kept after its last write.
const lifetime = 24 * time.Hour

// Limits on the number of resumable uploads on one peer.
const (
	maxUnfinishedPerNamespace = 256
	maxUnfinished             = 4096
	maxFinished               = 4096 // beyond this, the oldest results are removed early
)

// An upload has two files: ID.json with its record, and ID.data with the bytes received. The data
// file is removed once its content is added.
const (
	recordSuffix = ".json"
	dataSuffix   = ".data"
)

// owner identifies a namespace, and distinguishes it from a removed one with the same name.
type owner struct {
	Namespace string `json:"namespace"`
	Created   int64  `json:"namespace_created"` // Unix nanoseconds; 0 for the default namespace
}

// record is the stored state of an upload.
type record struct {
	owner
	Size int64 `json:"size"`
	// Offset is the number of bytes that are synced; the data file may be longer. It reaches Size only
	// together with Root, so a client that sees a complete upload can rely on its pin.
	Offset   int64             `json:"offset"`
	Query    string            `json:"query,omitempty"`    // parameters of the add
	Metadata map[string]string `json:"metadata,omitempty"` // the client's Upload-Metadata header, decoded
	Expires  time.Time         `json:"expires"`
	Root     *api.AddedOutput  `json:"root,omitempty"` // set once the file is added
}

// store keeps the resumable uploads of this peer.
type store struct {
	deps Deps

	mu       sync.Mutex
	uploads  map[string]*entry
	reserved map[owner]uint64 // sum of the sizes of the unfinished uploads
}

// openStore loads the records, and removes the files that a crash left without one.
func openStore(deps Deps) (*store, error) {
	s := &store{deps: deps, uploads: map[string]*entry{}, reserved: map[owner]uint64{}}
	names, err := deps.FS.List(deps.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the resumable uploads: %w", err)
	}
	needed := map[string]bool{}
	for _, name := range names {
		id, ok := strings.CutSuffix(name, recordSuffix)
		if !ok {
			continue
		}
		r, err := s.load(id)
		if err != nil {
			deps.Logger.Warn("discarding a corrupt resumable upload; its client must start over", "upload", id, "error", err)
			continue
		}
		s.insert(newEntry(id, r))
		needed[name], needed[id+dataSuffix] = true, r.Root == nil
	}
	for _, name := range names {
		if !needed[name] {
			s.removeFile(name)
		}
	}
	return s, nil
}

func (s *store) load(id string) (r record, err error) {
	data, err := atomicfile.Read(s.deps.FS, s.path(id+recordSuffix))
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(data, &r); err != nil || r.Root != nil {
		return r, err
	}
	info, err := s.deps.FS.Stat(s.path(id + dataSuffix))
	if err == nil && (r.Offset < 0 || r.Offset > min(r.Size, info.Size())) {
		err = fmt.Errorf("the upload's record says that %d bytes are stored, but its data file has %d of %d bytes", r.Offset, info.Size(), r.Size)
	}
	return r, err
}

func (s *store) path(name string) string { return s.deps.FS.PathJoin(s.deps.Dir, name) }

// create stores a new upload. The caller must have locked e.
func (s *store) create(e *entry) error {
	if err := atomicfile.MakeDir(s.deps.FS, s.deps.Dir); err != nil {
		return diskError(err)
	}
	if err := s.admit(e.record); err != nil {
		return err
	}
	if err := atomicfile.Create(s.deps.FS, s.path(e.id+dataSuffix), nil); err != nil {
		return diskError(err)
	}
	if err := s.save(e, e.record); err != nil { // also syncs the directory entry of the data file
		s.removeFile(e.id + dataSuffix)
		return err
	}
	s.insert(e)
	return nil
}

// admit checks a new upload against the limits on their number and against the free disk space.
func (s *store) admit(r record) error {
	var all, own int
	var awaited uint64
	s.mu.Lock()
	for _, e := range s.uploads {
		if e.record.Root != nil {
			continue
		}
		all, awaited = all+1, awaited+uint64(e.record.Size-e.record.Offset)
		if e.record.owner == r.owner {
			own++
		}
	}
	s.mu.Unlock()
	switch {
	case own >= maxUnfinishedPerNamespace:
		return api.Errorf(api.CodeOverQuota, "namespace %s has %d unfinished resumable uploads on this peer, which is the limit; "+
			"finish or delete some, or wait for them to expire", r.Namespace, own)
	case all >= maxUnfinished:
		return api.Errorf(api.CodeUnavailable, "this peer has reached its limit of %d unfinished resumable uploads; "+
			"try again later or on another peer", maxUnfinished)
	}
	return s.checkSpace(uint64(r.Size), awaited)
}

// checkSpace fails unless size bytes fit on the disk, in addition to the awaited bytes of other
// unfinished uploads and the free space that the peer needs for itself.
func (s *store) checkSpace(size, awaited uint64) error {
	free, total, err := s.deps.DiskSpace()
	if err != nil {
		return diskError(err)
	}
	if free -= min(free, reserve.Headroom(total)+awaited); size > free {
		return api.Errorf(api.CodeNoSpace, "this peer's disk has no space for %d more bytes of a resumable upload; "+
			"try again later or on another peer", size)
	}
	return nil
}

func (s *store) insert(e *entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uploads[e.id] = e
	if e.record.Root == nil {
		s.reserved[e.record.owner] += uint64(e.record.Size)
	}
}

// save durably replaces the record of e and extends its life. The caller must have locked e.
func (s *store) save(e *entry, r record) error {
	r.Expires = s.deps.Wall().UTC().Add(lifetime)
	data, err := json.Marshal(r)
	if err == nil {
		err = atomicfile.Replace(s.deps.FS, s.path(e.id+recordSuffix), data)
	}
	if err != nil {
		return diskError(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Root != nil {
		s.unreserveLocked(e.record)
	}
	e.record, e.saved = r, time.Now()
	return nil
}

// finish records the root of an upload and removes its data. The caller must have locked e.
func (s *store) finish(e *entry, root api.AddedOutput) error {
	r := e.record
	r.Offset, r.Query, r.Root = r.Size, "", &root
	if err := s.save(e, r); err != nil {
		return err
	}
	s.removeFile(e.id + dataSuffix)
	return nil
}

// remove discards an upload. The caller must have locked e.
func (s *store) remove(e *entry) {
	s.mu.Lock()
	delete(s.uploads, e.id)
	s.unreserveLocked(e.record)
	s.mu.Unlock()
	s.removeFile(e.id + recordSuffix)
	s.removeFile(e.id + dataSuffix)
}

func (s *store) unreserveLocked(r record) {
	if r.Root != nil {
		return
	}
	if s.reserved[r.owner] -= uint64(r.Size); s.reserved[r.owner] == 0 {
		delete(s.reserved, r.owner)
	}
}

// removeFile deletes a file of an upload. A failure is only logged: the next start removes a file
// that is left over, or finds it expired.
func (s *store) removeFile(name string) {
	if err := s.deps.FS.Remove(s.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.deps.Logger.Warn("cannot remove a file of a resumable upload", "error", err)
	}
}

// find returns the upload with this ID if it belongs to o, and nil otherwise.
func (s *store) find(id string, o owner) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.uploads[id]; e != nil && e.record.owner == o {
		return e
	}
	return nil
}

// selected returns the records that q selects, by ID.
func (s *store) selected(q api.UploadQuery) map[string]record {
	s.mu.Lock()
	defer s.mu.Unlock()
	records := map[string]record{}
	for id, e := range s.uploads {
		inScope := q.Namespace == api.AllNamespaces || q.Namespace == e.record.Namespace
		if inScope && (q.UploadID == id || q.UploadID == "" && e.record.Root == nil) {
			records[id] = e.record
		}
	}
	return records
}

func (s *store) reservedBy(o owner) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reserved[o]
}

// sweep removes the expired uploads and the results beyond maxFinished, unless they are in use.
func (s *store) sweep() {
	now, finished := s.deps.Wall(), 0
	var stale []*entry
	s.mu.Lock()
	newestFirst := func(a, b *entry) int { return b.record.Expires.Compare(a.record.Expires) }
	for _, e := range slices.SortedFunc(maps.Values(s.uploads), newestFirst) {
		if e.record.Root != nil {
			finished++
		}
		expired := !now.Before(e.record.Expires) || time.Since(e.saved) >= lifetime
		if (expired || e.record.Root != nil && finished > maxFinished) && e.tryLock() {
			stale = append(stale, e)
		}
	}
	s.mu.Unlock()
	for _, e := range stale {
		s.remove(e)
		e.unlock()
	}
}

func diskError(err error) error {
	if reserve.Full(err) {
		return api.Errorf(api.CodeNoSpace, "cannot store the upload: this peer's disk is full; try again later or on another peer")
	}
	return api.Errorf(api.CodeInternal, "store a resumable upload: %w", err)
}
