package manifest

import (
	"bytes"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

func sample(t testing.TB) Manifest {
	t.Helper()
	m := Manifest{Layout: "KX3Q7TZ2MV5HNB4WJD6YRPL2CA", ID: "B6M2YQ4ZRT7WDN3HVK5JXC2LPA"}
	for i, code := range []uint64{multihash.SHA2_256, multihash.SHA2_512, multihash.BLAKE3} {
		data := bytes.Repeat([]byte("shard"), i*i*20000)
		hash, err := multihash.Sum(data, code, -1)
		if err != nil {
			t.Fatal(err)
		}
		m.Blocks = append(m.Blocks, Entry{Hash: hash, Size: uint32(len(data))})
	}
	return m
}

func golden(t testing.TB) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/v1.cbor")
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Stored shards have this format, so the file must never change.
func TestGolden(t *testing.T) {
	want := sample(t)
	if got, err := Decode(golden(t)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v", got, err)
	}
	block, err := want.Encode()
	if err != nil || !bytes.Equal(block.RawData(), golden(t)) {
		t.Fatalf("encoded %v, %v", block, err)
	}
	links, err := dag.Links(block)
	if err != nil || !slices.EqualFunc(links, want.Blocks, func(c cid.Cid, e Entry) bool { return c == cid.NewCidV1(cid.Raw, e.Hash) }) {
		t.Errorf("a pin of the manifest keeps %v, %v", links, err)
	}
}

func TestLargestManifest(t *testing.T) {
	hash, err := multihash.Encode(make([]byte, verifcid.DefaultMaxDigestSize), multihash.BLAKE3)
	if err != nil {
		t.Fatal(err)
	}
	m := sample(t)
	m.Blocks = slices.Repeat([]Entry{{Hash: hash, Size: maxBlockBytes}}, MaxBlocks)
	block, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Decode(block.RawData()); err != nil {
		t.Error(err)
	}
	m.Blocks = append(m.Blocks, m.Blocks[0])
	if _, err := m.Encode(); err == nil {
		t.Error("encoded a manifest that cannot be decoded")
	}
}

func TestRefusedManifests(t *testing.T) {
	data := golden(t)
	for cause, changed := range map[string][]byte{
		"version 2":     bytes.Replace(data, []byte("version\x01"), []byte("version\x02"), 1),
		"not canonical": bytes.Replace(data, []byte("\x00\x01\x55"), []byte("\x00\x01\x70"), 1), // a link that a pin would follow
		"EOF":           data[:len(data)-1],
		"more than":     make([]byte, maxBlockBytes+1),
	} {
		if _, err := Decode(changed); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want an error with %q", err, cause)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(golden(f))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := Decode(data)
		if err != nil {
			return
		}
		block, err := m.Encode()
		if err != nil || !bytes.Equal(block.RawData(), data) {
			t.Fatalf("%+v encodes differently: %v", m, err)
		}
		if links, err := dag.Links(block); err != nil || len(links) != len(m.Blocks) {
			t.Errorf("%d blocks are listed, but a pin keeps %d: %v", len(m.Blocks), len(links), err)
		}
	})
}
