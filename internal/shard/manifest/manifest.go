package manifest

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	formatName    = "holdfast-shard"
	formatVersion = 1
	linkTag       = 42

	// MaxBlocks is the number of blocks that a shard can have. With the longest allowed hash, its manifest is
	// still a block that bitswap transfers.
	MaxBlocks = 12288
	// maxBlockBytes limits a manifest, and each block that it lists.
	maxBlockBytes = 2 << 20
)

// Manifest lists the blocks of one shard.
type Manifest struct {
	Layout string // the set of shards that it belongs to
	ID     string // random, so that nobody can pin the manifest before it is a shard
	Blocks []Entry
}

// Entry is one block of a shard.
type Entry struct {
	Hash multihash.Multihash
	Size uint32
}

// The fields of the wire types are in the order that DAG-CBOR requires.
type (
	wireManifest struct {
		ID      string      `cbor:"id"`
		Blocks  []wireEntry `cbor:"blocks"`
		Format  string      `cbor:"format"`
		Layout  string      `cbor:"layout"`
		Version uint64      `cbor:"version"`
	}
	wireEntry struct {
		_    struct{} `cbor:",toarray"`
		Link cbor.Tag
		Size uint32
	}
)

// Encode returns the block whose CID identifies the shard.
func (m Manifest) Encode() (blocks.Block, error) {
	data, err := m.marshal()
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "cannot encode the manifest of a shard: %w", err)
	}
	c, err := cid.V1Builder{Codec: cid.DagCBOR, MhType: multihash.SHA2_256}.Sum(data)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

func (m Manifest) marshal() ([]byte, error) {
	if len(m.Blocks) > MaxBlocks {
		return nil, fmt.Errorf("it has more than %d blocks", MaxBlocks)
	}
	wire := wireManifest{ID: m.ID, Blocks: make([]wireEntry, len(m.Blocks)), Format: formatName, Layout: m.Layout, Version: formatVersion}
	for i, entry := range m.Blocks {
		if entry.Size > maxBlockBytes {
			return nil, fmt.Errorf("block %d has more than %d bytes", i, maxBlockBytes)
		}
		link := append([]byte{0}, cid.NewCidV1(cid.Raw, entry.Hash).KeyString()...)
		wire.Blocks[i] = wireEntry{Link: cbor.Tag{Number: linkTag, Content: link}, Size: entry.Size}
	}
	return cbor.Marshal(wire)
}

// Decode accepts only the bytes that Encode writes. Errors have code invalid.
func Decode(data []byte) (Manifest, error) {
	m, err := unmarshal(data)
	if err != nil {
		return Manifest{}, api.Errorf(api.CodeInvalid, "the block is not the manifest of a shard: %w", err)
	}
	return m, nil
}

func unmarshal(data []byte) (m Manifest, err error) {
	if len(data) > maxBlockBytes {
		return m, fmt.Errorf("it has more than %d bytes", maxBlockBytes)
	}
	mode, err := cbor.DecOptions{MaxNestedLevels: 4, MaxArrayElements: MaxBlocks, MaxMapPairs: 16}.DecMode()
	if err != nil {
		return m, err
	}
	var wire wireManifest
	if err := mode.Unmarshal(data, &wire); err != nil {
		return m, err
	}
	if wire.Format != formatName || wire.Version != formatVersion {
		return m, fmt.Errorf("it has format %.32q, version %d, and this release reads %q, version %d", wire.Format, wire.Version, formatName, formatVersion)
	}
	m = Manifest{Layout: wire.Layout, ID: wire.ID, Blocks: make([]Entry, len(wire.Blocks))}
	for i, entry := range wire.Blocks {
		link, _ := entry.Link.Content.([]byte)
		c, err := cid.Cast(bytes.TrimPrefix(link, []byte{0}))
		if err != nil {
			return m, fmt.Errorf("block %d: %w", i, err)
		}
		m.Blocks[i] = Entry{Hash: c.Hash(), Size: entry.Size}
	}
	again, err := m.marshal()
	if err == nil && !bytes.Equal(again, data) {
		err = errors.New("its encoding is not canonical")
	}
	return m, err
}
