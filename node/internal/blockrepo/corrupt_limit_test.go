package blockrepo

import (
	"fmt"
	"log/slog"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	ds "github.com/ipfs/go-datastore"
)

func TestCorruptBlocksBeyondTheLimitCountAsMissing(t *testing.T) {
	ctx, inner := t.Context(), ds.NewMapDatastore()
	corrupt, err := OpenCorruptBlocks(ctx, inner, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	corrupt.limit = 2
	store := &Store{Datastore: inner, corrupt: corrupt}
	for i := range 4 {
		block, intact := blocks.NewBlock(fmt.Append(nil, "block ", i)), i == 3
		key, stored := Key(block.Cid()), []byte("rot")
		if intact {
			stored = block.RawData()
		}
		if err := inner.Put(ctx, key, stored); err != nil {
			t.Fatal(err)
		}
		if _, err := store.Get(ctx, key); (err == nil) != intact {
			t.Fatalf("read of block %d: %v", i, err)
		}
		if has, err := store.Has(ctx, key); has != intact || err != nil {
			t.Errorf("block %d is present: %v, %v", i, has, err)
		}
		if _, err := store.GetSize(ctx, key); IsMissing(err) == intact {
			t.Errorf("size of block %d: %v", i, err)
		}
	}
}
