package mark

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
	"github.com/ipfs/go-cid"
)

// key is an entry of a table. A short key has no lo. Keys are saved, so a change to them needs a new checkpointFormat.
type key struct{ hi, lo uint64 }

// Sizes of keys in a file.
const shortKey, longKey = 8, 16

func (k key) compare(other key) int {
	if k.hi != other.hi {
		return cmp.Compare(k.hi, other.hi)
	}
	return cmp.Compare(k.lo, other.lo)
}

func (k key) appendTo(to []byte, width int) []byte {
	if to = binary.BigEndian.AppendUint64(to, k.hi); width == longKey {
		to = binary.BigEndian.AppendUint64(to, k.lo)
	}
	return to
}

func decodeKey(from []byte, width int) key {
	k := key{hi: binary.BigEndian.Uint64(from)}
	if width == longKey {
		k.lo = binary.BigEndian.Uint64(from[shortKey:])
	}
	return k
}

// unorderedBits is how many bits of a blockKey are a plain hash.
const unorderedBits = 24

// blockKey returns the short key that marks a block under any codec. A collision only keeps garbage.
//
// The keys of one hash function sort like the datastore's, so the sweep reads each file sequentially: they
// begin with the ranks of the multihash's base32 digits 4 to 11, among which 2 to 7 precede A to Z.
func blockKey(c cid.Cid) key {
	const digitBits, skipped, numerals = 5, 3, 6
	hash := c.Hash()
	var head [8]byte
	copy(head[:], hash)
	digits, ranks := binary.BigEndian.Uint64(head[:])<<(skipped*digitBits), uint64(0)
	for range (64 - unorderedBits) / digitBits {
		ranks = ranks<<digitBits | (digits>>(64-digitBits)+numerals)%(1<<digitBits)
		digits <<= digitBits
	}
	return key{hi: ranks<<unorderedBits | xxhash.Sum64(hash)>>(64-unorderedBits)}
}

// rootKey returns the short key that records a root. It sorts beside the root's blockKey.
func rootKey(r Root) key {
	return key{hi: blockKey(r.Cid).hi ^ (visitKey(r).hi>>(64-unorderedBits) | 1)}
}

// visitKey returns the long key of a visit to a CID, of either version, to a depth. A collision would lose
// blocks, hence the cryptographic hash.
func visitKey(r Root) key {
	var buffer [80]byte
	text := append(buffer[:0], r.Levels)
	if r.Cid.Version() == 0 {
		text = append(text, 1, cid.DagProtobuf)
	}
	sum := sha256.Sum256(append(text, r.Cid.KeyString()...))
	return decodeKey(sum[:], longKey)
}

// missKey returns the long key of a visit that did not find its block.
func missKey(r Root) key {
	k := visitKey(r)
	if k.lo++; r.Wanted {
		k.lo++
	}
	return k
}
