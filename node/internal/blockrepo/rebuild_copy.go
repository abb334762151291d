package blockrepo

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
	"github.com/holdfast-ipfs/holdfast/node/internal/salvage"
)

// While a new database is written, it holds temporary keys from scratchStart to scratchEnd.
const (
	// versionPrefix is followed by a metadata key, a zero, and the rank, sequence and file number of one
	// of its writes. The rank is 0 if the write is superseded, and otherwise 1. The value is empty for a
	// deletion, and otherwise a byte and the value.
	versionPrefix = "scratch-version"
	versionSuffix = 1 + 1 + 8 + 8
	// blobKeyPrefix is followed by the key of a block that is in a blob file.
	blobKeyPrefix            = "scratch-blob"
	scratchStart, scratchEnd = "scratch-", "scratch."
)

// copier writes the readable content of a corrupt database to a new one. Blocks are immutable, so it
// keeps every block that matches its hash, even a deleted one. Of other keys it keeps the latest
// readable write. It leaves out the pack index, which pack.Open builds again, and the repository ID,
// so that all pins are checked.
type copier struct {
	from   database
	live   manifest
	to     *pebble.DB
	fence  *fencefs.Fence
	report report
	hashes map[int][]cid.Prefix // the hash functions of the keys under blobKeyPrefix, by the size of the block
}

// build writes a new database and its report to builtDir.
func (d database) build(ctx context.Context, live manifest, r report) error {
	r.dir = d.path(buildingDir)
	if err := atomicfile.MakeDir(d.fs, r.dir); err != nil {
		return err
	}
	db, fence, err := pebbledb.Open(r.dir, pebbledb.Config{FS: d.fs, Name: "rebuilt block", Tune: func(o *pebble.Options) {
		fenced := *o
		*o = *pebbleOptions(new(atomic.Bool))
		o.FS, o.Logger, o.EventListener, o.DisableWAL = fenced.FS, fenced.Logger, fenced.EventListener, true
	}})
	if err != nil {
		return err
	}
	c := &copier{from: d, live: live, to: db, fence: fence, report: r, hashes: map[int][]cid.Prefix{}}
	if err := errors.Join(c.run(ctx), db.Close(), fence.Err()); err != nil {
		return err
	}
	if err := c.report.write(d.fs); err != nil {
		return err
	}
	return d.advance(buildingDir, builtDir)
}

func (c *copier) run(ctx context.Context) error {
	files, err := c.from.dataFiles(tableKind, logKind, blobKind)
	if err != nil {
		return err
	}
	slices.SortStableFunc(files, func(a, b dataFile) int { return c.turn(a) - c.turn(b) })
	for _, f := range files {
		if err := errors.Join(c.copyFile(f), c.fence.Err(), ctx.Err()); err != nil {
			return err
		}
	}
	if err := c.keepLatest(); err != nil {
		return err
	}
	if err := c.to.DeleteRange([]byte(scratchStart), []byte(scratchEnd), pebble.NoSync); err != nil {
		return err
	}
	return errors.Join(c.to.Flush(), c.to.Compact(ctx, []byte(scratchStart), []byte(scratchEnd), false))
}

// turn orders the files. Obsolete ones follow the live ones, whose losses they may make up for. Blob
// files come last, because the tables name their hash functions.
func (c *copier) turn(f dataFile) int {
	switch {
	case f.kind == blobKind:
		return 2
	case c.live.obsolete(f):
		return 1
	}
	return 0
}

// copyFile reads an incomplete file a second time, because the fault may not be on the disk.
func (c *copier) copyFile(f dataFile) error {
	for last := false; ; last = true {
		data, _, err := salvage.ReadFile(c.from.fs, c.from.path(f.name))
		if err != nil {
			return err
		}
		entries, complete := c.decode(f, data)
		for _, e := range entries {
			if err := c.add(e, f); err != nil {
				return err
			}
		}
		if !complete && !last {
			continue
		}
		if complete {
			c.live.markRead(f)
		} else {
			c.report.Incomplete = append(c.report.Incomplete, f.name)
		}
		return nil
	}
}

