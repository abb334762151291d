package diskset

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// RegistryFile lists the known disks. It is in the repository's directory rather than in its
// database, so that it survives the loss of the database, and exists only while a disk is known.
const RegistryFile = "holdfast-disks.json"

// registry is the content of RegistryFile.
type registry struct {
	// Repository is in the marker of each disk. Unlike the ID in the database, it never changes.
	Repository string  `json:"repository"`
	Disks      []entry `json:"disks"`
	RetireOwn  *uint64 `json:"retire_own,omitempty"` // entry.Retiring of the repository's own packs
}

// entry is the stored state of a disk.
type entry struct {
	Path     string  `json:"path"`
	ID       string  `json:"id,omitempty"`       // from its marker; empty until it is first used
	Listed   bool    `json:"listed"`             // it is in ipfs.disks
	Retiring *uint64 `json:"retiring,omitempty"` // bytes of packs when its retirement began
	Retired  bool    `json:"retired,omitempty"`
}

// vacated is the ID of an entry whose disk was found at a new path. Unlike an empty ID, it does not let
// an empty directory be taken into use, which may be a mount point.
const vacated = "vacated"

func (e entry) hasDisk() bool { return e.ID != "" && e.ID != vacated }

// takeDisk copies the fields that belong to a disk rather than to its path.
func (e *entry) takeDisk(from entry) {
	e.ID, e.Retiring, e.Retired = from.ID, from.Retiring, from.Retired
}

// obsolete reports whether a disk is neither wanted nor holds anything.
func (e entry) obsolete() bool { return !e.Listed && (!e.hasDisk() || e.Retired) }

func readRegistry(fs vfs.FS, repository string) (r registry, err error) {
	path := fs.PathJoin(repository, RegistryFile)
	data, err := atomicfile.Read(fs, path)
	if errors.Is(err, os.ErrNotExist) {
		return registry{}, nil
	}
	if err != nil {
		return registry{}, fmt.Errorf("read the list of disks: %w", err)
	}
	err = decode(data, &r)
	if err == nil && (r.Repository == "" || slices.ContainsFunc(r.Disks, func(e entry) bool { return e.Path == "" })) {
		err = errors.New("a field is missing")
	}
	if err != nil {
		return registry{}, api.Errorf(api.CodeInternal, "the list of disks %s is corrupt: %w; check that ipfs.disks names every disk "+
			"and that all are mounted, then remove the file: it is recreated from their marker files", path, err)
	}
	return r, nil
}

// decode reads JSON, also as an editor may have saved it.
func decode[T registry | marker](data []byte, into *T) error {
	return json.Unmarshal(bytes.TrimPrefix(data, []byte("\ufeff")), into)
}

func encode[T registry | marker](value T) []byte {
	data, _ := json.MarshalIndent(value, "", "  ") // these types cannot fail
	return append(data, '\n')
}

// write stores the registry without its obsolete entries.
func (r registry) write(fs vfs.FS, repository string) (err error) {
	path := fs.PathJoin(repository, RegistryFile)
	if r.Disks = slices.DeleteFunc(slices.Clone(r.Disks), entry.obsolete); len(r.Disks) > 0 {
		err = atomicfile.Replace(fs, path, encode(r))
	} else if err = fs.Remove(path); err == nil || errors.Is(err, os.ErrNotExist) {
		err = atomicfile.SyncDir(fs, repository)
	}
	if err != nil {
		return fmt.Errorf("write the list of disks: %w", err)
	}
	return nil
}

// Configure records the directories that get new packs, before the repository is opened. A known
// disk that is not among them stays in use for reading. id identifies the repository in the markers,
// unless it has disks already. Nothing is written unless the list changes.
func Configure(fs vfs.FS, repository, id string, listed []string) error {
	r, err := readRegistry(fs, repository)
	if err != nil {
		return err
	}
	changed := false
	for i, e := range r.Disks {
		r.Disks[i].Listed = slices.Contains(listed, e.Path)
		changed = changed || r.Disks[i].Listed != e.Listed
	}
	for _, path := range listed {
		if !slices.ContainsFunc(r.Disks, func(e entry) bool { return e.Path == path }) {
			r.Disks, changed = append(r.Disks, entry{Path: path, Listed: true}), true
		}
	}
	if !changed {
		return nil
	}
	if r.Repository == "" {
		r.Repository = id
	}
	if len(listed) == 0 {
		r.RetireOwn = nil
	}
	return r.write(fs, repository)
}
