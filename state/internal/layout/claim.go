package layout

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// ClaimToProto converts a claim for use in a command. It omits the CID, which the command holds.
func ClaimToProto(c api.Claim) *statepb.Claim {
	out := &statepb.Claim{
		Namespace: []byte(c.Namespace), Key: []byte(c.ID.Key), Creator: []byte(c.Creator),
		Options: PinToProto(api.Pin{PinOptions: c.Options, Inherited: c.Inherited, Timestamp: c.Created, Renewed: c.Renewed}),
		Pending: c.Pending, Bytes: c.Bytes, Limit: c.Limit, Trashed: trashedToProto(c.Trashed), Form: []byte(c.Form),
	}
	if exempt := min(c.Exempt, c.Bytes, maxExempt); exempt > 0 && !c.Pending {
		out.Bytes, out.Limit = c.Bytes-exempt, exemptTag|exempt
	}
	if c.ReplacedBy.Defined() {
		out.ReplacedBy = append(c.ReplacedBy.Cid.Bytes(), c.ReplacedBy.Key...)
		out.Fallback = c.Fallback
	}
	return out
}

// ClaimFromProto converts a stored claim on the CID c to its API form.
func ClaimFromProto(c cid.Cid, in *statepb.Claim) (api.Claim, error) {
	options, err := PinFromProto(c, in.Options, nil)
	if err != nil {
		return api.Claim{}, err
	}
	out := api.Claim{
		Namespace: string(in.Namespace), ID: api.ClaimID{Cid: options.Cid, Key: string(in.Key)}, Creator: string(in.Creator),
		Options: options.PinOptions, Inherited: options.Inherited, Created: options.Timestamp, Renewed: options.Renewed, Form: api.Form(in.Form),
		Pending: in.Pending, Bytes: in.Bytes, Limit: in.Limit, Fallback: in.Fallback, Trashed: trashedFromProto(in.Trashed),
	}
	if out.Exempt = Exempt(in); out.Exempt > 0 {
		out.Bytes, out.Limit = in.Bytes+out.Exempt, 0
	}
	if len(in.ReplacedBy) > 0 {
		size, by, err := cid.CidFromBytes(in.ReplacedBy)
		if err != nil {
			return api.Claim{}, fmt.Errorf("decode the ID of the claim that replaces a claim on %s: %w", c, err)
		}
		out.ReplacedBy = api.ClaimID{Cid: api.NewCid(by), Key: string(in.ReplacedBy[size:])}
	}
	return out, nil
}

// ClaimsFromProto converts claims on c and sorts them, oldest first.
func ClaimsFromProto(c cid.Cid, in []*statepb.Claim) ([]api.Claim, error) {
	in = slices.Clone(in)
	slices.SortFunc(in, CompareClaims)
	out := slices.Grow([]api.Claim(nil), len(in))
	for _, stored := range in {
		claim, err := ClaimFromProto(c, stored)
		if err != nil {
			return nil, err
		}
		out = append(out, claim)
	}
	return out, nil
}

// CompareCreated orders pins, or the options of claims, by creation time.
func CompareCreated(a, b *statepb.Pin) int {
	return cmp.Or(cmp.Compare(a.GetTimestamp(), b.GetTimestamp()), cmp.Compare(a.Micros, b.Micros))
}

// CompareClaims orders the claims on one CID, oldest first.
func CompareClaims(a, b *statepb.Claim) int {
	if order := CompareCreated(a.Options, b.Options); order != 0 {
		return order
	}
	return cmp.Or(bytes.Compare(a.Namespace, b.Namespace), bytes.Compare(a.Key, b.Key))
}

// ClaimValue returns the stored form of a claim, which omits what its key says. It is nil for a nil claim.
func ClaimValue(claim *statepb.Claim) []byte {
	if claim == nil {
		return nil
	}
	namespace, key := claim.Namespace, claim.Key
	claim.Namespace, claim.Key = nil, nil
	value, _ := claim.MarshalVT() // only string fields can fail, and there are none
	claim.Namespace, claim.Key = namespace, key
	return value
}

// DecodeClaim decodes a stored claim. The result aliases value.
func DecodeClaim(ref ClaimRef, value []byte) (*statepb.Claim, error) {
	claim := &statepb.Claim{}
	if err := claim.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode a claim of namespace %s: %w", ref.Namespace, err)
	}
	if claim.Options == nil {
		return nil, fmt.Errorf("a claim of namespace %s has no options", ref.Namespace)
	}
	claim.Namespace, claim.Key = []byte(ref.Namespace), []byte(ref.Key)
	return claim, nil
}

