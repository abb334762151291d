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
	"github.com/holdfast-ipfs/holdfast/internal/storage/zerofill"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// minBlobValueSize is the size from which Pebble stores a value in a blob file, so that compactions
// do not rewrite it; see DESIGN.md.
const minBlobValueSize = 4 << 10

// tableSize is the target size of a table, including its separated values. Each table starts a blob
// file, so Pebble's default of 2 MiB yields many small blob files that are soon merged again.
const tableSize = 32 << 20

// defaultCacheSize is enough for the tables' indexes and filters and for recent reads. Caching
// large blocks costs more than reading them again.
const defaultCacheSize = 32 << 20

// blobRewriteRetry is the delay after a failed rewrite of a blob file. Pebble retries without a
// delay, and the output of each attempt stays on disk until the next start.
const blobRewriteRetry = time.Minute

// pebbleOptions returns options suited to blocks of all sizes and a small idle footprint. While
// blobMissing is set, blob files are not rewritten, because a missing one would terminate the process.
func pebbleOptions(blobMissing *atomic.Bool) *pebble.Options {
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
		o.TargetFileSizes[i] = tableSize << min(max(i-1, 0), 2) // larger in deep levels, so that MaxOpenFiles covers 50 GB
	}
	o.FS = blobFS{vfs.Default}
	o.EnsureDefaults() // creates o.Levels
	o.Logger = nil     // the datastore sets its own
	// By default Pebble exits on corruption. The reader gets the error too and reports it.
	o.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}
	var failed atomic.Pointer[time.Time] // last failed blob rewrite, or nil
	o.EventListener.BlobFileRewriteEnd = func(info pebble.BlobFileRewriteInfo) {
		if info.Err != nil && !errors.Is(info.Err, pebble.ErrCancelledCompaction) {
			now := time.Now()
			failed.Store(&now)
		}
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10) // Bloom filters, because every fetch first looks up absent keys
	}
	o.Levels[5].FilterPolicy = pebble.NoFilterPolicy // only a large database uses this level; see filtersFit
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		garbage := 0.2
		if last := failed.Load(); blobMissing.Load() || last != nil && time.Since(*last) < blobRewriteRetry {
			garbage = 1 // a garbage threshold of 100% disables blob rewrites
		}
		return pebble.ValueSeparationPolicy{
			Enabled:     true,
			MinimumSize: minBlobValueSize,
			// Keys are hashes and are not read in order, so it does not matter how many blob files a table refers to.
			MaxBlobReferenceDepth: 100_000,
			// Pebble does not return to a file that was too new until its next flush, which an idle peer never makes.
			RewriteMinimumAge:  0,
			TargetGarbageRatio: garbage,
		}
	}
	return o
}

// lowerBlobGarbage returns a setting that, unless it is nil, lowers the share of garbage at which blob files are rewritten.
func lowerBlobGarbage(o *pebble.Options) *atomic.Pointer[float64] {
	target, usual := new(atomic.Pointer[float64]), o.Experimental.ValueSeparationPolicy
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		policy := usual()
		if share := target.Load(); share != nil && policy.TargetGarbageRatio < 1 {
			policy.TargetGarbageRatio = min(policy.TargetGarbageRatio, *share)
		}
		return policy
	}
	return target
}

// pebbleConfig is a "pebbleds" entry of Kubo's datastore spec. It uses the same files as Kubo's
// plugin, with different options.
type pebbleConfig struct {
	path      string
	cacheSize int64 // bytes; 0 means defaultCacheSize
}

// ParsePebble parses a "pebbleds" entry of Kubo's datastore spec.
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

// DiskSpec returns the part of the config that identifies the files on disk.
func (c pebbleConfig) DiskSpec() fsrepo.DiskSpec {
	return map[string]any{"type": "pebbleds", "path": c.path}
}

// Create opens the database and its packs.
func (c pebbleConfig) Create(repoPath string) (repo.Datastore, error) {
	path := c.path
	if !filepath.IsAbs(path) {
		path = filepath.Join(repoPath, path)
	}
	if err := fsutil.DirWritable(path); err != nil {
		return nil, err
	}
	return openHybrid(vfs.Default, path, c.cacheSize, pack.FileBytes)
}

