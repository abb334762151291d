package adder

import (
	"crypto/sha256"
	"encoding/binary"
	"math"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// blockKey identifies a CID by half the SHA-256 of its codec and multihash, so that a CAR with
// millions of blocks can be checked in little memory.
type blockKey [16]byte

func keyOf(c cid.Cid) blockKey {
	sum := sha256.Sum256(cid.NewCidV1(c.Type(), c.Hash()).Bytes())
	return blockKey(sum[:16])
}

// graph numbers the blocks of an add and records their links. A large one is on disk, and appears empty
// if that fails: check err before relying on a traversal.
type graph struct {
	spill
	perBlock int // bytes of memory
	count    uint32

	// These are nil on disk.
	index map[blockKey]uint32
	nodes []packedNode
	links []uint32 // of all nodes
}

// graphNode is a block that was received or linked to.
type graphNode struct {
	blockState
	links []uint32
}

type blockState struct {
	size   uint32
	walk   uint32 // number of the last walk that reached the block
	source blockSource
}

type blockSource uint8

const (
	notReceived blockSource = iota
	fromClient
	fromElsewhere // from the cluster, or from its own CID
)

type packedNode struct {
	blockState
	from, to uint32 // its range of graph.links
}

func newGraph(memory *reservation, perBlock int) *graph {
	return &graph{spill: spill{memory: memory}, perBlock: perBlock, index: map[blockKey]uint32{}}
}

func (g *graph) err() error { return g.table.Err() }

// On disk, nodes are keyed by number, which keeps the blocks of a file together.
func nodeKey(at uint32) []byte     { return binary.BigEndian.AppendUint32([]byte{'n'}, at) }
func indexKey(key blockKey) []byte { return append([]byte{'i'}, key[:]...) }

// find returns the number of a block.
func (g *graph) find(key blockKey) (at uint32, known bool) {
	if g.table == nil {
		at, known = g.index[key]
		return at, known
	}
	value, known := g.table.Find(indexKey(key))
	if !known {
		return 0, false
	}
	return binary.BigEndian.Uint32(value), true
}

// number is like find, but adds a block that is not known.
func (g *graph) number(c cid.Cid) (at uint32, known bool, err error) {
	key := keyOf(c)
	if at, known = g.find(key); known {
		return at, true, nil
	}
	if g.count == math.MaxUint32 {
		return 0, false, api.Errorf(api.CodeTooLarge, "upload has more than %d blocks; add its parts separately", g.count)
	}
	if err := g.grow(g.perBlock, g.move); err != nil {
		return 0, false, err
	}
	if at, g.count = g.count, g.count+1; g.table == nil {
		g.index[key], g.nodes = at, append(g.nodes, packedNode{})
	} else {
		g.writeNumber(key, at)
	}
	return at, false, nil
}

func (g *graph) writeNumber(key blockKey, at uint32) {
	g.table.Insert(indexKey(key), binary.BigEndian.AppendUint32(nil, at))
}

func (g *graph) move() {
	for key, at := range g.index {
		g.writeNumber(key, at)
	}
	for at, node := range g.nodes {
		g.update(uint32(at), graphNode{node.blockState, g.links[node.from:node.to]})
	}
	g.index, g.nodes, g.links = nil, nil, nil
}

// nodeHeaderBytes is the length of a node on disk, without its links.
const nodeHeaderBytes = 9

func (g *graph) node(at uint32) (node graphNode) {
	if g.table == nil {
		packed := &g.nodes[at]
		return graphNode{packed.blockState, g.links[packed.from:packed.to]}
	}
	if value, found := g.table.Get(nodeKey(at)); found {
		node.blockState = blockState{binary.BigEndian.Uint32(value), binary.BigEndian.Uint32(value[4:]), blockSource(value[8])}
		for rest := value[nodeHeaderBytes:]; len(rest) > 0; rest = rest[4:] {
			node.links = append(node.links, binary.BigEndian.Uint32(rest))
		}
	}
	return node
}

// define stores a node with its links. Call it once for a block.
func (g *graph) define(at uint32, node graphNode) error {
	if err := g.grow(len(node.links)*bytesPerLink, g.move); err != nil {
		return err
	}
	if g.table == nil {
		g.nodes[at].from, g.nodes[at].to = uint32(len(g.links)), uint32(len(g.links)+len(node.links))
		g.links = append(g.links, node.links...)
	}
	g.update(at, node)
	return nil
}

// update stores a node whose links have not changed.
func (g *graph) update(at uint32, node graphNode) {
	if g.table == nil {
		g.nodes[at].blockState = node.blockState
		return
	}
	value := binary.BigEndian.AppendUint32(make([]byte, 0, nodeHeaderBytes+4*len(node.links)), node.size)
	value = append(binary.BigEndian.AppendUint32(value, node.walk), byte(node.source))
	for _, child := range node.links {
		value = binary.BigEndian.AppendUint32(value, child)
	}
	g.table.Put(nodeKey(at), value)
}

// reach marks a block for the walk with the given number, and reports whether it was not marked yet.
func (g *graph) reach(at, walk uint32) (node graphNode, first bool) {
	if node = g.node(at); node.walk == walk {
		return node, false
	}
	node.walk = walk
	g.update(at, node)
	return node, true
}

// frontier pays for the most blocks that a traversal of a graph has had pending.
type frontier struct {
	memory *reservation
	paid   int
}

func (f *frontier) fit(blocks int) error {
	more := max(0, blocks*bytesPerPending-f.paid)
	err := f.memory.acquire(more)
	if err == nil {
		f.paid += more
	}
	return err
}

func (f *frontier) release() { f.memory.release(f.paid) }
