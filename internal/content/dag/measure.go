package dag

import (
	"context"

	"github.com/ipfs/go-cid"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Shape is the estimated cost of a block, in bytes.
type Shape struct {
	Memory int64 // of the block and of the node that Kubo decodes from it
	Stored int64 // in the most compact codec
}

const (
	scanFactor         = 12  // memory of a scan, for the keys of a large map, as a multiple of the block's size
	otherFactor        = 32  // the same for a node of a codec that is not measured
	joseFactor         = 3   // the dag-jose decoder builds a node up to three times
	protobufLinkMemory = 400 // boxo keeps each link in two forms
	// smallScan is the memory up to which a scan is too short to account for.
	smallScan = 256 << 10
)

// Measure estimates the cost of a block without building its node. For an invalid block that is the cost of
// finding the error. It fails only if the request in ctx cannot get the memory for measuring.
func Measure(ctx context.Context, codec uint64, data []byte) (Shape, error) {
	if memory := scanFactor * int64(len(data)); memory > smallScan && (scannable(codec) || codec == cid.DagJOSE) {
		request := share.Of(ctx)
		if err := request.Hold(ctx, memory); err != nil {
			return Shape{}, err
		}
		defer request.Free(memory)
	}
	return measure(codec, data), nil
}

func measure(codec uint64, data []byte) Shape {
	size := int64(len(data))
	switch {
	case codec == cid.Raw:
		return Shape{size, size}
	case codec == cid.DagProtobuf:
		if links := countProtobufLinks(data); links > 0 {
			return Shape{2*size + links*protobufLinkMemory, size}
		}
		return Shape{size, size}
	case codec == cid.DagJOSE:
		return Shape{joseFactor * measure(cid.DagCBOR, data).Memory, size}
	case scannable(codec):
		s, _ := scan(codec, data) // whoever decodes the block reports the error
		return Shape{size + s.shape.Memory, s.shape.Stored}
	}
	return Shape{otherFactor * size, size}
}

// DecodeMemory estimates the memory that Decode needs for a block, in bytes.
func DecodeMemory(c cid.Cid, data []byte) int64 {
	if scannable(c.Type()) {
		return scanFactor * int64(len(data))
	}
	return measure(c.Type(), data).Memory - int64(len(data))
}

func countProtobufLinks(data []byte) (links int64) {
	const linksField = 2
	for {
		field, _, size := protowire.ConsumeField(data)
		if size < 0 {
			return links
		}
		if data = data[size:]; field == linksField {
			links++
		}
	}
}
