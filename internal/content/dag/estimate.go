package dag

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

const (
	// maxSampled is how many leaves an Estimate remembers, in about 10 MB. Of more it counts a sample.
	maxSampled = 1 << 18
	// maxLeafBytes is the most that a leaf counts, whatever its link says. Bitswap sends no larger block.
	maxLeafBytes = 2 << 20
)

// Estimate adds up the distinct leaves of a DAG by the sizes that dag-pb links declare, so that they need not be
// fetched. Unlike DeclaredSize, it counts a repeated block once. It leaves out the blocks that its walk visits.
type Estimate struct {
	storedSize func(cid.Cid) (size int, stored bool)
	sample     map[uint64]leafSize // by a hash of the leaf that is below 1<<(64-shift)
	shift      int
	limit      int // maxSampled, except in tests

	total, missing uint64 // of the sample
}

type leafSize struct {
	bytes   uint32
	missing bool
}

// EstimateLeaves makes the walk skip the links that are known to be leaves, and returns their Estimate.
func (w *Walk) EstimateLeaves(storedSize func(cid.Cid) (size int, stored bool)) *Estimate {
	e := &Estimate{storedSize: storedSize, sample: map[uint64]leafSize{}, limit: maxSampled}
	w.choose = e.choose
	return e
}

// Bytes returns the size of the leaves seen so far, and of those among them that are not stored.
func (e *Estimate) Bytes() (total, missing uint64) { return e.total << e.shift, e.missing << e.shift }

func (e *Estimate) choose(parent blocks.Block, links []cid.Cid) []cid.Cid {
	if parent.Cid().Type() != cid.DagProtobuf {
		return links
	}
	inner := links[:0]
	for _, b := range protobufBranches(parent.RawData()) {
		if b.leaf || b.cid.Type() == cid.Raw {
			e.count(b)
		} else {
			inner = append(inner, b.cid)
		}
	}
	return inner
}

func (e *Estimate) count(leaf branch) {
	sum := sha256.Sum256(leaf.cid.Hash())
	key := binary.BigEndian.Uint64(sum[:])
	if _, seen := e.sample[key]; seen || !e.isSampled(key) {
		return
	}
	size, stored := e.storedSize(leaf.cid)
	if !stored {
		size = int(min(leaf.total, maxLeafBytes))
	}
	e.sample[key] = leafSize{uint32(size), !stored}
	e.add(e.sample[key])
	if len(e.sample) <= e.limit {
		return
	}
	e.shift, e.total, e.missing = e.shift+1, 0, 0
	maps.DeleteFunc(e.sample, func(key uint64, _ leafSize) bool { return !e.isSampled(key) })
	for _, size := range e.sample {
		e.add(size)
	}
}

func (e *Estimate) isSampled(key uint64) bool { return key>>(64-e.shift) == 0 }

func (e *Estimate) add(size leafSize) {
	if e.total += uint64(size.bytes); size.missing {
		e.missing += uint64(size.bytes)
	}
}
