package audit

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"

	"github.com/cockroachdb/pebble/v2"
	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// hashFormat identifies what a hash covers. It prefixes the hash, so that hashes of different
// formats are not compared. Format 1 had no prefix and omitted roles and versions.
const hashFormat = 2

// Hash returns a hex SHA-256 of the replicated state, prefixed with its format. peers is the peer
// table. Hash ends early if stop returns an error.
func Hash(r pebble.Reader, meta *statepb.Meta, peers []peer.ID, stop func() error) (string, error) {
	h := hasher{Hash: sha256.New(), peers: peers}
	h.number(hashFormat)
	h.number(uint64(layout.EnabledVersion(meta)))
	_, _ = h.Write(h.buf) // never fails
	if err := h.all(r, stop); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d:%s", hashFormat, hex.EncodeToString(h.Sum(nil))), nil
}

// hasher length-prefixes every field, so that different content never yields the same bytes.
type hasher struct {
	hash.Hash
	peers []peer.ID
	buf   []byte
}

func (h *hasher) all(r pebble.Reader, stop func() error) error {
	for _, part := range []struct {
		prefix byte
		write  func(value []byte) error
	}{
		{layout.PrefixCluster, h.verbatim},
		{layout.PrefixMember, h.member},
		{layout.PrefixOrders, h.orders},
		{layout.PrefixPin, h.pinValue},
		{layout.PrefixRequests, h.verbatim},
		{layout.PrefixOutcomes, h.outcomes},
		{layout.PrefixToken, h.token},
		{layout.PrefixAudit, h.verbatim},
		{layout.PrefixAPIToken, h.verbatim},
		{layout.PrefixClaim, h.verbatim},
		{layout.PrefixNamespace, h.verbatim},
		{layout.PrefixUsage, h.verbatim},
		{layout.PrefixEvents, h.verbatim},
		{layout.PrefixAwaited, h.verbatim},
		{layout.PrefixOngoing, h.verbatim},
		{layout.PrefixWebhook, h.verbatim},
		{layout.PrefixWebhookFailure, h.verbatim},
		{layout.PrefixRetained, h.verbatim},
		{layout.PrefixRecord, h.verbatim},
		{layout.PrefixRecordKind, h.verbatim},
	} {
		h.buf = append(h.buf[:0], part.prefix)
		err := layout.Scan(r, []byte{part.prefix}, func(key, value []byte) error {
			if err := stop(); err != nil {
				return err
			}
			h.bytes(key)
			err := part.write(value)
			_, _ = h.Write(h.buf) // never fails
			h.buf = h.buf[:0]
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (h *hasher) number(n uint64) { h.buf = binary.AppendUvarint(h.buf, n) }

func (h *hasher) signed(n int64) { h.buf = binary.AppendVarint(h.buf, n) }

func (h *hasher) bytes(data []byte) {
	h.number(uint64(len(data)))
	h.buf = append(h.buf, data...)
}

func (h *hasher) list(items [][]byte) {
	h.number(uint64(len(items)))
	for _, item := range items {
		h.bytes(item)
	}
}

func (h *hasher) optional(n *int64) {
	if n == nil {
		h.number(0)
		return
	}
	h.number(1)
	h.signed(*n)
}

func (h *hasher) pinValue(value []byte) error {
	pin := &statepb.Pin{}
	if err := pin.UnmarshalVTUnsafe(value); err != nil {
		return fmt.Errorf("decode pin: %w", err)
	}
	return h.pin(pin)
}

func (h *hasher) pin(pin *statepb.Pin) error {
	h.number(uint64(len(pin.Holders)))
	for _, number := range pin.Holders {
		if number == layout.EveryPeer || int(number) > len(h.peers) {
			return fmt.Errorf("the pin is allocated to peer number %d, which is not in the peer table", number)
		}
		h.bytes([]byte(h.peers[number-1]))
	}
	h.number(pin.Revision)
	h.signed(int64(pin.Type))
	h.signed(int64(pin.Mode))
	h.signed(int64(pin.ReplicationMin))
	h.signed(int64(pin.ReplicationMax))
	h.bytes(pin.Name)
	h.number(pin.ShardSize)
	h.optional(pin.ExpireAt)
	h.optional(pin.Timestamp)
	h.number(uint64(len(pin.Metadata)))
	for _, kv := range pin.Metadata {
		h.bytes(kv.Key)
		h.bytes(kv.Value)
	}
	h.bytes(pin.PinUpdate)
	h.list(pin.Origins)
	if pin.Priority != 0 {
		h.bytes([]byte("priority"))
		h.signed(int64(pin.Priority))
	}
	if pin.Protect {
		h.bytes([]byte("protect"))
	}
	for _, constraint := range []struct {
		name string
		tags [][]byte
	}{{"require", pin.Require}, {"avoid", pin.Avoid}, {"spread_by", pin.SpreadBy}} {
		if len(constraint.tags) > 0 {
			h.bytes([]byte(constraint.name))
			h.list(constraint.tags)
		}
	}
	if pin.Inherited != 0 {
		h.bytes([]byte("inherited"))
		h.number(uint64(pin.Inherited))
	}
	if pin.Micros != 0 {
		h.bytes([]byte("micros"))
		h.number(uint64(pin.Micros))
	}
	if pin.MaxSize != 0 {
		h.bytes([]byte("max_size"))
		h.number(pin.MaxSize)
	}
	if pin.Claimed {
		h.bytes([]byte("claimed"))
		h.bytes(pin.Namespace)
	}
	h.sharding(pin)
	h.lastRequest(pin)
	return nil
}

func (h *hasher) lastRequest(pin *statepb.Pin) {
	if len(pin.Named) > 0 {
		h.bytes([]byte("named"))
		h.list(pin.Named)
	}
	if pin.RenewedMicros != 0 {
		h.bytes([]byte("renewed"))
		h.signed(pin.RenewedMicros)
	}
}

func (h *hasher) sharding(pin *statepb.Pin) {
	if layout.IsShard(pin) {
		h.bytes([]byte("shard_of"))
		h.bytes(pin.ShardOf)
	}
	if s := pin.Sharding; s != nil {
		h.bytes([]byte("sharding"))
		h.bytes(s.Layout)
		for _, n := range []uint64{uint64(s.State), s.ShardSize, s.Shards, s.Blocks, s.Bytes} {
			h.number(n)
		}
		h.bytes(s.Problem)
		if len(s.Base) > 0 {
			h.bytes(s.Base)
		}
		h.erasure(s.Erasure, s.Verified)
	}
	if next := pin.Sharding.GetNext(); next != nil {
		h.bytes([]byte("next"))
		h.bytes(next.Layout)
		h.number(next.ShardSize)
		h.number(next.Shards)
		h.bytes(next.Problem)
		h.erasure(next.Erasure, next.Verified)
	}
	if pin.Stripe != nil {
		h.bytes([]byte("stripe"))
		h.bytes(pin.Stripe.Erasure)
		h.list(pin.Stripe.Shards)
	}
}

func (h *hasher) erasure(code []byte, verified bool) {
	if len(code) > 0 {
		h.bytes([]byte("erasure"))
		h.bytes(code)
	}
	if verified {
		h.bytes([]byte("verified"))
	}
}

// verbatim hashes a value as it is stored.
func (h *hasher) verbatim(value []byte) error {
	h.bytes(value)
	return nil
}

func (h *hasher) outcomes(value []byte) error {
	outcomes := &statepb.Outcomes{}
	if err := outcomes.UnmarshalVTUnsafe(value); err != nil {
		return fmt.Errorf("decode the recorded request results: %w", err)
	}
	for _, outcome := range outcomes.Outcomes {
		h.bytes(outcome.Cid)
		for _, flag := range []bool{outcome.Unpin, outcome.NotFound, len(outcome.Pin) > 0} {
			if flag {
				h.number(1)
			} else {
				h.number(0)
			}
		}
		if len(outcome.Pin) > 0 {
			if err := h.pinValue(outcome.Pin); err != nil {
				return err
			}
		}
		if len(outcome.Claim) > 0 {
			h.bytes([]byte("claim"))
			h.bytes(outcome.Claim)
		}
		if len(outcome.Operation) > 0 {
			h.bytes([]byte("operation"))
			h.bytes(outcome.Operation)
		}
	}
	return nil
}

func (h *hasher) member(value []byte) error {
	member := &statepb.Member{}
	if err := proto.Unmarshal(value, member); err != nil {
		return fmt.Errorf("decode member: %w", err)
	}
	h.bytes(member.Id)
	h.bytes(member.Name)
	h.list(member.Addresses)
	h.optional(member.JoinedAt)
	h.signed(int64(member.Role))
	h.number(uint64(max(layout.FirstVersion, member.CommandVersion)))
	if member.Draining {
		h.bytes([]byte("draining"))
	}
	h.span(member.Maintenance)
	return nil
}

func (h *hasher) orders(value []byte) error {
	orders := &statepb.Orders{}
	if err := proto.Unmarshal(value, orders); err != nil {
		return fmt.Errorf("decode cluster-wide operations: %w", err)
	}
	h.span(orders.Maintenance)
	if r := orders.Rebalance; r != nil {
		h.bytes([]byte("rebalance"))
		h.signed(r.Since)
		h.signed(r.Ended)
		h.number(uint64(len(r.Shares)))
		for _, share := range r.Shares {
			h.bytes(share.Id)
			h.number(share.Bytes)
		}
	}
	if p := orders.Policy; p != nil {
		h.bytes([]byte("policy"))
		for _, n := range []int64{p.Since, p.Ended, int64(p.ReplicationMin), int64(p.ReplicationMax), int64(p.FromMin), int64(p.FromMax)} {
			h.signed(n)
		}
		for _, tags := range [][][]byte{p.Require, p.Avoid, p.SpreadBy} {
			h.list(tags)
		}
	}
	return nil
}

func (h *hasher) span(s *statepb.Span) {
	if s != nil {
		h.bytes([]byte("maintenance"))
		h.signed(s.Since)
		h.signed(s.Until)
	}
}

func (h *hasher) token(value []byte) error {
	token := &statepb.Token{}
	if err := proto.Unmarshal(value, token); err != nil {
		return fmt.Errorf("decode join token: %w", err)
	}
	h.signed(token.ExpiresAt)
	h.bytes(token.UsedBy)
	if token.Reusable {
		h.bytes([]byte("reusable"))
	}
	return nil
}