// LoadClaim reads a claim that an index refers to.
func LoadClaim(r pebble.Reader, c cid.Cid, ref ClaimRef) (*statepb.Claim, error) {
	value, found, err := Get(r, ClaimKey(c.Bytes(), ref))
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, fmt.Errorf("an index refers to a claim of namespace %s on %s that does not exist", ref.Namespace, c)
	}
	return DecodeClaim(ref, value)
}

// LoadRefs lists the claims of all namespaces on the binary CID c.
func LoadRefs(r pebble.Reader, c []byte) (refs []ClaimRef, err error) {
	err = Scan(r, append([]byte{PrefixClaimByCid}, c...), func(key, _ []byte) error {
		namespace, rest, ok := strings.Cut(string(key[1+len(c):]), "\x00")
		if !ok {
			return fmt.Errorf("the claim index key %x is corrupt", key)
		}
		refs = append(refs, ClaimRef{namespace, rest})
		return nil
	})
	return refs, err
}

// LoadClaims reads the claims of all namespaces on c. r must be a snapshot.
func LoadClaims(r pebble.Reader, c cid.Cid) ([]*statepb.Claim, error) {
	refs, err := LoadRefs(r, c.Bytes())
	if err != nil {
		return nil, err
	}
	return ReadClaims(r, c, refs, nil)
}

// ReadClaims reads claims on c that must exist. written holds, by key, records that are newer than r. It
// uses one iterator, which seeks fastest if refs are in the order of LoadRefs.
func ReadClaims(r pebble.Reader, c cid.Cid, refs []ClaimRef, written map[string][]byte) (claims []*statepb.Claim, err error) {
	it, err := r.NewIter(nil)
	if err != nil {
		return nil, fmt.Errorf("read the claims on %s: %w", c, err)
	}
	defer func() { err = errors.Join(it.Close(), err) }()
	claims = make([]*statepb.Claim, len(refs))
	id := c.Bytes()
	for i, ref := range refs {
		key := ClaimKey(id, ref)
		value, newer := written[string(key)]
		if !newer && it.SeekPrefixGE(key) && bytes.Equal(it.Key(), key) {
			value, err = it.ValueAndErr()
		}
		if err = cmp.Or(err, it.Error()); err != nil {
			return nil, fmt.Errorf("read the claims on %s: %w", c, err)
		}
		if value == nil {
			return nil, fmt.Errorf("an index refers to a claim of namespace %s on %s that does not exist", ref.Namespace, c)
		}
		if claims[i], err = DecodeClaim(ref, bytes.Clone(value)); err != nil {
			return nil, err
		}
	}
	return claims, nil
}

// PlainClaim returns the claim that a stored pin without claim records stands for: one of the
// default namespace, with an empty key and the pin's options.
func PlainClaim(pin *statepb.Pin) *statepb.Claim {
	return &statepb.Claim{Namespace: []byte(api.DefaultNamespace), Options: OptionsOf(pin)}
}

// OptionsOf returns a shallow copy of p with only the fields that a claim stores: the user's
// options and its times.
func OptionsOf(p *statepb.Pin) *statepb.Pin {
	return &statepb.Pin{
		Mode: p.Mode, ReplicationMin: p.ReplicationMin, ReplicationMax: p.ReplicationMax, Name: p.Name, ShardSize: p.ShardSize,
		ExpireAt: p.ExpireAt, Timestamp: p.Timestamp, Micros: p.Micros, Metadata: p.Metadata, PinUpdate: p.PinUpdate, Origins: p.Origins,
		Priority: p.Priority, Protect: p.Protect, Require: p.Require, Avoid: p.Avoid, SpreadBy: p.SpreadBy,
		Inherited: p.Inherited, MaxSize: p.MaxSize, Named: p.Named, RenewedMicros: p.RenewedMicros,
	}
}

// ShownClaim returns the one of a namespace's claims on a CID whose name, metadata and time it sees: as in
// api.MergeClaims the newest, and that of an IPNS name only if there is no other.
func ShownClaim(claims []*statepb.Claim) *statepb.Claim {
	return slices.MaxFunc(claims, func(a, b *statepb.Claim) int {
		switch {
		case IsNameKey(a.Key) == IsNameKey(b.Key):
			return CompareClaims(a, b)
		case IsNameKey(a.Key):
			return -1
		}
		return 1
	})
}

