package pack

import (
	"encoding/binary"
	"fmt"
	"syscall"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// kind says whether a block would be a leaf under the dag-pb codec. Keys do not have the codec.
type kind uint8

const (
	kindUnknown kind = iota // the entry is from an earlier release, or from a rebuild of the index
	kindLeaf
	kindOther
)

func kindOf(data []byte) kind {
	if dag.IsDataOnly(data, len(data)) {
		return kindLeaf
	}
	return kindOther
}

// location is the position of a block's data in a pack, and the value of its index entry.
type location struct {
	file   uint64 // number of the pack; see Store.path
	offset int64
	size   int
	kind   kind
}

func (p location) end() int64 { return p.offset + int64(p.size) }

// samePlace compares two locations without their kinds.
func (p location) samePlace(other location) bool {
	p.kind = other.kind
	return p == other
}

// encode stores the kind as the number of bytes of padding in the size's varint. Earlier releases accept
// padding but no further field, so a peer can still be rolled back.
func (p location) encode() []byte {
	value := binary.BigEndian.AppendUint64(make([]byte, 0, 24), p.file)
	value = binary.AppendUvarint(value, uint64(p.offset))
	value = binary.AppendUvarint(value, uint64(p.size))
	for range p.kind {
		value[len(value)-1] |= 0x80
		value = append(value, 0)
	}
	return value
}

func decodeLocation(value []byte) (location, error) {
	const fixed = 8
	if len(value) > fixed {
		offset, n := binary.Uvarint(value[fixed:])
		size, m := binary.Uvarint(value[fixed+max(n, 0):])
		if n > 0 && m > 0 && fixed+n+m == len(value) {
			return location{binary.BigEndian.Uint64(value), int64(offset), int(size), kind(m - protowire.SizeVarint(size))}, nil
		}
	}
	return location{}, fmt.Errorf("corrupt pack index: invalid %d-byte location: %w", len(value), syscall.EIO)
}