func openStore(fs vfs.FS, path string, cacheSize int64) (*pebbleStore, error) {
	if err := atomicfile.MakeDir(fs, path); err != nil {
		return nil, err
	}
	corrupt, err := checkManifest(fs, path)
	if err != nil {
		return nil, err
	}
	blobMissing := new(atomic.Bool)
	options := pebbleOptions(blobMissing)
	blobTarget := lowerBlobGarbage(options)
	fullFS := newDiskFullFS(blobFS{fs})
	options.FS = zerofill.PebbleLogs(fullFS)
	suspects := &suspects{database: database{fs, path}}
	suspects.listen(options)
	pebbledb.NewBursts().Install(options) // never told of a burst; the default polls every 100 ms
	store, cache, err := openWith(path, cacheSize, options)
	if err != nil {
		return nil, fmt.Errorf("open the block database %s: %w", path, err)
	}
	if corrupt {
		if err := deleteID(fs, path, store); err != nil {
			return nil, errors.Join(err, store.Close())
		}
	}
	// Detect missing blob files now, because reading from one panics.
	if files, err := fs.List(path); err == nil {
		blobs := slices.DeleteFunc(files, func(name string) bool { return !strings.HasSuffix(name, ".blob") })
		blobMissing.Store(store.DB.Metrics().BlobFiles.LiveCount > uint64(len(blobs)))
	}
	s := newPebbleStore(store, blobMissing)
	s.fs, s.suspects, s.cache, s.cacheSize, s.blobTarget = fullFS, suspects, cache, cacheSize, blobTarget
	return s, nil
}

// OpenPebble opens the database at path with this package's options. While blobMissing is set, blob
// files are not rewritten.
func OpenPebble(path string, cacheSize int64, blobMissing *atomic.Bool) (*pebbleds.Datastore, error) {
	store, _, err := openWith(path, cacheSize, pebbleOptions(blobMissing))
	return store, err
}

func openWith(path string, cacheSize int64, options *pebble.Options) (_ *pebbleds.Datastore, _ *pebbledb.Cache, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("open Pebble database %s: %v", path, r)
		}
	}()
	if cacheSize == 0 {
		cacheSize = defaultCacheSize
	}
	cache := pebbledb.NewCache(cacheSize, cacheSize, int64(options.MemTableSize))
	defer cache.Unref() // the database has its own reference
	options.Cache = cache.Cache
	store, err := pebbleds.NewDatastore(path, pebbleds.WithPebbleOpts(options))
	return store, cache, err
}

// corruptManifestFile marks a database whose manifest was found corrupt, until the repository ID
// has been deleted.
const corruptManifestFile = "HOLED"

// checkManifest reports whether the database at path may have lost data to a corrupt manifest.
func checkManifest(fs vfs.FS, path string) (bool, error) {
	mark := fs.PathJoin(path, corruptManifestFile)
	if _, err := fs.Stat(mark); err == nil {
		return true, nil
	}
	err := pebbledb.CheckManifest(fs, path)
	if errors.Is(err, pebbledb.ErrDamaged) {
		return true, atomicfile.Replace(fs, mark, nil)
	}
	return false, err
}

// deleteID deletes the repository ID and the key that marks the pack index as built, so that the
// index is rebuilt and all pins are checked and fetched again.
func deleteID(fs vfs.FS, path string, store *pebbleds.Datastore) error {
	err := errors.Join(store.DB.Delete(RepoIDKey.Bytes(), pebble.NoSync), store.DB.Delete(packedIDKey.Bytes(), pebble.NoSync),
		store.DB.Delete([]byte(pack.IndexPrefix), pebble.NoSync), store.DB.Delete(legacyIDKey.Bytes(), pebble.NoSync), store.DB.Flush())
	if err != nil {
		return fmt.Errorf("delete the ID of a corrupt repository: %w", err)
	}
	return fs.Remove(fs.PathJoin(path, corruptManifestFile))
}