func (c *copier) decode(f dataFile, data []byte) (entries []salvage.Entry, complete bool) {
	switch f.kind {
	case tableKind:
		return salvage.Table(data)
	case logKind:
		return salvage.Log(data, uint32(f.number))
	}
	// Only the manifest links keys to blob files, so the keys are computed from the values.
	values, complete := salvage.Blob(data)
	for _, value := range values {
		for _, key := range c.keysOf(value) {
			entries = append(entries, salvage.Entry{Key: key, Value: value})
		}
	}
	return entries, complete
}

// defaultHash returns the hash function of nearly all blocks.
func defaultHash() cid.Prefix {
	return cid.Prefix{Version: 1, Codec: cid.Raw, MhType: multihash.SHA2_256, MhLength: 32}
}

// keysOf returns the keys that the tables have for a value from a blob file. If they have none, that
// is its default hash.
func (c *copier) keysOf(value []byte) (keys [][]byte) {
	for _, hash := range c.hashes[len(value)] {
		if id, err := hash.Sum(value); err == nil {
			key := Key(id).Bytes()
			if _, closer, err := c.to.Get(append([]byte(blobKeyPrefix), key...)); err == nil && closer.Close() == nil {
				keys = append(keys, key)
			}
		}
	}
	if len(keys) == 0 {
		if id, err := defaultHash().Sum(value); err == nil {
			keys = append(keys, Key(id).Bytes())
		}
	}
	return keys
}

func (c *copier) add(e salvage.Entry, from dataFile) error {
	if !bytes.HasPrefix(e.Key, []byte("/")) {
		return nil // not a datastore key
	}
	key := ds.NewKey(string(e.Key))
	if isBlock(key) {
		return c.addBlock(key, e)
	}
	if e.Unverified || slices.Contains([]ds.Key{RepoIDKey, packedIDKey, legacyIDKey, hasLegacyKey}, key) {
		return nil
	}
	rank := byte(1)
	if c.live.superseded(from, e) {
		rank = 0
	}
	version := binary.BigEndian.AppendUint64(slices.Concat([]byte(versionPrefix), e.Key, []byte{0, rank}), e.Seq)
	var value []byte
	if !e.Deleted && e.BlobSize == 0 { // metadata in a blob file cannot be identified, and is dropped
		value = append([]byte{1}, e.Value...)
	}
	return c.to.Set(binary.BigEndian.AppendUint64(version, from.number), value, pebble.NoSync)
}

func (c *copier) addBlock(key ds.Key, e salvage.Entry) error {
	id, ok := pack.CidOf(key)
	if !ok || e.Deleted {
		return nil
	}
	hash := id.Prefix()
	if e.BlobSize > 0 {
		if !slices.Contains(c.hashes[e.BlobSize], hash) {
			c.hashes[e.BlobSize] = append(c.hashes[e.BlobSize], hash)
		}
		return c.to.Set(append([]byte(blobKeyPrefix), e.Key...), nil, pebble.NoSync)
	}
	// A block with an unsupported hash function has only Pebble's checksum.
	if sum, err := hash.Sum(e.Value); err == nil && !sum.Equals(id) || err != nil && e.Unverified {
		return nil
	}
	return c.to.Set(key.Bytes(), e.Value, pebble.NoSync)
}

// keepLatest writes the latest version of each metadata key.
func (c *copier) keepLatest() error {
	iter, err := c.to.NewIter(&pebble.IterOptions{LowerBound: []byte(versionPrefix), UpperBound: []byte(scratchEnd)})
	if err != nil {
		return err
	}
	var previous []byte
	for ok := iter.Last(); ok && err == nil; ok = iter.Prev() {
		key := iter.Key()[len(versionPrefix) : len(iter.Key())-versionSuffix]
		if bytes.Equal(key, previous) {
			continue
		}
		previous = append(previous[:0], key...)
		var value []byte
		if value, err = iter.ValueAndErr(); len(value) > 0 {
			err = c.to.Set(key, value[1:], pebble.NoSync)
		}
	}
	if err = errors.Join(err, iter.Close()); err != nil {
		return fmt.Errorf("write the salvaged records: %w", err)
	}
	return nil
}
