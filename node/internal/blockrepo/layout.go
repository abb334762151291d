package blockrepo

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// Layout is the set of directories that a repository writes to. Either can be on a different disk
// from the repository, through a link, a mount or an absolute path.
type Layout struct {
	Blocks   string // holds most block data
	Database string // holds pins and other metadata, and with Pebble the pack index
}

// datastoreSpec is the content of a repository's file datastore_spec.
type datastoreSpec struct {
	Type, Path, Mountpoint string
	Mounts                 []datastoreSpec
}

// LayoutOf reads the layout of the repository in dir. A directory that is unknown or does not
// exist yet is replaced by the one that it will be created in.
func LayoutOf(dir string) Layout {
	spec, ok := readSpec(dir)
	if !ok {
		return Layout{Blocks: dir, Database: dir} // opening the repository reports the cause
	}
	database := spec.mount("/", spec)
	blocks := spec.mount("/blocks", database)
	if blocks.Type == "pebbleds" {
		blocks.Path += packsSuffix
	}
	return Layout{Blocks: blocks.directory(dir), Database: database.directory(dir)}
}

func readSpec(dir string) (spec datastoreSpec, ok bool) {
	data, err := os.ReadFile(filepath.Join(dir, "datastore_spec"))
	ok = err == nil && json.Unmarshal(data, &spec) == nil
	return spec, ok
}

// mount returns the datastore at a mount point, or else fallback.
func (s datastoreSpec) mount(point string, fallback datastoreSpec) datastoreSpec {
	for _, m := range s.Mounts {
		if m.Mountpoint == point {
			return m
		}
	}
	return fallback
}

func (s datastoreSpec) directory(repository string) string {
	path := s.Path
	if !filepath.IsAbs(path) {
		path = filepath.Join(repository, path)
	}
	if _, err := os.Stat(path); err != nil {
		return filepath.Dir(path)
	}
	return path
}
