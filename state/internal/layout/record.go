package layout

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// RecordKey returns the key of a record.
func RecordKey(kind, namespace, name string) []byte {
	return append(appendScope(Scope(PrefixRecord, kind), namespace), name...)
}

// SplitRecordKey is the inverse of RecordKey. The name is empty if the key is malformed.
func SplitRecordKey(key []byte) (kind, namespace, name string) {
	kind, rest, _ := strings.Cut(string(key[1:]), "\x00")
	namespace, name, _ = strings.Cut(rest, "\x00")
	return kind, namespace, name
}

// RecordCountKey returns the key of the number of a namespace's records of one kind.
func RecordCountKey(namespace, kind string) []byte {
	return append(Scope(PrefixRecordCount, namespace), kind...)
}

// RecordKindKey returns the key of the latest revision of a kind.
func RecordKindKey(kind string) []byte { return append([]byte{PrefixRecordKind}, kind...) }

// DecodeRecord decodes a stored record, which then aliases value. nil yields revision 0.
func DecodeRecord(value []byte) (*statepb.Record, error) {
	record := &statepb.Record{}
	if err := record.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode a record: %w", err)
	}
	return record, nil
}

// EncodeCounter returns the stored form of a count or revision of records. 0 is not stored, and yields nil.
func EncodeCounter(n uint64) []byte {
	if n == 0 {
		return nil
	}
	return binary.AppendUvarint(nil, n)
}

// DecodeCounter is the inverse of EncodeCounter.
func DecodeCounter(value []byte) uint64 {
	n, _ := binary.Uvarint(value)
	return n
}
