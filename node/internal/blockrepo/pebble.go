package blockrepo

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	pebbleds "github.com/ipfs/go-ds-pebble"
	"github.com/ipfs/kubo/misc/fsutil"
	"github.com/ipfs/kubo/repo"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// separatedBytes is from what size on Pebble keeps a value beside its tables,
// so that compactions do not carry file chunks around; see DESIGN.md.
const separatedBytes = 4 << 10

// tableBytes is how large a table gets. Pebble counts the values that it keeps beside
// the table, and begins a file for these with each: at its usual 2 MiB a file of values
// had the contents of 500 small files, and was soon merged with others.
const tableBytes = 32 << 20

// Pebble's caches have the indexes and filters of the tables, and what was read last.
// To keep large blocks there costs more than to read them again.
const cachedBytes = 32 << 20

// rewriteRest is the time between tries to rewrite files of values when one has failed.
// Pebble takes none, and what each try wrote stays until the next start.
const rewriteRest = time.Minute

// pebbleOptions are those of a repository that holds blocks of all sizes and
// must be small at rest. While gone is set no file of values is rewritten, since
// one that is not there would end the process.
func pebbleOptions(gone *atomic.Bool) *pebble.Options {
	o := &pebble.Options{
		FormatMajorVersion:    pebble.FormatNewest,
		MemTableSize:          16 << 20,
		LBaseMaxBytes:         256 << 20,
		L0CompactionThreshold: 4,
		L0StopWritesThreshold: 24,
		BytesPerSync:          1 << 20,
		MaxOpenFiles:          500,
	}
	for i := range o.TargetFileSizes {
		o.TargetFileSizes[i] = tableBytes
	}
	o.FS = blobFS{vfs.Default}
	o.EnsureDefaults() // makes the levels
	o.Logger = nil     // the datastore sets its own
	// Pebble would end the process; whoever reads gets the error as well, and tells.
	o.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}
	var failed atomic.Pointer[time.Time] // when a file of values could not be rewritten; nil: never
	o.EventListener.BlobFileRewriteEnd = func(info pebble.BlobFileRewriteInfo) {
		if info.Err != nil && !errors.Is(info.Err, pebble.ErrCancelledCompaction) {
			now := time.Now()
			failed.Store(&now)
		}
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10) // every fetch asks first for what is not there
	}
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		garbage := 0.2
		if last := failed.Load(); gone.Load() || last != nil && time.Since(*last) < rewriteRest {
			garbage = 1 // never
		}
		return pebble.ValueSeparationPolicy{
			Enabled:     true,
			MinimumSize: separatedBytes,
			// Keys are hashes: nothing is read in order, so how scattered the
			// values of one table are does not matter.
			MaxBlobReferenceDepth: 100_000,
			RewriteMinimumAge:     time.Minute,
			TargetGarbageRatio:    garbage,
		}
	}
	return o
}

// pebbleConfig is a "pebbleds" entry of Kubo's datastore spec: the same files as
// Kubo's own plugin makes, opened with our options.
type pebbleConfig struct {
	path      string
	cacheSize int64 // bytes; 0: cachedBytes
}

// ParsePebble makes a datastore of a "pebbleds" entry of Kubo's spec.
func ParsePebble(params map[string]any) (fsrepo.DatastoreConfig, error) {
	path, ok := params["path"].(string)
	if !ok {
		return nil, fmt.Errorf("datastore spec: the path of pebbleds is %v, not a string", params["path"])
	}
	c := pebbleConfig{path: path}
	switch size := params["cacheSize"].(type) {
	case int:
		c.cacheSize = int64(size)
	case float64:
		c.cacheSize = int64(size)
	}
	return c, nil
}

// DiskSpec says what makes two configurations the same files.
func (c pebbleConfig) DiskSpec() fsrepo.DiskSpec {
	return map[string]any{"type": "pebbleds", "path": c.path}
}

