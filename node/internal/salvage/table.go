package salvage

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
)

// Entry is one write of a key. Of several, the one with the highest Seq is current.
type Entry struct {
	Key, Value []byte
	Seq        uint64
	Deleted    bool
	// BlobSize is the length of the value if that is in a blob file. Value is then nil.
	BlobSize int
	// Unverified means that the entry failed its checksum, so any field may be wrong.
	Unverified bool
}

func newEntry(key, value []byte, seq pebble.SeqNum, kind pebble.InternalKeyKind) Entry {
	set := kind == pebble.InternalKeyKindSet || kind == pebble.InternalKeyKindSetWithDelete
	return Entry{Key: key, Value: value, Seq: uint64(seq), Deleted: !set}
}

// ReaderOptions returns the options for reading a table of a database with Pebble's default key order.
func ReaderOptions() sstable.ReaderOptions {
	o := &pebble.Options{}
	o.EnsureDefaults()
	return o.MakeReaderOptions()
}

// CheckTable verifies every block of a table.
func CheckTable(file []byte) error {
	return withReader(file, (*sstable.Reader).ValidateBlockChecksums)
}

func withReader(file []byte, use func(*sstable.Reader) error) error {
	return guard(func() error {
		r, err := sstable.NewMemReader(file, ReaderOptions())
		if err != nil {
			return err
		}
		defer r.Close()
		return use(r)
	})
}

// Table returns the readable entries of a table, and whether those are all.
func Table(file []byte) (entries []Entry, complete bool) {
	var blocks []block.Handle
	columnar := true
	err := withReader(file, func(r *sstable.Reader) (err error) {
		if format, _ := r.TableFormat(); !format.BlockColumnar() {
			columnar = false
			entries, err = readRows(r)
			return err
		}
		layout, err := r.Layout()
		if err != nil {
			return err
		}
		for _, data := range layout.Data {
			blocks = append(blocks, data.Handle)
		}
		return nil
	})
	if !columnar {
		return entries, err == nil
	}
	if err != nil {
		// The data blocks come first, so none is lost if a block of another kind follows them.
		for _, at := range findBlocks(file) {
			more, err := decodeColumns(readBlock(file, at))
			if err != nil {
				return entries, len(entries) > 0
			}
			entries = append(entries, more...)
		}
		return entries, false
	}
	complete = true
	for _, at := range blocks {
		more, err := decodeColumns(readBlock(file, at))
		entries, complete = append(entries, more...), complete && err == nil
	}
	return entries, complete
}

// readRows reads a table in the row format of older Kubo versions, up to its first corrupt block.
func readRows(r *sstable.Reader) (entries []Entry, err error) {
	iter, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return nil, err
	}
	for kv := iter.First(); kv != nil; kv = iter.Next() {
		value, _, err := kv.Value(nil)
		if err != nil {
			return entries, errors.Join(err, iter.Close())
		}
		entries = append(entries, newEntry(bytes.Clone(kv.K.UserKey), bytes.Clone(value), kv.SeqNum(), kv.Kind()))
	}
	return entries, errors.Join(iter.Error(), iter.Close())
}

// The layout of a data block with Pebble's default key schema.
const (
	dataHeaderSize = 4
	dataColumns    = 7

	keyColumn, trailerColumn, valueColumn, externalColumn = 0, 2, 4, 5
)

func decodeColumns(content []byte) (entries []Entry, err error) {
	err = guard(func() error {
		if colblk.DecodeHeader(content[dataHeaderSize:]).Columns != dataColumns {
			return errors.New("not a data block")
		}
		d := colblk.DecodeBlock(content, dataHeaderSize)
		keys, trailers, values, external := d.PrefixBytes(keyColumn), d.Uints(trailerColumn), d.RawBytes(valueColumn), d.Bitmap(externalColumn)
		for row := range d.Rows() {
			trailer := pebble.InternalKeyTrailer(trailers.At(row))
			e := newEntry(keys.At(row), values.At(row), trailer.SeqNum(), trailer.Kind())
			if external.At(row) {
				if !block.ValuePrefix(e.Value[0]).IsBlobValueHandle() {
					continue // a superseded value; the current one precedes it
				}
				handle, _ := blob.DecodeInlineHandlePreface(e.Value[1:])
				e.Value, e.BlobSize = nil, int(handle.ValueLen)
			}
			entries = append(entries, e)
		}
		return nil
	})
	return entries, err
}
