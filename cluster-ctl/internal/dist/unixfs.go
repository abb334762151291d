package dist

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"google.golang.org/protobuf/encoding/protowire"
)

// The defaults of 'ipfs add', with which anyone can recompute the CID of a file.
const (
	chunkSize    = 256 << 10
	linksPerNode = 174
)

// UnixFS node types.
const (
	typeDirectory = 1
	typeFile      = 2
)

// putFunc receives a block.
type putFunc func(cid.Cid, []byte) error

func discard(cid.Cid, []byte) error { return nil }

// A node is a file or a directory. If it has neither open nor block, the cluster has it already.
type node struct {
	name    string
	cid     cid.Cid
	dagSize uint64 // bytes of all blocks
	size    uint64 // bytes of a file's content

	open   func() (io.ReadCloser, error) // of a file
	sha512 string                        // of a file, in hex

	block    []byte // of a directory
	children []node // of a directory
}

// newDirectory returns a directory of one block. Its CID has version 1, which a subdomain gateway needs.
func newDirectory(name string, children []node) node {
	children = slices.SortedFunc(slices.Values(children), func(a, b node) int { return strings.Compare(a.name, b.name) })
	dir, block := encodeNode(appendNumber(nil, 1, typeDirectory), children)
	dir.name, dir.cid, dir.block, dir.children = name, cid.NewCidV1(cid.DagProtobuf, dir.cid.Hash()), block, children
	return dir
}

// chunk passes the blocks of a file to put, as 'ipfs add' makes them, and returns its root.
func chunk(content io.Reader, put putFunc) (node, error) {
	var level []node
	var data bytes.Buffer
	for {
		data.Reset()
		n, err := io.CopyN(&data, content, chunkSize)
		if err != nil && !errors.Is(err, io.EOF) {
			return node{}, err
		}
		if n == 0 && len(level) > 0 {
			break
		}
		leaf, err := putFileNode(data.Bytes(), nil, put)
		if err != nil {
			return node{}, err
		}
		level = append(level, leaf)
	}
	for len(level) > 1 {
		var parents []node
		for children := range slices.Chunk(level, linksPerNode) {
			parent, err := putFileNode(nil, children, put)
			if err != nil {
				return node{}, err
			}
			parents = append(parents, parent)
		}
		level = parents
	}
	return level[0], nil
}

// putFileNode encodes a block of a file, which has either data or children.
func putFileNode(data []byte, children []node, put putFunc) (node, error) {
	size := uint64(len(data))
	for _, child := range children {
		size += child.size
	}
	unixfs := appendNumber(nil, 1, typeFile)
	if len(data) > 0 {
		unixfs = appendBytes(unixfs, 2, data)
	}
	unixfs = appendNumber(unixfs, 3, size)
	for _, child := range children {
		unixfs = appendNumber(unixfs, 4, child.size)
	}
	n, block := encodeNode(unixfs, children)
	n.size = size
	return n, put(n.cid, block)
}

// encodeNode returns a dag-pb block, and a node with its CID (version 0) and the size of its DAG.
func encodeNode(unixfs []byte, children []node) (n node, block []byte) {
	for _, child := range children {
		link := appendBytes(appendBytes(nil, 1, child.cid.Bytes()), 2, []byte(child.name))
		block = appendBytes(block, 2, appendNumber(link, 3, child.dagSize))
		n.dagSize += child.dagSize
	}
	block = appendBytes(block, 1, unixfs)
	digest := sha256.Sum256(block)
	n.cid = cid.NewCidV0(append([]byte{multihash.SHA2_256, sha256.Size}, digest[:]...))
	n.dagSize += uint64(len(block))
	return n, block
}

func appendNumber(to []byte, field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(to, field, protowire.VarintType), value)
}

func appendBytes(to []byte, field protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(to, field, protowire.BytesType), value)
}
