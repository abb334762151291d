package blockrepo

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/mount"
	"github.com/ipfs/go-ds-flatfs"
	pebbleds "github.com/ipfs/go-ds-pebble"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

func cpu() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func written() (bytes int64) {
	data, _ := os.ReadFile("/proc/self/io")
	for line := range strings.Lines(string(data)) {
		fmt.Sscanf(line, "write_bytes: %d", &bytes)
	}
	return bytes
}

// BenchmarkBlockStore writes a gibibyte of 256 KiB blocks, or 200,000 blocks of
// 200 bytes, in batches as adds and fetches do, reads it all at random, and
// deletes it. Run with -benchtime=1x.
func BenchmarkBlockStore(b *testing.B) {
	open := map[string]func(dir string) (ds.Batching, error){
		"flatfs": func(dir string) (ds.Batching, error) {
			store, err := flatfs.CreateOrOpen(filepath.Join(dir, "blocks"), flatfs.NextToLast(3), false)
			return mount.New([]mount.Mount{{Prefix: ds.NewKey("/blocks"), Datastore: store}}), err
		},
		"pebble-default": func(dir string) (ds.Batching, error) { return pebbleds.NewDatastore(dir) },
		"pebble": func(dir string) (ds.Batching, error) {
			return pebbleds.NewDatastore(dir, pebbleds.WithPebbleOpts(pebbleOptions(new(atomic.Bool))))
		},
		"pair": func(dir string) (ds.Batching, error) {
			return openHybrid(vfs.Default, filepath.Join(dir, "db"), 0, pack.FileBytes)
		},
		"listed": func(dir string) (ds.Batching, error) { // "pair" with one directory in ipfs.disks
			disk := filepath.Join(dir, "disk")
			if err := errors.Join(os.Mkdir(disk, 0o700), diskset.Configure(vfs.Default, dir, "bench", []string{disk})); err != nil {
				return nil, err
			}
			return openHybrid(vfs.Default, filepath.Join(dir, "db"), 0, pack.FileBytes)
		},
	}
	for _, load := range []struct {
		name        string
		size, count int
		batch       int
	}{{"big", 256 << 10, 4096, 32}, {"files", 4107, 100_000, 256}, {"small", 200, 200_000, 500}} {
		if bytes, err := strconv.Atoi(os.Getenv("BENCH_BYTES")); err == nil { // instead of a gibibyte
			load.count = max(load.count>>10*(bytes>>10)>>10, 1)
		}
		for _, kind := range []string{"flatfs", "pebble-default", "pebble", "pair", "listed"} {
			b.Run(load.name+"/"+kind, func(b *testing.B) {
				for b.Loop() {
					benchBlocks(b, open[kind], load.size, load.count, load.batch)
				}
			})
		}
	}
}

func benchBlocks(b *testing.B, open func(string) (ds.Batching, error), size, count, batch int) {
	ctx := context.Background()
	dir := b.TempDir()
	store, err := open(dir)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { store.Close() }()
	bs := blockstore.NewBlockstore(store, blockstore.WriteThrough(true))
	r := rand.New(rand.NewPCG(1, 2))
	src := make([]byte, size+8)
	for i := range src {
		src[i] = byte(r.Uint32())
	}
	var cids []cid.Cid
	step := func(name string, f func()) {
		t, c, w := time.Now(), cpu(), written()
		f()
		d, used := time.Since(t), cpu()-c
		total := float64(size) * float64(count) / (1 << 20)
		b.ReportMetric(total/d.Seconds(), name+"-MiB/s")
		b.ReportMetric(float64(count)/d.Seconds(), name+"/s")
		b.ReportMetric(used.Seconds(), name+"-cpu-s")
		if name == "write" {
			b.ReportMetric(float64(written()-w)/(1<<20), "disk-MiB")
		}
	}
	var hashing time.Duration
	step("write", func() {
		for i := 0; i < count; i += batch {
			var blks []blocks.Block
			for j := i; j < min(i+batch, count); j++ {
				data := append([]byte{}, src[:size]...)
				binary.LittleEndian.PutUint64(data, uint64(j))
				t := time.Now()
				blk := rawBlock(b, data)
				hashing += time.Since(t)
				cids, blks = append(cids, blk.Cid()), append(blks, blk)
			}
			if err := bs.PutMany(ctx, blks); err != nil {
				b.Fatal(err)
			}
		}
		if err := store.Sync(ctx, ds.NewKey("/blocks")); err != nil {
			b.Fatal(err)
		}
	})
	b.ReportMetric(hashing.Seconds(), "hash-s")
	r.Shuffle(len(cids), func(i, j int) { cids[i], cids[j] = cids[j], cids[i] })
	step("read", func() {
		for _, c := range cids {
			if _, err := bs.Get(ctx, c); err != nil {
				b.Fatal(err)
			}
		}
	})
	step("miss", func() {
		for i := range count {
			if has, err := bs.Has(ctx, rawBlock(b, fmt.Appendf(nil, "missing %d", i)).Cid()); err != nil || has {
				b.Fatal(has, err)
			}
		}
	})
	step("delete", func() {
		for _, c := range cids {
			if err := bs.DeleteBlock(ctx, c); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkVerify reads blocks in file order, alternately with and without verification, and
// reports the medians and their ratio.
func BenchmarkVerify(b *testing.B) {
	for _, load := range []struct {
		name        string
		size, count int
	}{{"leaves of 256 KiB", 256 << 10, 1024}, {"blocks of 200 B", 200, 100_000}} {
		b.Run(load.name, func(b *testing.B) {
			ctx := context.Background()
			dir := b.TempDir()
			inner, err := pebbleds.NewDatastore(dir, pebbleds.WithPebbleOpts(pebbleOptions(new(atomic.Bool))))
			if err != nil {
				b.Fatal(err)
			}
			plain := newPebbleStore(inner, new(atomic.Bool))
			defer plain.Close()
			found, err := OpenCorruptBlocks(ctx, plain, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
			if err != nil {
				b.Fatal(err)
			}
			verified := &Store{Datastore: plain, space: &Space{}, corrupt: found, sharedLog: true}
			cids := fill(b, blockstore.NewBlockstore(verified, blockstore.WriteThrough(true)), load.size, load.count)
			read := func(bs blockstore.Blockstore) float64 {
				begin := time.Now()
				for _, c := range cids {
					if _, err := bs.Get(ctx, c); err != nil {
						b.Fatal(err)
					}
				}
				return time.Since(begin).Seconds()
			}
			with, without := blockstore.NewBlockstore(verified), blockstore.NewBlockstore(plain)
			read(with) // warm the page cache
			var withs, withouts []float64
			for b.Loop() {
				withs, withouts = append(withs, read(with)), append(withouts, read(without))
			}
			slices.Sort(withs)
			slices.Sort(withouts)
			a, z := withs[len(withs)/2], withouts[len(withouts)/2]
			total := float64(load.size) * float64(load.count) / (1 << 20)
			b.ReportMetric(total/a, "verified-MiB/s")
			b.ReportMetric(total/z, "plain-MiB/s")
			b.ReportMetric(a/z, "ratio")
		})
	}
}

func fill(b *testing.B, bs blockstore.Blockstore, size, count int) []cid.Cid {
	b.Helper()
	var cids []cid.Cid
	for len(cids) < count {
		var batch []blocks.Block
		for range 32 {
			blk := rawBlock(b, random(size))
			cids, batch = append(cids, blk.Cid()), append(batch, blk)
		}
		if err := bs.PutMany(b.Context(), batch); err != nil {
			b.Fatal(err)
		}
	}
	return cids
}
