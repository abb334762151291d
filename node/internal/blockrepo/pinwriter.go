package blockrepo

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multibase"
	"github.com/ugorji/go/codec"
)

// PinWriter writes pins in the format of Kubo's pinner, but into a batch. The pinner needs two
// lookups, two goroutines and three writes per pin (see docs/internals/decisions/block-storage.md). The
// batch is atomic, so the pinner's dirty flag is not needed.
type PinWriter struct {
	batch    ds.Batch
	name     string
	idPrefix string // common to all pin IDs of this writer
	count    uint32
	encoder  *codec.Encoder
}

// kuboPin is the pinner's CBOR record of a pin.
type kuboPin struct {
	Cid  []byte      `codec:"cid"`
	Mode pinner.Mode `codec:"mode"`
	Name string      `codec:"name"`
}

// NewPinWriter returns a writer of pins with the given name, which must not be empty.
func NewPinWriter(to ds.Batch, name string) *PinWriter {
	const random = 24 // random digits among the 32 hex digits of a pin ID; the rest is a counter
	return &PinWriter{batch: to, name: name, idPrefix: ds.RandomKey().Name()[:random],
		encoder: codec.NewEncoderBytes(new([]byte), &codec.CborHandle{})}
}

// Add writes a recursive or direct pin. c must not have a pin yet, in the store or in the batch.
func (n *PinWriter) Add(ctx context.Context, c cid.Cid, mode pinner.Mode) error {
	const framing = 32 // bytes of CBOR besides the CID and the name
	value := make([]byte, 0, framing+c.ByteLen()+len(n.name))
	n.encoder.ResetBytes(&value)
	if err := n.encoder.Encode(&kuboPin{Cid: c.Bytes(), Mode: mode, Name: n.name}); err != nil {
		return fmt.Errorf("encode pin: %w", err)
	}
	n.count++
	id, index := fmt.Sprintf("%s%08x", n.idPrefix, n.count), recursiveIndex
	if mode == pinner.Direct {
		index = directIndex
	}
	return errors.Join(
		n.batch.Put(ctx, ds.RawKey("/pins/pin/"+id), value),
		n.batch.Put(ctx, indexEntry(index, c.KeyString(), id), nil),
		n.batch.Put(ctx, indexEntry("/pins/index/nameIndex", n.name, id), nil))
}

// indexEntry returns the key that maps from to a pin ID in one of the pinner's indexes.
func indexEntry(index, from, id string) ds.Key {
	key := append(make([]byte, 0, 256), index...)
	for _, part := range [...]string{from, id} {
		key = base64.RawURLEncoding.AppendEncode(append(key, '/', multibase.Base64url), []byte(part))
	}
	return ds.RawKey(string(key))
}
