package announce

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fxamacker/cbor/v2"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

type testStore struct {
	blockstore.Blockstore
	t testing.TB
}

func newStore(t testing.TB) testStore {
	return testStore{blockstore.NewBlockstore(ds.NewMapDatastore()), t}
}

func (s testStore) put(codec uint64, data []byte) cid.Cid {
	block := blocks.NewBlock(data)
	if err := s.Put(s.t.Context(), block); err != nil {
		s.t.Fatal(err)
	}
	return cid.NewCidV1(codec, block.Cid().Hash())
}

func (s testStore) node(text string, links map[string]cid.Cid) cid.Cid {
	node := merkledag.NodeWithData(unixfs.FilePBData([]byte(text), uint64(len(text))))
	for name, c := range links {
		if err := node.AddRawLink(name, &ipld.Link{Cid: c}); err != nil {
			s.t.Fatal(err)
		}
	}
	return s.put(cid.DagProtobuf, node.RawData())
}

func (s testStore) expect(root cid.Cid, want ...cid.Cid) {
	s.t.Helper()
	got := Inner(s.t.Context(), s, root)
	if !slices.EqualFunc(got, want, func(hash multihash.Multihash, c cid.Cid) bool { return slices.Equal(hash, c.Hash()) }) {
		s.t.Errorf("got %d CIDs, want %d: %v", len(got), len(want), got[:min(len(got), 5)])
	}
}

func indexWith(address string, heads ...string) []byte {
	data, _ := cbor.Marshal(map[string]any{"format": orbitDBFormat, "log": map[string]any{"address": address, "heads": heads}})
	return data
}

func TestInnerOfDatabase(t *testing.T) {
	s := newStore(t)
	manifest, head, absent := s.node("manifest", nil), s.node("head", nil), newStore(t).node("absent", nil)
	s.expect(s.put(cid.DagCBOR, indexWith("/orbitdb/"+manifest.String(), "invalid", "bafkqaaa", absent.String(), head.String())), manifest, head)
	s.expect(s.put(cid.DagCBOR, indexWith("", slices.Repeat([]string{head.String()}, 4096)...)), slices.Repeat([]cid.Cid{head}, maxInner)...)
}

func TestInnerOfSite(t *testing.T) {
	s := newStore(t)
	var releases []string
	for _, date := range []string{"2030-01-02", "2030-01-01", "removed"} {
		dir := s.node("", map[string]cid.Cid{"a.zip": s.node(date, nil), "a.zip.cid": s.node("cid", nil), "README.md": s.node("text", nil)})
		releases = append(releases, fmt.Sprintf(`{"date":%q,"cid":%q,"removed":%t}`, date, dir, date == "removed"))
	}
	catalog := s.node("", map[string]cid.Cid{"1": s.node(`{"releases":[`, nil), "2": s.node(strings.Join(releases, ",")+"]}", nil)})
	s.expect(s.node("", map[string]cid.Cid{distCatalog: catalog}), s.node("2030-01-02", nil), s.node("2030-01-01", nil))

	for range 64 { // 2^64 leaves
		catalog = s.node("", map[string]cid.Cid{"1": catalog, "2": catalog})
	}
	s.expect(s.node("", map[string]cid.Cid{distCatalog: catalog}))
}

func TestInnerOfAllPinsIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins, perPin = 110, assuredInner + 1000
		var limiter InnerLimiter
		store, atOnce := ds.NewMapDatastore(), 0
		for pin := range pins {
			inner := make([]multihash.Multihash, perPin)
			for i := range inner {
				inner[i] = blocks.NewBlock(fmt.Append(nil, pin, i)).Cid().Hash()
			}
			if err := PutInner(t.Context(), store, cid.NewCidV1(cid.DagCBOR, inner[0]), inner); err != nil {
				t.Fatal(err)
			}
			atOnce += len(limiter.Take(inner))
		}
		cycle := maps.Collect(StoredInner(store)(t.Context()))
		err := cycle[cid.Undef]
		if want := pins*assuredInner + sharedInner; err != nil || len(cycle) != want || atOnce != want {
			t.Errorf("%d at once and %d in a cycle, want %d; %v", atOnce, len(cycle), want, err)
		}
	})
}

func FuzzInner(f *testing.F) {
	f.Add(indexWith("/orbitdb/bafkqaaa", "head"))
	f.Add([]byte(`{"releases":[{"cid":"bafkqaaa"},{}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := newStore(t)
		s.expect(s.put(cid.DagCBOR, data))
		s.expect(s.put(cid.DagProtobuf, data))
		s.expect(s.node("", map[string]cid.Cid{distCatalog: s.node(string(data), nil)}))
	})
}
