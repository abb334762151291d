package layout

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// ClaimRef identifies one of the claims on a CID.
type ClaimRef struct{ Namespace, Key string }

// RefOf returns the namespace and key of a claim.
func RefOf(claim *statepb.Claim) ClaimRef {
	return ClaimRef{string(claim.Namespace), string(claim.Key)}
}

// Scope returns the start of a namespace's keys of one kind: prefix, the name and a zero byte.
func Scope(prefix byte, namespace string) []byte {
	return appendScope(append(make([]byte, 0, len(namespace)+64), prefix), namespace)
}

func appendScope(key []byte, namespace string) []byte { return append(append(key, namespace...), 0) }

// ClaimKey returns the key of a claim on the binary CID c.
func ClaimKey(c []byte, ref ClaimRef) []byte {
	return append(append(Scope(PrefixClaim, ref.Namespace), c...), ref.Key...)
}

// NamespaceKey returns the key of a namespace.
func NamespaceKey(name string) []byte { return append([]byte{PrefixNamespace}, name...) }

// UsageKey returns the key of a namespace's daily usage.
func UsageKey(name string) []byte { return append([]byte{PrefixUsage}, name...) }

// NamespaceChangeKey returns the key of an entry in a namespace's change feed.
func NamespaceChangeKey(name string, index uint64) []byte {
	return binary.BigEndian.AppendUint64(Scope(PrefixNamespaceChange, name), index)
}

// APITokenKey returns the key of an API token.
func APITokenKey(id string) []byte { return append([]byte{PrefixAPIToken}, id...) }

// TokenByScopeKey returns the key of an API token in the index by namespace.
func TokenByScopeKey(namespace, id string) []byte {
	return append(Scope(PrefixTokenByScope, namespace), id...)
}

// ForClaims converts a prefix of pin keys, or of keys of the pin indexes by name and metadata, to the
// corresponding prefix for the claims of a namespace.
func ForClaims(namespace string, key []byte) []byte {
	kind := byte(PrefixClaim)
	switch key[0] {
	case PrefixByName:
		kind = PrefixClaimByName
	case PrefixByMeta:
		kind = PrefixClaimByMeta
	}
	return append(Scope(kind, namespace), key[1:]...)
}

// AppendMicros appends a time as sortable Unix seconds (8 bytes) and microseconds (4 bytes).
func AppendMicros(key []byte, seconds int64, micros uint32) []byte {
	return binary.BigEndian.AppendUint32(AppendSeconds(key, seconds), micros)
}

// ClaimIndexes lists the secondary indexes of the claim records.
var ClaimIndexes = []Index{
	{PrefixClaimByTime, "claim index by creation time"},
	{PrefixClaimExpiry, "claim index by expiry"},
	{PrefixClaimByName, "claim index by name"},
	{PrefixClaimByMeta, "claim index by metadata"},
	{PrefixClaimByCid, "claim index by CID"},
	{PrefixClaimPending, "index of pending claims"},
	{PrefixClaimReplaced, "index of replaced claims"},
}

// FillClaim sets k to the index keys of a claim on the binary CID c. A nil claim has none.
func (k *IndexKeys) FillClaim(c []byte, claim *statepb.Claim) {
	k.buf, k.ends, k.Keys = k.buf[:0], k.ends[:0], k.Keys[:0]
	if claim == nil {
		return
	}
	namespace, options := string(claim.Namespace), claim.Options
	scope := func(prefix byte) []byte { return appendScope(append(k.buf, prefix), namespace) }
	add := func(start []byte) {
		k.buf = append(start, c...)
		k.end(claim.Key)
	}
	k.buf = appendScope(append(append(k.buf, PrefixClaimByCid), c...), namespace)
	k.end(claim.Key)
	add(AppendMicros(scope(PrefixClaimByTime), options.GetTimestamp(), options.Micros))
	if len(options.Name) > 0 {
		add(appendFullName(scope(PrefixClaimByName), options.Name))
	}
	for _, kv := range Distinct(options.Metadata) {
		add(appendPairHash(scope(PrefixClaimByMeta), kv.Key, kv.Value))
	}
	if options.ExpireAt != nil {
		add(appendScope(AppendSeconds(append(k.buf, PrefixClaimExpiry), *options.ExpireAt), namespace))
	}
	if claim.Pending {
		add(scope(PrefixClaimPending))
	}
	if len(claim.ReplacedBy) > 0 {
		add(scope(PrefixClaimReplaced))
	}
	k.split()
}

// scopeOffset returns the offset of the namespace name in a key that ends with a claim ID.
func scopeOffset(key []byte) int {
	if key[0] == PrefixClaimExpiry {
		return min(9, len(key))
	}
	return 1
}

// claimIDOffset returns where the claim ID begins in a key that ends with one, or 0 if the key is corrupt.
func claimIDOffset(key []byte) int {
	start := scopeOffset(key)
	size := bytes.IndexByte(key[start:], 0)
	if size < 0 {
		return 0
	}
	start += size + 1
	switch key[0] {
	case PrefixClaimByTime:
		return start + 12
	case PrefixClaimByMeta:
		return start + hashBytes
	case PrefixClaimByName:
		return nameSize(key, start)
	}
	return start
}

// ParseClaimKey returns the claim that its own key, or a key of a claim index, refers to.
func ParseClaimKey(key []byte) (cid.Cid, ClaimRef, error) {
	if key[0] == PrefixClaimByCid {
		size, c, err := cid.CidFromBytes(key[1:])
		if err == nil {
			if namespace, rest, ok := bytes.Cut(key[1+size:], []byte{0}); ok {
				return c, ClaimRef{string(namespace), string(rest)}, nil
			}
		}
	} else if start := claimIDOffset(key); start > 0 && start < len(key) {
		if size, c, err := cid.CidFromBytes(key[start:]); err == nil {
			namespace, _, _ := bytes.Cut(key[scopeOffset(key):], []byte{0})
			return c, ClaimRef{string(namespace), string(key[start+size:])}, nil
		}
	}
	return cid.Undef, ClaimRef{}, fmt.Errorf("claim key %x is corrupt", key)
}
