package blockrepo

import (
	"errors"
	"maps"
	"path"
	"strings"
	"testing"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multibase"
)

// pinInBatch writes one pin without Kubo's pinner.
func pinInBatch(t *testing.T, s *Store, c cid.Cid, mode pinner.Mode) error {
	batch, err := s.Batch(t.Context())
	if err != nil {
		return err
	}
	return errors.Join(NewPinWriter(batch, "a name").Add(t.Context(), c, mode), batch.Commit(t.Context()))
}

// pinEntries returns all entries of a store's only pin, with its ID replaced by "ID".
func pinEntries(t *testing.T, s *Store) map[string]string {
	t.Helper()
	results, err := s.Query(t.Context(), query.Query{Prefix: "/pins"})
	if err != nil {
		t.Fatal(err)
	}
	entries, err := results.Rest()
	if err != nil {
		t.Fatal(err)
	}
	id := "none"
	for _, e := range entries {
		if path.Dir(e.Key) == "/pins/pin" {
			id = path.Base(e.Key)
		}
	}
	anonymous := strings.NewReplacer(id, "ID", multibase.MustNewEncoder(multibase.Base64url).Encode([]byte(id)), "ID")
	all := map[string]string{}
	for _, e := range entries {
		if e.Key != dirtyKey.String() {
			all[anonymous.Replace(e.Key)] = string(e.Value)
		}
	}
	return all
}

// PinWriter writes exactly the bytes that Kubo's pinner does, and the pinner can remove them. This
// fails if a Kubo upgrade changes the format.
func TestNewPinsAreThoseOfKubo(t *testing.T) {
	block := rawBlock(t, []byte("a block")).Cid()
	for _, c := range []cid.Cid{block, cid.NewCidV0(block.Hash())} {
		for _, mode := range []pinner.Mode{pinner.Recursive, pinner.Direct} {
			pins, s, _ := pinsOn(t)
			if err := pins.PinWithMode(t.Context(), c, mode, "a name"); err != nil {
				t.Fatal(err)
			}
			want := pinEntries(t, s)
			if err := errors.Join(pins.Unpin(t.Context(), c, true), s.LoadPinFilter(t.Context()), pinInBatch(t, s, c, mode)); err != nil {
				t.Fatal(err)
			}
			if got := pinEntries(t, s); len(want) == 0 || !maps.Equal(got, want) {
				t.Errorf("%s in mode %d is kept as\n%q, and by Kubo as\n%q", c, mode, got, want)
			}
			if err := pins.Unpin(t.Context(), c, true); err != nil || len(pinEntries(t, s)) > 0 {
				t.Errorf("unpinned: %v; left is %q", err, pinEntries(t, s))
			}
		}
	}
}

// All pins of a batch are stored and added to the filter.
func TestNewPinsAreKnown(t *testing.T) {
	pins, s, disk := pinsOn(t)
	ctx := t.Context()
	batch, err := s.Batch(ctx)
	if err = errors.Join(err, s.LoadPinFilter(ctx)); err != nil {
		t.Fatal(err)
	}
	fresh, cids := NewPinWriter(batch, "a name"), []cid.Cid{}
	for i := range byte(20) {
		cids = append(cids, rawBlock(t, []byte{i}).Cid())
		err = errors.Join(err, fresh.Add(ctx, cids[i], pinner.Recursive))
	}
	if err = errors.Join(err, batch.Commit(ctx), pins.Unpin(ctx, cids[0], true)); err != nil {
		t.Fatal(err)
	}
	found, err := pins.CheckIfPinnedWithType(ctx, pinner.Recursive, true, cids...)
	if err != nil || len(found) != len(cids) {
		t.Fatal(found, err)
	}
	for _, f := range found {
		if (f.Pinned() && f.Name == "a name") == (f.Key == cids[0]) {
			t.Errorf("%+v", f)
		}
	}
	before := disk.folders.Load()
	if _, err := pins.CheckIfPinnedWithType(ctx, pinner.Recursive, false, rawBlock(t, []byte("another")).Cid()); err != nil || disk.folders.Load() > before {
		t.Errorf("what is not pinned is looked for on the disk: %v", err)
	}
}
