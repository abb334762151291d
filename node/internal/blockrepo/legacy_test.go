package blockrepo

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
)

// A repository with the legacy database keeps its ID and blocks. New blocks go to packs, and reads
// work until the last legacy block is deleted.
func TestLegacyRepository(t *testing.T) {
	ctx := t.Context()
	fs := vfs.NewMem()
	value := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, largeBlockSize) }
	for path, keys := range map[string]map[ds.Key][]byte{
		dbPath:                {legacyIDKey: []byte("A"), ds.NewKey("/other"): []byte("o")},
		dbPath + legacySuffix: {RepoIDKey: []byte("A")},
	} {
		db, err := openStore(fs, path, 0)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			if key, _ := blockOf(strconv.Itoa(i), 1); path != dbPath {
				keys[key] = value(i)
			}
		}
		for key, value := range keys {
			if err := db.DB.Set(key.Bytes(), value, pebble.Sync); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
	}
	s := openTestHybrid(t, fs)
	defer func() { s.Close() }()
	check := func(when string, blocks ...int) {
		t.Helper()
		if id, err := s.Get(ctx, RepoIDKey); err != nil || string(id) != "A" {
			t.Errorf("%s the name is %q, %v", when, id, err)
		}
		for i := range 5 {
			key, _ := blockOf(strconv.Itoa(i), 1)
			got, err := s.Get(ctx, key)
			if slices.Contains(blocks, i) != bytes.Equal(got, value(i)) || err != nil && !errors.Is(err, ds.ErrNotFound) {
				t.Errorf("%s block %d has %d bytes, %v", when, i, len(got), err)
			}
		}
		found, err := s.Query(ctx, query.Query{Prefix: "/blocks", KeysOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		if all, err := found.Rest(); err != nil || len(all) != len(blocks) {
			t.Errorf("%s a query finds %d blocks, %v", when, len(all), err)
		}
	}
	check("at first", 0, 1, 2)
	for _, i := range []int{2, 3, 4} {
		key, _ := blockOf(strconv.Itoa(i), 1)
		if err := s.Put(ctx, key, value(i)); err != nil {
			t.Fatal(err)
		}
	}
	for _, i := range []int{0, 4} {
		key, _ := blockOf(strconv.Itoa(i), 1)
		if err := s.Delete(ctx, key); err != nil {
			t.Fatal(err)
		}
	}
	check("with new blocks", 1, 2, 3)
	if err := errors.Join(s.CollectGarbage(ctx), s.Close()); err != nil {
		t.Fatal(err)
	}
	s = openTestHybrid(t, fs)
	check("after a restart", 1, 2, 3)
	if err := errors.Join(s.Close(), fs.RemoveAll(dbPath+legacySuffix)); err != nil {
		t.Fatal(err)
	}
	s = openTestHybrid(t, fs)
	if id, err := s.Get(ctx, RepoIDKey); !errors.Is(err, ds.ErrNotFound) {
		t.Errorf("without the old database the name is %q, %v", id, err)
	}
}

// A corrupt block in a pack can be rewritten even if a database has a copy.
func TestRepairPackWithDatabaseCopy(t *testing.T) {
	ctx := t.Context()
	fs := vfs.NewMem()
	s := openTestHybrid(t, fs)
	key, value := blockOf("x", largeBlockSize)
	if err := errors.Join(s.Put(ctx, key, value), s.db.DB.Set(key.Bytes(), value, pebble.Sync), s.Close()); err != nil {
		t.Fatal(err)
	}
	names, err := fs.List(dbPath + packsSuffix)
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	file, err := fs.OpenReadWrite(fs.PathJoin(dbPath+packsSuffix, names[0]), vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = file.WriteAt([]byte("damage"), int64(largeBlockSize/2))
	}
	if err = errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	s = openTestHybrid(t, fs)
	if err := s.Put(ctx, key, value); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Get(ctx, key); err != nil || !bytes.Equal(got, value) {
		t.Errorf("written anew it has %d bytes, the right ones: %v, %v", len(got), bytes.Equal(got, value), err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
