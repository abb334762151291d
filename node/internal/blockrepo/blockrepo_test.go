package blockrepo

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	pebbleds "github.com/ipfs/go-ds-pebble"
	"github.com/multiformats/go-multihash"
)

func rawBlock(t testing.TB, data []byte) blocks.Block {
	t.Helper()
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(data)
	if err != nil {
		t.Fatal(err)
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func random(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.Read(data) // never fails
	return data
}

// While the file system cannot open or read files, reads fail. Blocks are recorded as corrupt only
// for I/O errors.
func TestReadErrors(t *testing.T) {
	for _, test := range []struct {
		err    error
		op     errorfs.OpKind
		damage bool
	}{
		{syscall.EMFILE, errorfs.OpOpen, false},
		{syscall.EIO, errorfs.OpFileReadAt, true},
		{io.ErrUnexpectedEOF, errorfs.OpFileReadAt, true},
		{syscall.ENOMEM, errorfs.OpFileReadAt, false},
	} {
		t.Run(test.err.Error(), func(t *testing.T) {
			ctx := t.Context()
			fault := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == test.op && (strings.HasSuffix(op.Path, ".blob") || strings.HasSuffix(op.Path, ".sst")) {
					return test.err
				}
				return nil
			})}
			options := pebbleOptions(new(atomic.Bool))
			options.Logger = quiet{}
			options.FS = blobFS{errorfs.Wrap(vfs.Default, fault)}
			dir := t.TempDir()
			open := func() *Store {
				db, err := pebble.Open(dir, options)
				if err != nil {
					t.Fatal(err)
				}
				inner, err := pebbleds.NewDatastore(dir, pebbleds.WithPebbleDB(db))
				if err != nil {
					t.Fatal(err)
				}
				store := newPebbleStore(inner, new(atomic.Bool))
				found, err := OpenCorruptBlocks(ctx, store, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
				if err != nil {
					t.Fatal(err)
				}
				return &Store{Datastore: store, space: &Space{}, corrupt: found, sharedLog: true}
			}
			store := open()
			blk := rawBlock(t, random(100<<10))
			record := ds.NewKey("/holdfast/pins/x")
			for key, value := range map[ds.Key][]byte{Key(blk.Cid()): blk.RawData(), record: []byte("r")} {
				if err := store.Put(ctx, key, value); err != nil {
					t.Fatal(err)
				}
			}
			if err := store.Close(); err != nil { // no file is open, nothing is cached
				t.Fatal(err)
			}
			store = open()
			fault.On()
			// Cached values may still be read, but never with wrong bytes.
			want := map[ds.Key][]byte{record: []byte("r"), Key(blk.Cid()): blk.RawData()}
			failed := 0
			wrong := func(what string, key ds.Key, err error, right bool) {
				t.Helper()
				if err != nil {
					failed++
				} else if !right {
					t.Errorf("%s of %s read what is not there", what, key)
				}
			}
			for key, value := range want {
				got, err := store.Get(ctx, key)
				wrong("Get", key, err, bytes.Equal(got, value))
				size, err := store.Datastore.GetSize(ctx, key)
				wrong("GetSize", key, err, size == len(value))
				has, err := store.Datastore.Has(ctx, key)
				wrong("Has", key, err, has)
				found, err := store.Query(ctx, query.Query{Prefix: key.Parent().String()})
				var all []query.Entry
				if err == nil {
					all, err = found.Rest()
				}
				wrong("Query", key, err, len(all) == 1 && bytes.Equal(all[0].Value, value))
			}
			if failed < 2 { // Get and Query of the block, which no cache has
				t.Errorf("%d reads failed", failed)
			}
			fault.Off()
			if _, err := store.Get(ctx, record); err != nil {
				t.Errorf("afterwards: %v", err)
			}
			damaged := store.corrupt.List()
			got, err := store.Get(ctx, Key(blk.Cid()))
			if test.damage != (len(damaged) == 1) || err != nil {
				t.Errorf("afterwards the block reads %v, and damaged are %v", err, damaged)
			}
			if err == nil && !bytes.Equal(got, blk.RawData()) {
				t.Errorf("afterwards the block has %d bytes", len(got))
			}
			if err := store.Put(ctx, Key(blk.Cid()), blk.RawData()); err != nil {
				t.Error(err)
			}
			if got, err := store.Get(ctx, Key(blk.Cid())); err != nil || !bytes.Equal(got, blk.RawData()) {
				t.Errorf("written anew, the block has %d bytes, %v", len(got), err)
			}
			if err := store.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// quiet discards Pebble's log.
type quiet struct{}

func (quiet) Infof(string, ...any)           {}
func (quiet) Errorf(string, ...any)          {}
func (quiet) Fatalf(format string, a ...any) { panic(fmt.Sprintf(format, a...)) }
