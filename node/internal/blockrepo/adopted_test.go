package blockrepo

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
)

// An earlier release has given the repository packs, and has allowed small blocks in them.
func TestBlocksOfKuboStayBesideExistingPacks(t *testing.T) {
	mem := vfs.NewMem()
	r := &countedRepo{T: t, fs: countfs.New(mem, dbPath+packsSuffix)}
	r.open(nodeseam.Limits{})
	defer func() { r.must(r.store.Close()) }()
	ofKubo := []gendag.File{{Leaves: 8, LeafBytes: 2 << 10}, {Leaves: 8, LeafBytes: 2 * largeBlockSize}}
	for _, file := range ofKubo {
		for b := range file.All() {
			r.must(r.hybrid.db.DB.Set(Key(b.Cid()).Bytes(), b.RawData(), nil))
		}
	}
	r.store.PackSmallBlocksIf(func() bool { return true })
	packed := gendag.File{Leaves: 40, LeafBytes: 3 << 10}
	r.add(64, packed)

	r.open(nodeseam.Limits{})
	r.store.PackSmallBlocksIf(func() bool { return true })
	r.store.KeepReadableByKubo()
	for _, file := range ofKubo {
		r.add(64, file)
		for b := range file.All() {
			r.must(errors.Join(r.store.Put(t.Context(), Key(b.Cid()), b.RawData()), r.store.Migrate(t.Context(), Key(b.Cid()))))
		}
	}
	r.store.EndRound(t.Context())
	r.must(r.hybrid.moveKeys(t.Context(), r.hybrid.toMove.take(0)))
	for _, file := range ofKubo {
		for b := range file.All() {
			if found, err := r.hybrid.db.Has(t.Context(), Key(b.Cid())); !found {
				t.Fatalf("a block of %d bytes has left the database: %v", len(b.RawData()), err)
			}
		}
	}
	if r.read(packed); r.store.packs().Bytes() == 0 {
		t.Error("the repository has no packs")
	}
}
