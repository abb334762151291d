package layout

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

const (
	// NameBytes is the maximum length of a name in an index key. A longer name is truncated and
	// followed by its hash.
	NameBytes = 48
	// hashBytes is the length of a truncated SHA-256 in a key, enough to resist crafted collisions.
	hashBytes = 16
)

// A name in a key ends with nameEnd or, if truncated, with nameEscape, nameTruncated and a hash.
// The bytes 0 and 1 within a name are escaped as two bytes. The encoding preserves common prefixes.
const (
	nameEnd       = 0
	nameEscape    = 1
	nameTruncated = 3 // follows nameEscape
)

func appendName(key []byte, name []byte) []byte {
	for _, b := range name {
		if b <= nameEscape {
			key = append(key, nameEscape, b+1)
		} else {
			key = append(key, b)
		}
	}
	return key
}

// AppendNameKey appends the name index key for name, without the trailing CID.
func AppendNameKey(key []byte, name []byte) []byte {
	return appendFullName(append(key, PrefixByName), name)
}

func appendFullName(key []byte, name []byte) []byte {
	if len(name) <= NameBytes {
		return append(appendName(key, name), nameEnd)
	}
	key = append(appendName(key, name[:NameBytes]), nameEscape, nameTruncated)
	sum := sha256.Sum256(name)
	return append(key, sum[:hashBytes]...)
}

// NamePrefixKey returns the key prefix of all names that start with name. If name is longer than
// NameBytes, the prefix matches other names too.
func NamePrefixKey(name []byte) []byte {
	if len(name) <= NameBytes {
		return appendName([]byte{PrefixByName}, name)
	}
	return append(appendName([]byte{PrefixByName}, name[:NameBytes]), nameEscape, nameTruncated)
}

// AppendMetaKey appends the metadata index key for a pair, without the trailing CID. The pair is
// hashed because it may be long and contain any bytes.
func AppendMetaKey(key []byte, k, v []byte) []byte {
	return appendPairHash(append(key, PrefixByMeta), k, v)
}

func appendPairHash(key []byte, k, v []byte) []byte {
	size := len(key)
	key = binary.AppendUvarint(key, uint64(len(k)))
	key = append(append(key, k...), v...)
	sum := sha256.Sum256(key[size:])
	return append(key[:size], sum[:hashBytes]...)
}

// CidOf returns the CID in a key of a pin index, or the claim ID in a key of the claim indexes by time,
// name and metadata. It returns false if the key is corrupt.
func CidOf(key []byte) ([]byte, bool) {
	size := 0
	switch key[0] {
	case PrefixByPeer, PrefixBelowMax:
		size = 5
	case PrefixByTime, PrefixExpiry:
		size = 9
	case PrefixByMeta:
		size = 1 + hashBytes
	case PrefixByName, PrefixShard, PrefixSharded:
		size = nameSize(key, 1)
	case PrefixClaimByTime, PrefixClaimByName, PrefixClaimByMeta:
		size = claimIDOffset(key)
	}
	if size == 0 || len(key) <= size {
		return nil, false
	}
	return key[size:], true
}

// nameSize returns the offset of the CID in a key whose name begins at start, or 0 if the key is corrupt.
func nameSize(key []byte, start int) int {
	for i := start; i < len(key); i++ {
		switch {
		case key[i] == nameEnd:
			return i + 1
		case key[i] != nameEscape:
		case i+1 < len(key) && key[i+1] == nameTruncated:
			return i + 2 + hashBytes
		default:
			i++ // skip the escaped byte
		}
	}
	return 0
}

// Index is the key prefix of an index, and its name for messages.
type Index struct {
	Prefix byte
	Name   string
}

// Indexes lists the pin indexes.
var Indexes = []Index{
	{PrefixByMeta, "index by metadata"},
	{PrefixByName, "index by name"},
	{PrefixByTime, "index by creation time"},
	{PrefixByPeer, "index by peer"},
	{PrefixExpiry, "index by expiry"},
	{PrefixBelowMax, "index of pins below their maximum replication"},
	{PrefixShard, "index of shards"},
	{PrefixSharded, "index of sharded pins"},
}

// IndexKeys holds the distinct index keys of one pin or claim. It can be reused for the next.
type IndexKeys struct {
	Keys [][]byte
	buf  []byte
	ends []int
}

