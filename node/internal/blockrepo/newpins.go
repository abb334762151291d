package blockrepo

import (
	"context"
	"errors"
	"fmt"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multibase"
	"github.com/ugorji/go/codec"
)

// NewPins writes pins as Kubo's pinner does, but into a batch: the pinner takes two searches,
// two goroutines and three writes for each (docs/internals/decisions/writes.md). A batch is written whole or not
// at all, so the pinner's flag for indexes that may be wrong is not needed.
type NewPins struct {
	to      ds.Batch
	name    string
	series  string // begins the IDs of all
	count   uint32
	encoder *codec.Encoder
}

// kuboPin is what the pinner keeps of a pin, in CBOR.
type kuboPin struct {
	Cid  []byte      `codec:"cid"`
	Mode pinner.Mode `codec:"mode"`
	Name string      `codec:"name"`
}

// PinsInto returns a way to write pins of one name, which is not empty.
func PinsInto(to ds.Batch, name string) *NewPins {
	const random = 24 // of the 32 digits that the pinner's IDs have
	return &NewPins{to: to, name: name, series: ds.RandomKey().Name()[:random], encoder: codec.NewEncoderBytes(new([]byte), &codec.CborHandle{})}
}

// Add writes a recursive or direct pin of a CID that has none, neither in the batch.
func (n *NewPins) Add(ctx context.Context, c cid.Cid, mode pinner.Mode) error {
	var value []byte
	n.encoder.ResetBytes(&value)
	if err := n.encoder.Encode(&kuboPin{Cid: c.Bytes(), Mode: mode, Name: n.name}); err != nil {
		return fmt.Errorf("encode pin: %w", err)
	}
	n.count++
	id, index := fmt.Sprintf("%s%08x", n.series, n.count), recursiveIndex
	if mode == pinner.Direct {
		index = directIndex
	}
	return errors.Join(
		n.to.Put(ctx, ds.RawKey("/pins/pin/"+id), value),
		n.to.Put(ctx, entryOf(index, c.KeyString(), id), nil),
		n.to.Put(ctx, entryOf("/pins/index/nameIndex", n.name, id), nil))
}

// entryOf is the key by which an index of the pinner leads from something to a pin.
func entryOf(index, from, id string) ds.Key {
	encode := multibase.MustNewEncoder(multibase.Base64url).Encode
	return ds.RawKey(index + "/" + encode([]byte(from)) + "/" + encode([]byte(id)))
}
