package state

import (
	"bytes"
	"context"
	"errors"
	"iter"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/internal/listing"
)

// ShardCount returns the number of shards, which Size and Stats include. It does not access the disk.
func (r *reader) ShardCount() uint64 { return r.databases.current().cached().meta.ShardPins }

// Shards lists the shards of a layout, ordered by binary CID.
func (r *reader) Shards(id string) iter.Seq2[api.Pin, error] {
	return r.pinsUnder(layout.AppendLayoutKey(nil, layout.PrefixShard, []byte(id)))
}

// ShardedPins lists the stored pins that have Sharding, ordered by layout ID.
func (r *reader) ShardedPins() iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		seen := map[string]bool{}
		for pin, err := range r.pinsUnder([]byte{layout.PrefixSharded}) {
			if s := pin.Sharding; s != nil && s.Next != nil { // the index has it under both layouts
				underNext := seen[s.Layout] == (s.Layout < s.Next.Layout)
				if seen[s.Layout] = true; underNext {
					continue
				}
			}
			if !yield(pin, err) {
				return
			}
		}
	}
}

// PinOfLayout returns the stored pin whose current or next layout has an ID, and whether there is one.
func (r *reader) PinOfLayout(id string) (api.Pin, bool, error) {
	for pin, err := range r.pinsUnder(layout.AppendLayoutKey(nil, layout.PrefixSharded, []byte(id))) {
		return pin, err == nil, err
	}
	return api.Pin{}, false, nil
}

func (r *reader) pinsUnder(prefix []byte) iter.Seq2[api.Pin, error] {
	return list(context.Background(), r, api.PinFilter{}, func(s *listing.Selection, fn func(api.Pin) (bool, error)) error {
		return s.Under(prefix, fn)
	})
}

// ShardLayouts lists the IDs of the layouts that have shards, in order. It reads one key of each.
func (r *reader) ShardLayouts() iter.Seq2[string, error] {
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(string) error) error {
		it, err := layout.NewPrefixIter(snapshot, []byte{layout.PrefixShard})
		if err != nil {
			return err
		}
		stop := r.databases.stopCheck(context.Background())
		for ok := it.First(); ok && err == nil; {
			key, _, _ := bytes.Cut(it.Key(), []byte{0})
			if err = stop(); err == nil {
				err = yield(string(key[1:]))
			}
			ok = it.SeekGE(append(bytes.Clone(key), 1))
		}
		return errors.Join(err, it.Close())
	})
}
