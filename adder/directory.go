package adder

import (
	"maps"
	"path"
	"slices"

	"github.com/ipfs/boxo/files"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
)

// directory collects the entries of a directory. Its nodes are built at
// the end, when all entries are known.
type directory struct {
	store   *entryStore
	entries entryList // files and finished subdirectories
	subdirs map[string]*directory
	stat    dagbuild.Stat
}

// newDirectory returns an empty directory with the metadata to be preserved from an uploaded one.
func (im *importer) newDirectory(of files.Node) *directory {
	return &directory{store: &im.entries, stat: im.stat(of)}
}

// add adds an entry. full is its path in the upload, for errors.
func (f *directory) add(name, full string, l link) error {
	if f.subdirs[name] != nil || f.store.has(&f.entries, name) {
		return api.Errorf(api.CodeInvalid, "upload has two entries named %q", full)
	}
	f.store.add(&f.entries, name, l)
	return nil
}

// child returns the subdirectory with the given name, calling create the first time. An upload may
// mention a directory more than once.
func (f *directory) child(name, full string, create func() *directory) (*directory, error) {
	if name == "" {
		return f, nil
	}
	if f.store.has(&f.entries, name) {
		return nil, api.Errorf(api.CodeInvalid, "upload has both a file and a directory named %q", full)
	}
	child := f.subdirs[name]
	if child == nil {
		child = create()
		if f.subdirs == nil {
			f.subdirs = make(map[string]*directory)
		}
		f.subdirs[name] = child
	}
	return child, nil
}

// finishDirectory builds the nodes of a directory bottom-up and emits an output for each
// subdirectory. The caller emits that of the directory itself.
func (im *importer) finishDirectory(f *directory, at string) (link, error) {
	for _, name := range slices.Sorted(maps.Keys(f.subdirs)) {
		full := path.Join(at, name)
		l, err := im.finishDirectory(f.subdirs[name], full)
		if err != nil {
			return link{}, err
		}
		delete(f.subdirs, name)
		if err := f.add(name, full, l); err != nil {
			return link{}, err
		}
		if err := im.out.entry(im.output(full, l)); err != nil {
			return link{}, err
		}
	}
	return f.store.build(im.builder(), &f.entries, f.stat)
}
