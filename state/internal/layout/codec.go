package layout

import (
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

var TypeNames = map[statepb.Type]api.PinType{
	statepb.Type_DATA:        api.TypeData,
	statepb.Type_META:        api.TypeMeta,
	statepb.Type_CLUSTER_DAG: api.TypeClusterDAG,
	statepb.Type_SHARD:       api.TypeShard,
}

// typeNumber returns the stored number of a pin type. Empty and unknown types map to DATA.
func typeNumber(t api.PinType) statepb.Type {
	for number, name := range TypeNames {
		if name == t {
			return number
		}
	}
	return statepb.Type_DATA
}

// priorityNumbers omits the normal priority, which is 0 and not encoded.
var priorityNumbers = map[api.Priority]statepb.Priority{
	api.PriorityLow:  statepb.Priority_LOW,
	api.PriorityHigh: statepb.Priority_HIGH,
}

func priorityOf(stored statepb.Priority) api.Priority {
	for name, number := range priorityNumbers {
		if number == stored {
			return name
		}
	}
	return ""
}

// PinToProto converts a pin for use in a command. It omits the options that only apply to one
// request, and Sharding, ShardOf and Stripe, which Apply sets.
func PinToProto(p api.Pin) *statepb.Pin {
	out := &statepb.Pin{
		Cid:            p.Cid.Bytes(),
		Type:           typeNumber(p.Type),
		Mode:           statepb.Mode(p.Mode.MaxDepth() + 1),
		ReplicationMin: int32(p.ReplicationFactorMin),
		ReplicationMax: int32(p.ReplicationFactorMax),
		Name:           []byte(p.Name),
		ShardSize:      p.ShardSize,
		ExpireAt:       Seconds(p.ExpireAt),
		Timestamp:      Seconds(p.Timestamp),
		Micros:         uint32(p.Timestamp.Nanosecond() / int(time.Microsecond)),
		PinUpdate:      p.PinUpdate.Bytes(),
		Priority:       priorityNumbers[p.Priority],
		Protect:        p.Protect,
		MaxSize:        uint64(p.MaxSize),
	}
	out.Allocations = make([][]byte, len(p.Allocations))
	var ids []byte // one backing array for all IDs
	for _, id := range p.Allocations {
		ids = append(ids, id...)
	}
	for i, id := range p.Allocations {
		out.Allocations[i], ids = ids[:len(id):len(id)], ids[len(id):]
	}
	for k, v := range p.Metadata {
		out.Metadata = append(out.Metadata, &statepb.KeyValue{Key: []byte(k), Value: []byte(v)})
	}
	slices.SortFunc(out.Metadata, func(a, b *statepb.KeyValue) int { return slices.Compare(a.Key, b.Key) })
	for _, origin := range p.Origins {
		out.Origins = append(out.Origins, origin.Bytes())
	}
	if !p.Renewed.IsZero() {
		out.RenewedMicros = p.Renewed.UnixMicro()
	}
	out.Named = bytesOf(p.UserAllocations)
	out.Require, out.Avoid, out.SpreadBy = bytesOf(p.Require), bytesOf(p.Avoid), bytesOf(p.SpreadBy)
	for bit, inherited := range []bool{p.Inherited.Replication, p.Inherited.Require, p.Inherited.Avoid} {
		if inherited {
			out.Inherited |= 1 << bit
		}
	}
	return out
}

// KnownMode reports whether this release supports a stored pin mode.
func KnownMode(mode statepb.Mode) bool {
	return mode >= statepb.Mode_RECURSIVE && mode <= api.MaxPinDepth+1
}

func bytesOf[T ~string](texts []T) [][]byte {
	var out [][]byte
	for _, text := range texts {
		out = append(out, []byte(text))
	}
	return out
}

func textsOf[T ~string](list [][]byte) []T {
	var out []T
	for _, text := range list {
		out = append(out, T(text))
	}
	return out
}

// renewedAt returns when a pin was last requested again, or the zero time.
func renewedAt(pin *statepb.Pin) time.Time {
	if pin.RenewedMicros == 0 {
		return time.Time{}
	}
	return time.UnixMicro(pin.RenewedMicros).UTC()
}

// PinFromProto converts a stored pin. peers is the peer table: number n is at index n-1.
func PinFromProto(c cid.Cid, in *statepb.Pin, peers []peer.ID) (api.Pin, error) {
	name, known := TypeNames[in.Type]
	if !known {
		return api.Pin{}, fmt.Errorf("pin %s: unknown type %d", c, in.Type)
	}
	stripe, err := stripeFromProto(in.Stripe)
	if err != nil {
		return api.Pin{}, fmt.Errorf("pin %s: %w", c, err)
	}
	out := api.Pin{
		PinOptions: api.PinOptions{
			ReplicationFactorMin: int(in.ReplicationMin),
			ReplicationFactorMax: int(in.ReplicationMax),
			Name:                 string(in.Name),
			Mode:                 api.ModeRecursive,
			ShardSize:            in.ShardSize,
			UserAllocations:      textsOf[peer.ID](in.Named),
			ExpireAt:             timeOf(in.ExpireAt),
			Protect:              in.Protect,
			Require:              textsOf[string](in.Require),
			Avoid:                textsOf[string](in.Avoid),
			SpreadBy:             textsOf[string](in.SpreadBy),
			MaxSize:              api.Bytes(in.MaxSize),
		},
		Cid:       api.NewCid(c),
		Type:      name,
		Timestamp: CreatedAt(in),
		Renewed:   renewedAt(in),
		Revision:  in.Revision,
		Claimed:   in.Claimed,
		Namespace: string(in.Namespace),
		Sharding:  shardingFromProto(in.Sharding),
		ShardOf:   string(in.ShardOf),
		Stripe:    stripe,
		Inherited: api.Inherited{Replication: in.Inherited&1 != 0, Require: in.Inherited&2 != 0, Avoid: in.Inherited&4 != 0},
	}
	if in.Mode != statepb.Mode_RECURSIVE { // other modes are rare, so skip the conversion for most pins
		mode, err := api.ModeOfDepth(int(in.Mode) - 1)
		if err != nil {
			return api.Pin{}, fmt.Errorf("pin %s: unknown mode %d", c, in.Mode)
		}
		out.Mode = mode
	}
	if in.Priority != 0 { // as for the mode
		out.Priority = priorityOf(in.Priority)
	}
	out.MaxDepth = out.Mode.MaxDepth()
	if out.Allocations, err = holdersFromProto(c, in.Holders, peers); err != nil {
		return api.Pin{}, err
	}
	out.Metadata, out.Origins = metadataFromProto(in.Metadata), addrsFromProto(in.Origins)
	if err := out.PinUpdate.UnmarshalBinary(in.PinUpdate); err != nil {
		return api.Pin{}, fmt.Errorf("pin %s has an invalid pin-update CID: %w", c, err)
	}
	return out, nil
}

func holdersFromProto(c cid.Cid, numbers []uint32, peers []peer.ID) ([]peer.ID, error) {
	if len(numbers) == 0 {
		return nil, nil
	}
	holders := make([]peer.ID, len(numbers))
	for i, number := range numbers {
		if number == EveryPeer || int(number) > len(peers) {
			return nil, fmt.Errorf("pin %s is allocated to peer number %d, which is not in the peer table", c, number)
		}
		holders[i] = peers[number-1]
	}
	return holders, nil
}

func metadataFromProto(in []*statepb.KeyValue) map[string]string {
	if len(in) == 0 {
		return nil
	}
	out := make(map[string]string, len(in))
	for _, kv := range in {
		out[string(kv.Key)] = string(kv.Value)
	}
	return out
}

// MemberToProto converts a member for use in a command. It omits Draining and Maintenance, which
// have their own commands.
func MemberToProto(m api.Member) *statepb.Member {
	out := &statepb.Member{Id: []byte(m.ID), Name: []byte(m.Name), JoinedAt: Seconds(m.JoinedAt),
		Role: RoleNumbers[m.Role], CommandVersion: m.CommandVersion}
	for _, addr := range m.Addresses {
		out.Addresses = append(out.Addresses, addr.Bytes())
	}
	return out
}

func MemberFromProto(in *statepb.Member) (api.Member, error) {
	id, err := peer.IDFromBytes(in.GetId())
	if err != nil {
		return api.Member{}, fmt.Errorf("parse the member's peer ID: %w", err)
	}
	return api.Member{ID: id, Name: string(in.Name), Addresses: addrsFromProto(in.Addresses), JoinedAt: timeOf(in.JoinedAt),
		Role: RoleOf(in.Role), CommandVersion: in.CommandVersion, Draining: in.Draining, Maintenance: SpanFromProto(in.Maintenance)}, nil
}

var RoleNumbers = map[api.Role]statepb.Role{
	api.RoleVoter:   statepb.Role_VOTER,
	api.RoleLearner: statepb.Role_LEARNER,
}

// RoleOf converts a stored role. It returns "" for AUTO.
func RoleOf(role statepb.Role) api.Role {
	switch role {
	case statepb.Role_VOTER:
		return api.RoleVoter
	case statepb.Role_LEARNER:
		return api.RoleLearner
	}
	return ""
}

// addrsFromProto skips addresses that this release cannot parse. A newer peer may have stored them,
// and an address is only a hint.
func addrsFromProto(in [][]byte) []multiaddr.Multiaddr {
	var out []multiaddr.Multiaddr
	for _, data := range in {
		if addr, err := multiaddr.NewMultiaddrBytes(data); err == nil {
			out = append(out, addr)
		}
	}
	return out
}

// Seconds returns t in Unix seconds, or nil for the zero time.
func Seconds(t time.Time) *int64 {
	if t.IsZero() {
		return nil
	}
	s := t.Unix()
	return &s
}

func timeOf(s *int64) time.Time {
	if s == nil {
		return time.Time{}
	}
	return time.Unix(*s, 0).UTC()
}

// UnixOrZero returns t in Unix seconds, or 0 for the zero time.
func UnixOrZero(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.Unix()
}

// CreatedAt returns the creation time of a pin.
func CreatedAt(pin *statepb.Pin) time.Time {
	return timeOf(pin.Timestamp).Add(time.Duration(pin.Micros) * time.Microsecond)
}

// SpanToProto converts a period of time to its stored form. It returns nil if s has no end.
func SpanToProto(s api.Span) *statepb.Span {
	if s.Until.IsZero() {
		return nil
	}
	return &statepb.Span{Since: s.Since.Unix(), Until: s.Until.Unix()}
}

func SpanFromProto(in *statepb.Span) api.Span {
	if in == nil {
		return api.Span{}
	}
	return api.Span{Since: time.Unix(in.Since, 0).UTC(), Until: time.Unix(in.Until, 0).UTC()}
}

// RebalanceToProto converts a rebalance request to its stored form. It returns nil if r is unset.
func RebalanceToProto(r api.RebalanceOrder) *statepb.Rebalance {
	if r.Since.IsZero() {
		return nil
	}
	out := &statepb.Rebalance{Since: r.Since.Unix(), Ended: UnixOrZero(r.Ended)}
	for _, share := range r.Shares {
		out.Shares = append(out.Shares, &statepb.Share{Id: []byte(share.Peer), Bytes: share.Bytes})
	}
	return out
}

func RebalanceFromProto(in *statepb.Rebalance) api.RebalanceOrder {
	if in == nil {
		return api.RebalanceOrder{}
	}
	out := api.RebalanceOrder{Since: time.Unix(in.Since, 0).UTC()}
	if in.Ended != 0 {
		out.Ended = time.Unix(in.Ended, 0).UTC()
	}
	for _, share := range in.Shares {
		out.Shares = append(out.Shares, api.Share{Peer: peer.ID(share.Id), Bytes: share.Bytes})
	}
	return out
}

// PolicyToProto converts a request to apply a placement policy to its stored form. It returns nil
// if o is unset.
func PolicyToProto(o api.PolicyOrder) *statepb.Policy {
	if o.Since.IsZero() {
		return nil
	}
	return &statepb.Policy{
		Since: o.Since.Unix(), Ended: UnixOrZero(o.Ended),
		ReplicationMin: int32(o.ReplicationFactorMin), ReplicationMax: int32(o.ReplicationFactorMax),
		Require: bytesOf(o.Require), Avoid: bytesOf(o.Avoid), SpreadBy: bytesOf(o.SpreadBy),
		FromMin: int32(o.FromMin), FromMax: int32(o.FromMax),
	}
}

func PolicyFromProto(in *statepb.Policy) api.PolicyOrder {
	if in == nil {
		return api.PolicyOrder{}
	}
	out := api.PolicyOrder{Since: time.Unix(in.Since, 0).UTC(), FromMin: int(in.FromMin), FromMax: int(in.FromMax),
		Policy: api.Policy{ReplicationFactorMin: int(in.ReplicationMin), ReplicationFactorMax: int(in.ReplicationMax),
			Require: textsOf[string](in.Require), Avoid: textsOf[string](in.Avoid), SpreadBy: textsOf[string](in.SpreadBy)}}
	if in.Ended != 0 {
		out.Ended = time.Unix(in.Ended, 0).UTC()
	}
	return out
}
