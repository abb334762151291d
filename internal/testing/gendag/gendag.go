package gendag

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"strconv"

	blocks "github.com/ipfs/go-block-format"
	"google.golang.org/protobuf/encoding/protowire"
)

// Fanout is the most links in a generated block, as in Kubo's files.
const Fanout = 174

// Blocks returns the number of blocks for a test of scale: SCALE_BLOCKS if that is set, or else usual.
func Blocks(usual int) int {
	text := os.Getenv("SCALE_BLOCKS")
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil || n <= 0 {
		panic(fmt.Sprintf("SCALE_BLOCKS is %q, not a positive number", text))
	}
	return n
}

// File is a balanced UnixFS file with dag-pb leaves and CIDv0, the default format of an add. Files with
// different seeds share no block.
type File struct {
	Seed      uint64
	Leaves    int // at least 1
	LeafBytes int // of incompressible content; at least 16
}

// Field numbers of dag-pb and UnixFS.
const (
	nodeData, nodeLink                       = 1, 2
	linkHash, linkName, linkSize             = 1, 2, 3
	fileType, fileData, fileSize, filePieces = 1, 2, 3, 4

	typeFile = 2
)

func appendNumber(to []byte, field protowire.Number, value int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(to, field, protowire.VarintType), uint64(value))
}

func appendBytes(to []byte, field protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(to, field, protowire.BytesType), value)
}

// Leaf returns the leaf with index i.
func (f File) Leaf(i int) blocks.Block {
	content := binary.BigEndian.AppendUint64(make([]byte, 0, f.LeafBytes+8), f.Seed)
	content = binary.BigEndian.AppendUint64(content, uint64(i))
	for random := rand.NewPCG(f.Seed, uint64(i)); len(content) < f.LeafBytes; {
		content = binary.BigEndian.AppendUint64(content, random.Uint64())
	}
	data := appendNumber(appendBytes(appendNumber(nil, fileType, typeFile), fileData, content[:f.LeafBytes]), fileSize, f.LeafBytes)
	return blocks.NewBlock(appendBytes(nil, nodeData, data))
}

// All yields the blocks in the order of an add: each after its children, and so the root last.
func (f File) All() iter.Seq[blocks.Block] {
	return func(yield func(blocks.Block) bool) {
		span := 1
		for span < f.Leaves {
			span *= Fanout
		}
		f.subtree(0, span, yield)
	}
}

// subtree yields the blocks that cover up to span leaves from first, and returns the last one and their total size.
func (f File) subtree(first, span int, yield func(blocks.Block) bool) (top blocks.Block, total int, more bool) {
	if span == 1 {
		top = f.Leaf(first)
		return top, len(top.RawData()), yield(top)
	}
	end, step := min(first+span, f.Leaves), span/Fanout
	var links []byte
	data := appendNumber(appendNumber(nil, fileType, typeFile), fileSize, (end-first)*f.LeafBytes)
	for at := first; at < end; at += step {
		child, size, more := f.subtree(at, step, yield)
		if !more {
			return nil, 0, false
		}
		links = appendBytes(links, nodeLink, appendNumber(appendBytes(appendBytes(nil, linkHash, child.Cid().Bytes()), linkName, nil), linkSize, size))
		data, total = appendNumber(data, filePieces, min(step, end-at)*f.LeafBytes), total+size
	}
	top = blocks.NewBlock(appendBytes(links, nodeData, data))
	return top, total + len(top.RawData()), yield(top)
}