// Create opens the database, and the packs that belong to it.
func (c pebbleConfig) Create(repoPath string) (repo.Datastore, error) {
	path := c.path
	if !filepath.IsAbs(path) {
		path = filepath.Join(repoPath, path)
	}
	if err := fsutil.DirWritable(path); err != nil {
		return nil, err
	}
	return openPair(vfs.Default, path, c.cacheSize, pack.FileBytes)
}

// openStore opens a database, or makes it.
func openStore(fs vfs.FS, path string, cacheSize int64) (*pebbleStore, error) {
	if err := atomicfile.MakeDir(fs, path); err != nil {
		return nil, err
	}
	holed, err := isHoled(fs, path)
	if err != nil {
		return nil, err
	}
	gone := new(atomic.Bool)
	how := pebbleOptions(gone)
	room := newRoomFS(blobFS{fs})
	how.FS = room
	store, err := openWith(path, cacheSize, how)
	if err != nil {
		return nil, fmt.Errorf("%w; if files in %s are gone or damaged, put them back, or move the whole repository away: the peer then makes a new one and fetches its pins again", err, path)
	}
	if holed {
		if err := forgetID(fs, path, store); err != nil {
			return nil, errors.Join(err, store.Close())
		}
	}
	// What is written in the tables has its file; else a reader meets a panic.
	if files, err := fs.List(path); err == nil {
		there := slices.DeleteFunc(files, func(name string) bool { return !strings.HasSuffix(name, ".blob") })
		gone.Store(store.DB.Metrics().BlobFiles.LiveCount > uint64(len(there)))
	}
	made := newPebbleStore(store, gone)
	made.room = room
	return made, nil
}

// OpenPebble opens the database in a folder with our options. While gone is set, no
// file of values is rewritten.
func OpenPebble(path string, cacheSize int64, gone *atomic.Bool) (*pebbleds.Datastore, error) {
	return openWith(path, cacheSize, pebbleOptions(gone))
}

func openWith(path string, cacheSize int64, options *pebble.Options) (_ *pebbleds.Datastore, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("Pebble cannot open %s: %v", path, r)
		}
	}()
	if cacheSize == 0 {
		cacheSize = cachedBytes
	}
	// Pebble takes the memory for what is written off the cache, also that which it keeps
	// for later: two such pieces most of the time. Of a cache that is not larger nothing is
	// left, and each look for a block reads the index and the filter of every table again.
	cacheSize += 2 * int64(options.MemTableSize)
	return pebbleds.NewDatastore(path, pebbleds.WithCacheSize(cacheSize), pebbleds.WithPebbleOpts(options))
}

// holedFile stands in the folder from when its list of tables was found damaged until
// the repository has lost its name.
const holedFile = "HOLED"

// isHoled says whether something may be missing in the middle of a database that is
// going to be opened.
func isHoled(fs vfs.FS, path string) (bool, error) {
	mark := fs.PathJoin(path, holedFile)
	if _, err := fs.Stat(mark); err == nil {
		return true, nil
	}
	err := pebbledb.CheckList(fs, path)
	if errors.Is(err, pebbledb.ErrDamaged) {
		return true, atomicfile.Replace(fs, mark, nil)
	}
	return false, err
}

// forgetID makes a repository another one than it was: what was in it is looked for
// again, and fetched where it is missing.
func forgetID(fs vfs.FS, path string, store *pebbleds.Datastore) error {
	err := errors.Join(store.DB.Delete(RepoIDKey.Bytes(), pebble.NoSync), store.DB.Delete(packedIDKey.Bytes(), pebble.NoSync),
		store.DB.Delete([]byte(pack.IndexPrefix), pebble.NoSync), store.DB.Delete(formerIDKey.Bytes(), pebble.NoSync), store.DB.Flush())
	if err != nil {
		return fmt.Errorf("forget the ID of a damaged repository: %w", err)
	}
	return fs.Remove(fs.PathJoin(path, holedFile))
}
