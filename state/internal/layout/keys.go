package layout

import (
	"encoding/binary"
	"math"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// FormatVersion is the database format. It is raised when older releases could no longer read the database.
const FormatVersion uint32 = 1

// The first byte of a key identifies its kind.
const (
	PrefixByMeta   = 'K' // hash of a metadata key and value (16), CID → nothing
	PrefixByName   = 'N' // name, CID → nothing
	PrefixByTime   = 'T' // creation time in Unix seconds, CID → nothing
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
	PrefixRequests = 'q' // log index → the entry's request IDs, 16 bytes each
	PrefixOutcomes = 'r' // log index → statepb.Outcomes, in the same order
	PrefixToken    = 't' // hash → statepb.Token
	PrefixMember   = 'u' // peer ID → statepb.Member
	PrefixBelowMax = 'w' // number of holders, CID → nothing: pins with fewer than their maximum
)

// The kinds of keys since command version 8. A scope is a namespace's name and a zero byte. A claim ID
// is a CID followed by the claim's key.
const (
	PrefixAudit           = 'A' // log index → statepb.AuditEntry
	PrefixAPIToken        = 'B' // token ID → statepb.APIToken
	PrefixClaim           = 'C' // scope, claim ID → statepb.Claim
	PrefixClaimByTime     = 'D' // scope, unix seconds, microseconds (4), claim ID → nothing
	PrefixClaimExpiry     = 'E' // unix seconds, scope, claim ID → nothing
	PrefixNamespaceChange = 'F' // scope, log index → statepb.Changes
	PrefixTokenByScope    = 'G' // scope, token ID → nothing
	PrefixClaimByName     = 'L' // scope, name, claim ID → nothing
	PrefixClaimByMeta     = 'M' // scope, hash of a metadata key and value (16), claim ID → nothing
	PrefixClaimByCid      = 'O' // CID, scope, the claim's key → nothing
	PrefixClaimPending    = 'P' // scope, claim ID → nothing
	PrefixClaimReplaced   = 'R' // scope, claim ID → nothing
	PrefixNamespace       = 'S' // name → statepb.Namespace
	PrefixUsage           = 'U' // name → statepb.UsageDays
)

// The kinds of keys since command version 9.
const (
	PrefixEvents  = 'V' // log index → statepb.Events
	PrefixAwaited = 'W' // log index, position divided by AwaitedPerKey (4) → statepb.AwaitedPins
	PrefixOngoing = 'X' // see OngoingKey → the last statepb.Event of a member, an active alert or a running repair

	PrefixWebhook        = 'H' // scope, ID → statepb.Webhook
	PrefixWebhookFailure = 'I' // scope, webhook ID, 0, message ID → statepb.WebhookFailure
)

// PrefixRetained, since command version 10, has the events that outlast the event log: scope →
// statepb.RetainedEvents, and scope, log index, position (4) → statepb.Events. See also KeyRetainedSince.
const PrefixRetained = 'Y'

// The kinds of keys since command version 11. The scope of a cluster-wide record has an empty name.
const (
	PrefixRecord      = 'Z' // kind, 0, scope, name → statepb.Record
	PrefixRecordCount = 'J' // scope, kind → number of records, as a varint
	PrefixRecordKind  = 'Q' // kind → revision of its last change, as a varint
)

// The kinds of keys since command version 16.
const (
	PrefixShard   = 's' // layout ID, 0, CID of a shard → nothing
	PrefixSharded = 'l' // layout ID, 0, CID of the pin whose current or next layout it is → nothing
)

// RequestIDBytes is the length of a hashed request ID.
const RequestIDBytes = 16

// EveryPeer is the peer number under which pins allocated everywhere are indexed.
const EveryPeer uint32 = 0

// Keys of the records that exist only once.
var (
	KeyFormat  = []byte{PrefixFormat}
	KeyCluster = []byte{PrefixCluster}
	KeyDigest  = []byte{PrefixDigest}
	KeyMeta    = []byte{PrefixMeta}
	KeyOrders  = []byte{PrefixOrders}
)

// PinKey returns the key of the pin with the binary CID c.
func PinKey(c []byte) []byte {
	return append([]byte{PrefixPin}, c...)
}

// ByPeerKey returns the key of a pin in the peer index.
func ByPeerKey(number uint32, c []byte) []byte {
	key := make([]byte, 0, 5+len(c))
	key = append(key, PrefixByPeer)
	key = binary.BigEndian.AppendUint32(key, number)
	return append(key, c...)
}

// PeerKey returns a key made of a prefix and a peer number.
func PeerKey(prefix byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{prefix}, number)
}

// LogKey returns a key made of a prefix and a log index.
func LogKey(prefix byte, index uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{prefix}, index)
}

// AppendSeconds appends a Unix time with its sign bit flipped, so that times before 1970 sort correctly.
func AppendSeconds(key []byte, seconds int64) []byte {
	return binary.BigEndian.AppendUint64(key, uint64(seconds)^1<<63)
}

// ExpirySeconds returns the Unix time in a key of the expiry index.
func ExpirySeconds(key []byte) int64 {
	return int64(binary.BigEndian.Uint64(key[1:9]) ^ 1<<63)
}

// TokenKey returns the key of a join token.
func TokenKey(hash [32]byte) []byte { return append([]byte{PrefixToken}, hash[:]...) }

// MemberKey returns the key of a member.
func MemberKey(id peer.ID) []byte { return append([]byte{PrefixMember}, id...) }

// PrefixEnd returns the smallest key that is greater than all keys with the prefix.
func PrefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] != math.MaxUint8 {
			end[i]++
			return end[:i+1]
		}
	}
	return nil
}

// StartAfter returns the lower bound for a scan of prefix that resumes after the CID last, or
// prefix itself if last is undefined.
func StartAfter(prefix []byte, last cid.Cid) []byte {
	if !last.Defined() {
		return prefix
	}
	key := append(append([]byte(nil), prefix...), last.Bytes()...)
	return append(key, 0)
}
