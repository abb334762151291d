package dagbuild

import (
	"fmt"
	"iter"
	"math/big"
	"math/bits"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/spaolacci/murmur3"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxShardBytes is the size of the largest block that a peer accepts.
const maxShardBytes = 2 << 20

// NameHash returns the hash that places an entry in a HAMT. Its leading bits select the slot of the root.
func NameHash(name string) uint64 { return murmur3.Sum64([]byte(name)) }

// HAMT builds a sharded directory from entries with distinct names, in the order of NameHash. It keeps only the
// shards above the current entry, whereas boxo's builder keeps all.
func (b Builder) HAMT(entries iter.Seq2[Entry, error], stat Stat) (Link, error) {
	fanout := b.params.Unixfs.HAMTFanout
	w := hamtWriter{Builder: b, slotBits: bits.TrailingZeros(uint(fanout)), slotDigits: len(fmt.Sprintf("%X", fanout-1)), path: []*shard{{}}}
	var last Entry
	var lastHash uint64
	for entry, err := range entries {
		if err != nil {
			return Link{}, err
		}
		hash := NameHash(entry.Name)
		if last.Cid.Defined() {
			shared := bits.LeadingZeros64(hash^lastHash) / w.slotBits
			if (shared+1)*w.slotBits > 64 {
				return Link{}, api.Errorf(api.CodeInvalid, "sharded directory too deep: %q and %q have the same hash; rename one", last.Name, entry.Name)
			}
			if err := w.add(last, lastHash, shared); err != nil {
				return Link{}, err
			}
		}
		last, lastHash = entry, hash
	}
	if last.Cid.Defined() {
		if err := w.add(last, lastHash, 0); err != nil {
			return Link{}, err
		}
	}
	return w.putDeepest(stat)
}

type hamtWriter struct {
	Builder
	slotBits, slotDigits int      // of a slot's number, in a hash and in a link's name
	path                 []*shard // the unfinished shards, beginning with the root
}

type shard struct {
	node  merkledag.ProtoNode
	slots big.Int // a bit for each used one
	bytes int     // of the names and CIDs of its links
}

// add places an entry that shares that many shards below the root with the next one, and puts its other shards.
func (w *hamtWriter) add(entry Entry, hash uint64, shared int) error {
	for len(w.path) <= shared {
		w.path = append(w.path, &shard{})
	}
	for {
		depth := len(w.path) - 1
		in, slot := w.path[depth], int(hash<<(depth*w.slotBits)>>(64-w.slotBits))
		if in.bytes += len(entry.Name) + entry.Cid.ByteLen(); in.bytes > maxShardBytes {
			return api.Errorf(api.CodeTooLarge, "a block of a sharded directory exceeds the maximum block size of %d bytes; use shorter names", maxShardBytes)
		}
		in.slots.SetBit(&in.slots, slot, 1)
		if err := in.node.AddRawLink(fmt.Sprintf("%0*X%s", w.slotDigits, slot, entry.Name), entry.ipld()); err != nil || depth == shared {
			return err
		}
		link, err := w.putDeepest(Stat{})
		if err != nil {
			return err
		}
		entry = Entry{Link: link}
	}
}

// putDeepest finishes the last shard of the path.
func (w *hamtWriter) putDeepest(stat Stat) (Link, error) {
	s := w.path[len(w.path)-1]
	w.path = w.path[:len(w.path)-1]
	var slots []byte // an empty directory omits the field
	if s.slots.Sign() > 0 {
		slots = s.slots.Bytes()
	}
	data, err := unixfs.HAMTShardDataWithStat(slots, 1<<w.slotBits, hamt.HashMurmur3, stat.Mode, stat.Mtime)
	if err != nil {
		return Link{}, err
	}
	s.node.SetData(data)
	if err := s.node.SetCidBuilder(w.builder); err != nil {
		return Link{}, err
	}
	return w.putNode(&s.node)
}