func (k *IndexKeys) end(c []byte) {
	k.buf = append(k.buf, c...)
	k.ends = append(k.ends, len(k.buf))
}

// Fill sets k to the index keys of pin, whose binary CID is c. A nil pin has none.
func (k *IndexKeys) Fill(c []byte, pin *statepb.Pin) {
	k.buf, k.ends, k.Keys = k.buf[:0], k.ends[:0], k.Keys[:0]
	if pin == nil {
		return
	}
	k.buf = AppendSeconds(append(k.buf, PrefixByTime), pin.GetTimestamp())
	k.end(c)
	if len(pin.Name) > 0 {
		k.buf = AppendNameKey(k.buf, pin.Name)
		k.end(c)
	}
	if pin.ExpireAt != nil && !pin.Claimed { // a pin with claims is not indexed: each claim has its own expiry
		k.buf = AppendSeconds(append(k.buf, PrefixExpiry), *pin.ExpireAt)
		k.end(c)
	}
	for _, number := range Holders(pin) {
		k.buf = binary.BigEndian.AppendUint32(append(k.buf, PrefixByPeer), number)
		k.end(c)
	}
	if pin.ReplicationMin != api.Everywhere && len(pin.Holders) < int(pin.ReplicationMax) {
		k.buf = binary.BigEndian.AppendUint32(append(k.buf, PrefixBelowMax), uint32(len(pin.Holders)))
		k.end(c)
	}
	for _, kv := range Distinct(pin.Metadata) {
		k.buf = AppendMetaKey(k.buf, kv.Key, kv.Value)
		k.end(c)
	}
	if IsShard(pin) {
		k.buf = AppendLayoutKey(k.buf, PrefixShard, pin.ShardOf)
		k.end(c)
	}
	for _, id := range LayoutsOf(pin) {
		k.buf = AppendLayoutKey(k.buf, PrefixSharded, []byte(id))
		k.end(c)
	}
	k.split()
}

// split sets Keys to the slices of buf that ends delimits.
func (k *IndexKeys) split() {
	start := 0
	for _, end := range k.ends {
		k.Keys = append(k.Keys, k.buf[start:end])
		start = end
	}
}

// Distinct keeps only the last value of each metadata key. Duplicates can only come from a faulty
// peer; valid commands have sorted, unique keys.
func Distinct(metadata []*statepb.KeyValue) []*statepb.KeyValue {
	byKey := func(a, b *statepb.KeyValue) int { return bytes.Compare(a.Key, b.Key) }
	for i := 1; i < len(metadata); i++ {
		if byKey(metadata[i-1], metadata[i]) < 0 {
			continue
		}
		sorted := slices.Clone(metadata)
		slices.Reverse(sorted) // so that CompactFunc keeps the last value
		slices.SortStableFunc(sorted, byKey)
		return slices.CompactFunc(sorted, func(a, b *statepb.KeyValue) bool { return byKey(a, b) == 0 })
	}
	return metadata
}

// WriteDiff deletes the keys that only k has and sets those that only next has. batchFor selects
// the batch for each key.
func (k *IndexKeys) WriteDiff(next *IndexKeys, batchFor func(key []byte) *pebble.Batch) error {
	if len(k.Keys) > 0 && len(next.Keys) > 0 {
		slices.SortFunc(k.Keys, bytes.Compare)
		slices.SortFunc(next.Keys, bytes.Compare)
	}
	old, now := k.Keys, next.Keys
	for len(old) > 0 || len(now) > 0 {
		order := 0
		switch {
		case len(old) == 0:
			order = 1
		case len(now) == 0:
			order = -1
		default:
			order = bytes.Compare(old[0], now[0])
		}
		var err error
		if order < 0 {
			err = batchFor(old[0]).Delete(old[0], nil)
		} else if order > 0 {
			err = batchFor(now[0]).Set(now[0], nil, nil)
		}
		if err != nil {
			return err
		}
		if order <= 0 {
			old = old[1:]
		}
		if order >= 0 {
			now = now[1:]
		}
	}
	return nil
}

// Holders returns the peer numbers under which a pin appears in the peer index.
func Holders(p *statepb.Pin) []uint32 {
	switch {
	case p == nil:
		return nil
	case p.ReplicationMin == api.Everywhere:
		return []uint32{EveryPeer}
	}
	return p.Holders
}
