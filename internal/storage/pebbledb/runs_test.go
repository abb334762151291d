package pebbledb

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Writing through Runs equals writing in order, also with repeated keys and more prefixes than runs.
func TestRuns(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, writes := range []int{1, directKeys, directKeys + 1, 5_000} {
		db, err := pebble.Open("", &pebble.Options{FS: vfs.NewMem()})
		if err != nil {
			t.Fatal(err)
		}
		batch, want := db.NewBatch(), map[string]string{}
		runs := NewRuns(db, batch)
		for i := range writes {
			key, value := fmt.Sprintf("%04d/%d", random.IntN(2*maxRuns), random.IntN(20)), fmt.Sprint(i)
			if random.IntN(3) == 0 {
				delete(want, key)
				err = runs.For([]byte(key)).Delete([]byte(key), nil)
			} else {
				want[key] = value
				err = runs.For([]byte(key)).Set([]byte(key), []byte(value), nil)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := runs.Join(); err != nil {
			t.Fatal(err)
		}
		if err := batch.Commit(nil); err != nil {
			t.Fatal(err)
		}
		it, err := db.NewIter(nil)
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		for ok := it.First(); ok; ok = it.Next() {
			found++
			if got := string(it.Value()); got != want[string(it.Key())] {
				t.Errorf("%d writes: %s is %s, want %q", writes, it.Key(), got, want[string(it.Key())])
			}
		}
		if err := errors.Join(it.Close(), db.Close()); err != nil || found != len(want) {
			t.Errorf("%d writes: %d keys, want %d; %v", writes, found, len(want), err)
		}
	}
}
