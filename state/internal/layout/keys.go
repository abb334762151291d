package layout

import (
	"encoding/binary"
	"math"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// FormatVersion changes when an older program could no longer read what a newer one
// wrote.
const FormatVersion uint32 = 1

// The first byte of a key says what it is.
const (
	PrefixByMeta   = 'K' // hash of a metadata key and value (16), CID → nothing
	PrefixByName   = 'N' // name, CID → nothing
	PrefixByTime   = 'T' // unix seconds of the creation, CID → nothing
	PrefixByPeer   = 'a' // peer number, CID → nothing
	PrefixChange   = 'c' // log index → statepb.Changes
	PrefixDigest   = 'd' // → the incremental digest, and the applied index that it is valid for
	PrefixExpiry   = 'e' // unix seconds, CID → nothing
	PrefixFormat   = 'f' // → FormatVersion, 4 bytes
	PrefixPeer     = 'i' // peer number → peer ID
	PrefixCluster  = 'k' // → cluster ID
	PrefixMeta     = 'm' // → statepb.Meta
	PrefixPeerPins = 'n' // peer number → pins allocated to it, 8 bytes
	PrefixOrders   = 'o' // → statepb.Orders
	PrefixPin      = 'p' // CID → statepb.Pin
	PrefixRequests = 'q' // log index → the request ids that it brought, 16 bytes each
	PrefixOutcomes = 'r' // log index → statepb.Outcomes, in the same order
	PrefixToken    = 't' // hash → statepb.Token
	PrefixMember   = 'u' // peer ID → statepb.Member
	PrefixWanting  = 'w' // number of holders, CID → nothing: pins with fewer than their maximum
)

// RequestIDBytes are kept of a request id.
const RequestIDBytes = 16

// EveryPeer is the peer number under which the pins of every peer are indexed.
const EveryPeer uint32 = 0

// Keys of which there is one.
var (
	KeyFormat  = []byte{PrefixFormat}
	KeyCluster = []byte{PrefixCluster}
	KeyDigest  = []byte{PrefixDigest}
	KeyMeta    = []byte{PrefixMeta}
	KeyOrders  = []byte{PrefixOrders}
)

// PinKey is the key of a pin, by the bytes of its CID.
func PinKey(c []byte) []byte {
	return append([]byte{PrefixPin}, c...)
}

// ByPeerKey is the key of a pin in the index by peer.
func ByPeerKey(number uint32, c []byte) []byte {
	key := make([]byte, 0, 5+len(c))
	key = append(key, PrefixByPeer)
	key = binary.BigEndian.AppendUint32(key, number)
	return append(key, c...)
}

// PeerKey is the key of what is kept of a peer, by its number.
func PeerKey(prefix byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{prefix}, number)
}

// LogKey is the key of what an entry of the log brought.
func LogKey(prefix byte, index uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{prefix}, index)
}

// AppendSeconds orders by time, also before 1970: the sign bit is turned around.
func AppendSeconds(key []byte, seconds int64) []byte {
	return binary.BigEndian.AppendUint64(key, uint64(seconds)^1<<63)
}

// ExpirySeconds is the time in a key of the index by expiry.
func ExpirySeconds(key []byte) int64 {
	return int64(binary.BigEndian.Uint64(key[1:9]) ^ 1<<63)
}

// TokenKey is the key of a join token.
func TokenKey(hash [32]byte) []byte { return append([]byte{PrefixToken}, hash[:]...) }

// MemberKey is the key of a member.
func MemberKey(id peer.ID) []byte { return append([]byte{PrefixMember}, id...) }

// After is the smallest key that is larger than all keys with the prefix.
func After(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] != math.MaxUint8 {
			end[i]++
			return end[:i+1]
		}
	}
	return nil
}

// StartAfter is the lower bound of a listing below prefix that goes on after a
// CID; without one it is the prefix itself.
func StartAfter(prefix []byte, last cid.Cid) []byte {
	if !last.Defined() {
		return prefix
	}
	key := append(append([]byte(nil), prefix...), last.Bytes()...)
	return append(key, 0)
}
