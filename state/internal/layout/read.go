package layout

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Get returns a copy of a key's value and whether the key exists.
func Get(r pebble.Reader, key []byte) ([]byte, bool, error) {
	value, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read a pinset record with key prefix %q: %w", key[:1], err)
	}
	value = append(make([]byte, 0, len(value)), value...)
	return value, true, closer.Close()
}

// NewPrefixIter returns an iterator over the keys with the prefix.
func NewPrefixIter(r pebble.Reader, prefix []byte) (*pebble.Iterator, error) {
	return r.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: PrefixEnd(prefix)})
}

// Scan calls fn for every key with the prefix, in order. The slices are valid only during the call.
func Scan(r pebble.Reader, prefix []byte, fn func(key, value []byte) error) error {
	return ScanRange(r, prefix, PrefixEnd(prefix), fn)
}

// ScanRange is like Scan for the keys from from up to, but excluding, to.
func ScanRange(r pebble.Reader, from, to []byte, fn func(key, value []byte) error) error {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return fmt.Errorf("read a pinset record with key prefix %q: %w", from[:1], err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err == nil {
			err = fn(it.Key(), value)
		}
		if err != nil {
			return errors.Join(err, it.Close())
		}
	}
	return errors.Join(it.Error(), it.Close())
}

// ScanFixed is like Scan for keys with exactly size bytes after the prefix. It passes fn the key
// without the prefix.
func ScanFixed(r pebble.Reader, prefix byte, size int, fn func(key, value []byte) error) error {
	return Scan(r, []byte{prefix}, func(key, value []byte) error {
		if len(key) != 1+size {
			return fmt.Errorf("key %x has %d bytes, want %d", key, len(key), 1+size)
		}
		return fn(key[1:], value)
	})
}

// FirstVersion is the command version of clusters and members that record none.
const FirstVersion uint32 = 1

// EnabledVersion returns the highest command version that the cluster has enabled.
func EnabledVersion(meta *statepb.Meta) uint32 { return max(FirstVersion, meta.CommandVersion) }

// LoadMeta reads the Meta record, which holds the applied log index and the pinset's counters.
func LoadMeta(r pebble.Reader) (*statepb.Meta, error) {
	m := &statepb.Meta{}
	value, _, err := Get(r, KeyMeta)
	if err != nil {
		return nil, err
	}
	if err := proto.Unmarshal(value, m); err != nil {
		return nil, fmt.Errorf("decode the pinset's counters: %w", err)
	}
	for len(m.Types) < len(TypeNames) {
		m.Types = append(m.Types, 0)
	}
	return m, nil
}
