package consensus

import (
	"errors"
	"reflect"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

func TestEntryCache(t *testing.T) {
	store := &holedLogs{LogStore: raft.NewInmemStore()}
	cache := &entryCache{LogStore: store}
	put := func(first, last, term uint64, bytes int) {
		for index := first; index <= last; index++ {
			if err := cache.StoreLog(&raft.Log{Index: index, Term: term, Data: make([]byte, bytes)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	// check verifies that exactly the entries from oldest to last are served from memory.
	check := func(oldest, last uint64) {
		t.Helper()
		for index := uint64(1); index <= last+1; index++ {
			var got, want raft.Log
			store.hole.Store(index)
			err := cache.GetLog(index, &got)
			_ = store.LogStore.GetLog(index, &want) // stays zero after the last entry
			if cached := oldest <= index && index <= last; cached && !reflect.DeepEqual(got, want) || errors.Is(err, syscall.EIO) == cached {
				t.Fatalf("entry %d has term %d and error %v", index, got.Term, err)
			}
		}
	}
	put(1, 600, 1, 10)
	check(601-entriesCached, 600)
	put(601, 610, 1, bytesCached/4)
	check(607, 610)
	if err := cache.DeleteRange(609, 610); err != nil {
		t.Fatal(err)
	}
	check(611, 610)
	put(609, 609, 2, 10)
	check(609, 609)
}