// View returns a stored pin as one namespace sees it: with the pin's allocations and the merged
// options of claims, which are that namespace's claims on it. There must be at least one.
func View(c cid.Cid, pin *statepb.Pin, claims []*statepb.Claim, peers []peer.ID) (api.Pin, error) {
	view, err := PinFromProto(c, &statepb.Pin{Type: pin.Type, Holders: pin.Holders, Revision: pin.Revision, Claimed: pin.Claimed, Sharding: pin.Sharding}, peers)
	if err != nil {
		return api.Pin{}, err
	}
	own, err := ClaimsFromProto(c, claims)
	if err != nil {
		return api.Pin{}, err
	}
	view.PinOptions, view.Inherited = api.MergeClaims(own)
	key := ShownClaim(claims).Key
	shown := own[slices.IndexFunc(own, func(claim api.Claim) bool { return claim.ID.Key == string(key) })]
	view.MaxDepth, view.Timestamp = view.Mode.MaxDepth(), shown.Created
	for i := range own {
		if own[i].Renewed.After(view.Renewed) {
			view.Renewed = own[i].Renewed
		}
	}
	if own[0].Namespace != api.DefaultNamespace {
		view.Namespace = own[0].Namespace
	}
	return view, nil
}

// OwnerOf returns the value of Pin.Namespace for a pin with the given claims: the namespace of the
// oldest, or nil if there are none or one is of the default namespace. Entries of a trash count only if there
// is no other claim.
func OwnerOf(claims []*statepb.Claim) []byte {
	isDefault := func(claim *statepb.Claim) bool { return string(claim.Namespace) == api.DefaultNamespace }
	if len(claims) == 0 || slices.ContainsFunc(claims, isDefault) {
		return nil
	}
	return slices.MinFunc(claims, func(a, b *statepb.Claim) int {
		switch {
		case InTrash(a) == InTrash(b):
			return CompareClaims(a, b)
		case InTrash(a):
			return 1
		}
		return -1
	}).Namespace
}

// Unsatisfied names the first of replication, mode and expiry in which a pin gives less than a claim on it
// asks for, or returns "" (INV-CLAIM). Inherited replication factors are exempt, because a new policy
// may change them in the pin alone. Apply depends on these rules, so changing them needs a new
// command version.
func Unsatisfied(pin *statepb.Pin, claim *statepb.Claim) string {
	want := claim.Options
	fewer := want.ReplicationMin == api.Everywhere || pin.ReplicationMin < want.ReplicationMin || pin.ReplicationMax < want.ReplicationMax
	switch {
	case fewer && pin.ReplicationMin != api.Everywhere && want.Inherited&1 == 0:
		return "replication"
	case pin.Mode != statepb.Mode_RECURSIVE && (want.Mode == statepb.Mode_RECURSIVE || pin.Mode < want.Mode):
		return "mode"
	case pin.ExpireAt != nil && (want.ExpireAt == nil || *pin.ExpireAt < *want.ExpireAt):
		return "expiry"
	}
	return ""
}

// CountClaimed adds (by = 1) or subtracts (by = -1) a stored pin, which may be nil, in the counters
// of pins with claims, of shards and of "foreign" pins, on which the default namespace has no claim.
func CountClaimed(meta *statepb.Meta, pin *statepb.Pin, by int) {
	if pin.GetClaimed() {
		meta.ClaimedPins += uint64(by)
	}
	if IsShard(pin) {
		meta.ShardPins += uint64(by)
	} else if len(pin.GetNamespace()) == 0 {
		return
	}
	if OnlyInTrash(pin) {
		meta.TrashedPins += uint64(by)
	}
	meta.ForeignTypes = addAt(meta.ForeignTypes, int(pin.Type), by)
	for _, number := range Holders(pin) {
		meta.ForeignHolders = addAt(meta.ForeignHolders, int(number), by)
	}
}

// addAt adds by to counters[position], growing the slice as needed and trimming trailing zeros.
func addAt(counters []uint64, position, by int) []uint64 {
	for len(counters) <= position {
		counters = append(counters, 0)
	}
	counters[position] += uint64(by)
	for len(counters) > 0 && counters[len(counters)-1] == 0 {
		counters = counters[:len(counters)-1]
	}
	return counters
}
