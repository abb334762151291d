package stripe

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
	formatName    = "holdfast-stripe"
	formatVersion = 1
	linkTag       = 42
	maxHeadBytes  = 4096
)

// Head is the root block of an erasure-coded shard. The heads of a stripe differ only in Position, so any one
// gives the others.
type Head struct {
	Erasure   api.Erasure
	Position  int
	Manifests []cid.Cid // of each shard of the stripe
}

// wireHead has its fields in the order that DAG-CBOR requires.
type wireHead struct {
	Data      uint8      `cbor:"data"`
	Keeps     []cbor.Tag `cbor:"keeps"`
	Format    string     `cbor:"format"`
	Parity    uint8      `cbor:"parity"`
	Version   uint64     `cbor:"version"`
	Position  uint8      `cbor:"position"`
	Manifests [][]byte   `cbor:"manifests"`
}

// At returns the head of another shard of the stripe.
func (h Head) At(position int) Head {
	h.Position = position
	return h
}

// Keeps returns the positions whose manifests the shard stores, beginning with its own. Every manifest thus
// survives as many failures as the stripe.
func (h Head) Keeps() []int {
	positions := make([]int, h.Erasure.Copies())
	for i := range positions {
		positions[i] = (h.Position + i) % len(h.Manifests)
	}
	return positions
}

// Encode returns the block whose CID identifies the shard.
func (h Head) Encode() (blocks.Block, error) {
	data, err := h.marshal()
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "cannot encode the head of a shard: %w", err)
	}
	return newBlock(cid.DagCBOR, data)
}

func newBlock(codec uint64, data []byte) (blocks.Block, error) {
	c, err := cid.V1Builder{Codec: codec, MhType: multihash.SHA2_256}.Sum(data)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

func (h Head) marshal() ([]byte, error) {
	if width := h.Erasure.Width(); len(h.Manifests) != width || h.Position < 0 || h.Position >= width {
		return nil, fmt.Errorf("code %.32q does not fit position %d of %d", h.Erasure, h.Position, len(h.Manifests))
	}
	wire := wireHead{Format: formatName, Version: formatVersion,
		Data: uint8(h.Erasure.Data()), Parity: uint8(h.Erasure.Parity()), Position: uint8(h.Position)}
	for _, c := range h.Manifests {
		wire.Manifests = append(wire.Manifests, c.Hash())
	}
	codec := uint64(cid.DagCBOR)
	for _, position := range h.Keeps() {
		link := append([]byte{0}, cid.NewCidV1(codec, h.Manifests[position].Hash()).KeyString()...)
		wire.Keeps = append(wire.Keeps, cbor.Tag{Number: linkTag, Content: link})
		codec = cid.Raw // keeps a manifest without its blocks
	}
	return cbor.Marshal(wire)
}

// DecodeHead accepts only the bytes that Encode writes. Errors have code invalid.
func DecodeHead(data []byte) (Head, error) {
	h, err := unmarshal(data)
	if err != nil {
		return Head{}, api.Errorf(api.CodeInvalid, "the block is not the head of a shard: %w", err)
	}
	return h, nil
}

func unmarshal(data []byte) (h Head, _ error) {
	if len(data) > maxHeadBytes {
		return h, fmt.Errorf("it has more than %d bytes", maxHeadBytes)
	}
	var wire wireHead
	if err := cbor.Unmarshal(data, &wire); err != nil {
		return h, err
	}
	if wire.Format != formatName || wire.Version != formatVersion {
		return h, fmt.Errorf("it has format %.32q, version %d, and this release reads %q, version %d", wire.Format, wire.Version, formatName, formatVersion)
	}
	h = Head{Erasure: api.Erasure(fmt.Sprintf("%d+%d", wire.Data, wire.Parity)), Position: int(wire.Position)}
	for i, encoded := range wire.Manifests {
		hash, err := multihash.Cast(encoded)
		if err != nil {
			return h, fmt.Errorf("manifest %d: %w", i, err)
		}
		h.Manifests = append(h.Manifests, cid.NewCidV1(cid.DagCBOR, hash))
	}
	again, err := h.marshal()
	if err == nil && !bytes.Equal(again, data) {
		err = errors.New("its encoding is not canonical")
	}
	return h, err
}
