package trail

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// fields yields the encoded values of a protobuf field, up to the first malformed one.
func fields(message []byte, number protowire.Number, kind protowire.Type) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := message; len(rest) > 0; {
			n, k, tag := protowire.ConsumeTag(rest)
			if tag < 0 || k == protowire.StartGroupType {
				return
			}
			size := protowire.ConsumeFieldValue(n, k, rest[tag:])
			if size < 0 || n == number && k == kind && !yield(rest[tag:tag+size]) {
				return
			}
			rest = rest[tag+size:]
		}
	}
}

func bytesOf(message []byte, number protowire.Number) []byte {
	for encoded := range fields(message, number, protowire.BytesType) {
		value, _ := protowire.ConsumeBytes(encoded)
		return value
	}
	return nil
}

func varintOf(message []byte, number protowire.Number) uint64 {
	for encoded := range fields(message, number, protowire.VarintType) {
		value, _ := protowire.ConsumeVarint(encoded)
		return value
	}
	return 0
}
