package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multibase"
	"github.com/ugorji/go/codec"
)

// IndexedPin is an entry of the indexes of Kubo's pinner.
type IndexedPin struct {
	Cid       cid.Cid
	Recursive bool
	key       string
}

// Pins yields Kubo's recursive pins and then its direct ones, in constant memory. Unlike a PinList, it can
// run beside GC. An error ends the sequence.
func (s *Store) Pins(ctx context.Context) iter.Seq2[IndexedPin, error] {
	return func(yield func(IndexedPin, error) bool) {
		for _, index := range pinIndexes {
			var c, previous cid.Cid
			for entry, err := range Scan(ctx, s.Datastore, query.Query{Prefix: index, KeysOnly: true}) {
				if err = errors.Join(err, ctx.Err()); err == nil {
					c, err = pinCid(entry.Key)
				}
				if err != nil {
					yield(IndexedPin{}, err)
					return
				}
				if c != previous && !yield(IndexedPin{c, index == recursiveIndex, entry.Key}, nil) {
					return
				}
				previous = c
			}
		}
		if ctx.Err() != nil { // cancellation can end a query without an error
			yield(IndexedPin{}, ctx.Err())
		}
	}
}

// PinNames reads the names of Kubo's pins. It is not safe for concurrent use.
type PinNames struct {
	Store  *Store
	handle codec.CborHandle
}

// Of returns the name of a pin, or ds.ErrNotFound if the pin has been removed.
func (n *PinNames) Of(ctx context.Context, pin IndexedPin) (string, error) {
	_, id, err := multibase.Decode(path.Base(pin.key))
	if err != nil {
		return "", fmt.Errorf("decode pin index entry %s: %w", pin.key, err)
	}
	value, err := n.Store.Get(ctx, ds.NewKey("/pins/pin/"+string(id)))
	if err != nil {
		return "", err
	}
	var record kuboPin
	if err := codec.NewDecoderBytes(value, &n.handle).Decode(&record); err != nil {
		return "", fmt.Errorf("decode the pin of %s: %w", pin.Cid, err)
	}
	return record.Name, nil
}
