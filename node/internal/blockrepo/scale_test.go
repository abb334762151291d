package blockrepo

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	blocks "github.com/ipfs/go-block-format"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// countedRepo is a repository whose packs are on the disk /a, and whose database is on countfs.Rest.
type countedRepo struct {
	*testing.T
	fs     *countfs.FS
	hybrid *hybridStore
	store  *Store
}

func (r *countedRepo) must(err error) {
	if err != nil {
		r.Helper()
		r.Fatal(err)
	}
}

// open starts or restarts the repository, which empties its caches, and resets the counts.
func (r *countedRepo) open(limits nodeseam.Limits) {
	if r.store != nil {
		r.must(errors.Join(r.hybrid.db.DB.Flush(), r.store.Close()))
	}
	hybrid, err := openLimited(r.fs, dbPath, 0, limits)
	r.must(err)
	corrupt, err := OpenCorruptBlocks(r.Context(), hybrid, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	r.must(err)
	r.hybrid, r.store = hybrid, NewStore(hybrid, NewSpace("/", 0, 0, nil, nil), corrupt, true)
	r.fs.Reset()
}

func (r *countedRepo) put(ctx context.Context, all []blocks.Block) {
	batch, err := r.store.Batch(ctx)
	r.must(err)
	for _, b := range all {
		r.must(batch.Put(ctx, Key(b.Cid()), b.RawData()))
	}
	r.must(batch.Commit(ctx))
}

// add writes files at once, in turns of perBatch blocks.
func (r *countedRepo) add(perBatch int, files ...gendag.File) {
	var batches [][][]blocks.Block
	for _, f := range files {
		batches = append(batches, slices.Collect(slices.Chunk(slices.Collect(f.All()), perBatch)))
	}
	writers := make([]writescope.Scope, len(files))
	for turn := range batches[0] {
		for i := range files {
			r.put(writers[i].In(r.Context()), batches[i][turn])
		}
	}
	for i := range files {
		r.must(r.store.Sync(writers[i].In(r.Context()), ds.NewKey("/")))
	}
}

func (r *countedRepo) remove(all iter.Seq[blocks.Block]) {
	batch, err := r.store.Batch(r.Context())
	r.must(err)
	for b := range all {
		r.must(batch.Delete(r.Context(), Key(b.Cid())))
	}
	r.must(batch.Commit(r.Context()))
}

// read reads a file in order, and returns the work of the packs' disk.
func (r *countedRepo) read(f gendag.File) countfs.Counts {
	r.fs.Reset()
	for b := range f.All() {
		_, err := r.store.Get(r.Context(), Key(b.Cid()))
		r.must(err)
	}
	return r.fs.Counts("/a")
}

// With scaledDown, a pack has about 256 background blocks, as a real one has of 256 KiB.
var scaledDown = nodeseam.Limits{PackBytes: 256 * 128, LargeBlockBytes: 32}

func background(i int) gendag.File {
	return gendag.File{Seed: uint64(1000 + i), Leaves: 99, LeafBytes: 32}
}

// The layout of packs, and the cost of compaction, in a store of SCALE_BLOCKS blocks.
func TestScaleLayout(t *testing.T) {
	slow.Test(t)
	r := &countedRepo{T: t, fs: countfs.New(vfs.NewMem(), "/a")}
	r.must(errors.Join(atomicfile.MakeDir(r.fs, "/a"), diskset.Configure(r.fs, "/", "this repository", []string{"/a"})))
	defer func() { r.must(r.store.Close()) }()
	compacted := r.addAndCompactSmallFiles()
	r.open(scaledDown)
	files, others := gendag.Blocks(100_000)/100, r.store.packs().Bytes()
	for i := range files {
		r.put(t.Context(), slices.Collect(background(i).All()))
	}
	r.compactATenth(files, others)
	r.readSmallFiles("after compaction", compacted)
	r.readSmallFiles("as added", r.addSmallFiles(4))
	r.addConcurrently()
}

// compactATenth deletes a file from about every tenth pack of the background. others is the size of all other packs.
func (r *countedRepo) compactATenth(files int, others uint64) {
	const every = 26
	r.open(scaledDown)
	for i := 0; i < files; i += every {
		r.remove(background(i).All())
	}
	size, scans := r.store.packs().Bytes(), r.store.IndexScans()
	r.must(r.hybrid.CollectGarbage(WithFullCompaction(r.Context())))
	work, freed, scans := r.fs.Counts("/a"), size-r.store.packs().Bytes(), r.store.IndexScans()-scans
	r.Logf("compaction: %d index scans, %d of %d bytes freed, %+v", scans, freed, size, work)
	index, err := r.hybrid.db.DB.EstimateDiskUsage([]byte("packed/"), []byte("packed0"))
	r.must(err)
	r.Logf("index: %d bytes a block", int(index)/(files-files/every)/100)
	if scans != 1 || freed < (size-others)/every*3/4 || uint64(work.BytesRead) > 4*freed {
		r.Error("compaction must scan the index once, and read only the packs with garbage")
	}
	for i := 1; i < files; i += every {
		if work := r.read(background(i)); work.Seeks > 3 {
			r.Fatalf("a file is scattered after compaction: %+v", work)
		}
	}
}

// addSmallFiles writes the blocks of 4,000 files of 16 KiB.
func (r *countedRepo) addSmallFiles(seed uint64) gendag.File {
	small := gendag.File{Seed: seed, Leaves: 4000, LeafBytes: 16 << 10}
	r.fs.Reset()
	r.add(64, small)
	r.must(r.hybrid.db.DB.Flush())
	written := float64(r.fs.Counts().BytesWritten) / float64(small.Leaves*small.LeafBytes)
	if r.Logf("add of small files: %.3f bytes written per byte", written); written > 1.2 {
		r.Error("small blocks must be written once")
	}
	return small
}

// addAndCompactSmallFiles adds them between garbage that makes GC rewrite their packs. It must precede the
// background, whose packs a GC with these limits would all merge.
func (r *countedRepo) addAndCompactSmallFiles() gendag.File {
	before, after := gendag.File{Seed: 2, Leaves: 80, LeafBytes: 256 << 10}, gendag.File{Seed: 3, Leaves: 80, LeafBytes: 256 << 10}
	r.open(nodeseam.Limits{})
	r.add(4, before)
	small := r.addSmallFiles(1)
	r.add(4, after)
	r.remove(before.All())
	r.remove(after.All())
	r.must(r.hybrid.CollectGarbage(r.Context()))
	return small
}

func (r *countedRepo) readSmallFiles(when string, small gendag.File) {
	r.open(nodeseam.Limits{})
	work := r.read(small)
	r.Logf("read of small files %s: %d seeks in packs, %d reads in the database", when, work.Seeks, r.fs.Counts(countfs.Rest).Reads)
	if work.Seeks > 4 || work.Reads < int64(small.Leaves) {
		r.Error("small blocks must be in packs, in order")
	}
}

// addConcurrently writes eight files in turns of 1 MiB, as eight adds do.
func (r *countedRepo) addConcurrently() {
	var files []gendag.File
	for i := range uint64(8) {
		files = append(files, gendag.File{Seed: 10 + i, Leaves: 32, LeafBytes: 256 << 10})
	}
	r.open(nodeseam.Limits{})
	r.add(4, files...)
	for _, f := range files {
		if work := r.read(f); work.Seeks != 1 {
			r.Errorf("one of eight concurrent files is not contiguous: %+v", work)
		}
	}
}
