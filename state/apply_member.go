package state

import (
	"fmt"
	"maps"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// memberTable is a transaction's copy-on-write view of the members.
type memberTable struct {
	g       *generation
	batch   *pebble.Batch
	meta    *statepb.Meta
	all     map[peer.ID]api.Member
	cloned  bool               // all is private to this transaction
	written map[peer.ID][]byte // encoded members written by this entry
}

func (r *memberTable) put(in *statepb.Member) (Result, error) {
	member, err := layout.MemberFromProto(in)
	if err != nil {
		return invalidMember(err), nil
	}
	// A peer's update of its own record can race with its removal.
	if _, ok := r.all[member.ID]; !ok {
		return reject(api.CodeNotFound, "%s is not a member of this cluster; it must join first", member.ID), nil
	}
	if err := r.checkVersion(member); err != nil {
		return Result{Err: err}, nil
	}
	return Result{}, r.write(member, in)
}

func invalidMember(err error) Result {
	return reject(api.CodeInvalid, "invalid member: %w", err)
}

// write stores a member, keeping its existing role, drain and maintenance state. It encodes in
// rather than member, because in may hold addresses that this release cannot parse.
func (r *memberTable) write(member api.Member, in *statepb.Member) error {
	known, ok := r.all[member.ID]
	if ok && in.JoinedAt == nil {
		member.JoinedAt = known.JoinedAt
		in.JoinedAt = layout.Seconds(known.JoinedAt)
	}
	member.Role, in.Role = known.Role, layout.RoleNumbers[known.Role]
	member.Draining, in.Draining = known.Draining, known.Draining
	member.Maintenance, in.Maintenance = known.Maintenance, layout.SpanToProto(known.Maintenance)
	r.ensureCloned()
	r.all[member.ID] = member
	return r.set(member.ID, marshal(in))
}

// set writes an encoded member.
func (r *memberTable) set(id peer.ID, value []byte) error {
	if r.written == nil {
		r.written = map[peer.ID][]byte{}
	}
	r.written[id] = value
	return r.batch.Set(layout.MemberKey(id), value, nil)
}

// ensureCloned clones the map before the first write, because readers share the original.
func (r *memberTable) ensureCloned() {
	if !r.cloned {
		r.all, r.cloned = maps.Clone(r.all), true
	}
}

func (r *memberTable) remove(op *statepb.RemoveMemberOp) (Result, error) {
	id, err := peer.IDFromBytes(op.Id)
	if err != nil {
		return invalidMember(err), nil
	}
	if _, ok := r.all[id]; !ok {
		return reject(api.CodeNotFound, "%s is not a member of this cluster", id), nil
	}
	r.ensureCloned()
	delete(r.all, id)
	delete(r.written, id)
	return Result{}, r.batch.Delete(layout.MemberKey(id), nil)
}

// supportedVersion returns the highest command version that a member supports.
func supportedVersion(member api.Member) uint32 { return max(firstVersion, member.CommandVersion) }

// checkVersion rejects a member that does not support the cluster's command version.
func (r *memberTable) checkVersion(member api.Member) *api.Error {
	if supportedVersion(member) >= layout.EnabledVersion(r.meta) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "the cluster uses command version %d, but peer %s only supports versions up to %d; "+
		"install the release that the other peers run",
		layout.EnabledVersion(r.meta), member.ID, supportedVersion(member))
}

// commonVersion returns the highest command version that all members support.
func (r *memberTable) commonVersion() uint32 {
	low := uint32(math.MaxUint32)
	for _, member := range r.all {
		low = min(low, supportedVersion(member))
	}
	return low
}

func (r *memberTable) setRole(op *statepb.SetRoleOp) (Result, error) {
	return r.update(op.Id, func(member *api.Member, stored *statepb.Member) {
		member.Role, stored.Role = layout.RoleOf(op.Role), op.Role
	})
}

func (r *memberTable) setDraining(op *statepb.SetDrainingOp) (Result, error) {
	return r.update(op.Id, func(member *api.Member, stored *statepb.Member) {
		member.Draining, stored.Draining = op.Draining, op.Draining
	})
}

// update applies change to both the decoded and the stored form of the member with the binary peer ID data.
func (r *memberTable) update(data []byte, change func(*api.Member, *statepb.Member)) (Result, error) {
	id, err := peer.IDFromBytes(data)
	if err != nil {
		return invalidMember(err), nil
	}
	member, ok := r.all[id]
	if !ok {
		return reject(api.CodeNotFound, "%s is not a member of this cluster", id), nil
	}
	// Start from the stored form to preserve fields that this release cannot parse.
	value, written := r.written[id]
	if !written {
		if value, _, err = layout.Get(r.g.db, layout.MemberKey(id)); err != nil {
			return Result{}, err
		}
	}
	stored := &statepb.Member{}
	if err := proto.Unmarshal(value, stored); err != nil {
		return Result{}, fmt.Errorf("decode member: %w", err)
	}
	change(&member, stored)
	r.ensureCloned()
	r.all[id] = member
	return Result{}, r.set(id, marshal(stored))
}
