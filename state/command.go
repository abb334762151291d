package state

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// CommandVersion is the highest command version that this release supports. Old log entries must
// keep their effect forever, so any change to what Apply does with an existing command needs a new
// version. A cluster accepts a version once a RaiseVersionCommand has enabled it.
const CommandVersion uint32 = 19

// firstVersion is always enabled. A command that it can express is always encoded in it, with the
// same bytes, so that all releases can share one log.
const firstVersion = layout.FirstVersion

// The command versions that introduced a feature.
const (
	policySince  = 4 // policies and inherited options
	microsSince  = 5 // creation times with microseconds
	depthSince   = 6 // depth-limited pins
	maxSizeSince = 7 // max-size
)

// PinCommand stores a pin as given. Its allocations are final: Apply makes no placement decisions.
// If the pin has claim records, they stay, and the command fails with invalid unless it satisfies them.
// An existing pin keeps its Sharding, ShardOf and Stripe, whatever Pin says. A new pin with ShardOf is a shard.
// The maximum replication factor is raised to Sharding.RootHolders.
type PinCommand struct {
	Pin    api.Pin
	Expect uint64 // revision that the pin must currently have; 0 if it must not exist
	// RequestID, if set, makes the command idempotent: a retry returns the first result.
	RequestID string
	At        time.Time // used as the pin's Timestamp if that is zero
	// Action, if set, records the command in the audit log as done by By. It needs api.NamespacesSince.
	Action string
	By     api.Caller
	// Sharding, if set, changes Pin.Sharding. It needs api.ShardingSince.
	Sharding *ShardingChange
}

// Version returns the lowest command version that can express the pin and its audit record.
func (c PinCommand) Version() uint32 {
	switch {
	case len(c.Pin.UserAllocations) > 0:
		return api.NamedHoldersSince
	case !c.Pin.Renewed.IsZero():
		return api.RenewedSince
	case c.Sharding != nil || c.createsShard():
		return shardingVersion(c.Sharding.toProto(), c.pinToProto())
	case c.Action != "":
		return api.NamespacesSince
	case c.Pin.MaxSize > 0:
		return maxSizeSince
	case c.Pin.Mode.MaxDepth() > 0:
		return depthSince
	case c.Pin.Timestamp.Nanosecond() > 0:
		return microsSince
	}
	if c.Pin.Inherited != (api.Inherited{}) {
		return policySince
	}
	c.Pin.Shard, c.Pin.Erasure = false, "" // only requests have them
	return c.Pin.Since()
}

func (c *PinCommand) createsShard() bool { return c.Expect == 0 && c.Pin.ShardOf != "" }

func (c *PinCommand) pinToProto() *statepb.Pin {
	if c.createsShard() {
		return shardToProto(c.Pin)
	}
	return layout.PinToProto(c.Pin)
}

// UnpinCommand removes a pin. It fails with conflict if the pin has claim records.
type UnpinCommand struct {
	Cid       cid.Cid
	Expect    uint64 // revision that the pin must currently have
	RequestID string
	At        time.Time
	// Action, if set, records the command in the audit log as done by By. It needs api.NamespacesSince.
	Action string
	By     api.Caller
	// Shard must be set if and only if the pin is a shard, or the command fails with not_found. It needs api.ShardingSince.
	Shard bool
}

// Version returns the lowest command version that can express the command.
func (c UnpinCommand) Version() uint32 {
	if c.Shard {
		return api.ShardingSince
	}
	if c.Action != "" {
		return api.NamespacesSince
	}
	return firstVersion
}

// PutMemberCommand replaces the record of a member, keeping its role, its drain and maintenance
// state and, unless one is given, its join time. It fails with not_found if the peer is not a member.
type PutMemberCommand struct {
	Member api.Member
}

// RemoveMemberCommand removes a member. It fails with not_found if the peer is not a member.
type RemoveMemberCommand struct {
	ID peer.ID
}

// CreateTokenCommand registers a join token that is valid until ExpiresAt. The token admits one
// member, or any number if Reusable is set. Only the hash of its secret is stored.
type CreateTokenCommand struct {
	Hash      [32]byte
	ExpiresAt time.Time
	Reusable  bool
}

// JoinCommand redeems a join token and adds the member. It fails with forbidden if the token is
// unknown, expired or used, except that a member may retry with the token that admitted it.
type JoinCommand struct {
	Hash   [32]byte
	At     time.Time
	Member api.Member
}

// InitClusterCommand is the first command of a new cluster. A second one fails with conflict.
type InitClusterCommand struct {
	ClusterID string
	Member    api.Member
}

// SetRoleCommand sets the role that an operator requested for a member. It fails with not_found if
// the peer is not a member.
type SetRoleCommand struct {
	ID   peer.ID
	Role api.Role
}

// SetDrainingCommand starts or stops draining a member, that is, moving its pins to other peers. It
// fails with not_found if the peer is not a member.
type SetDrainingCommand struct {
	ID       peer.ID
	Draining bool
}

// Version returns the command version that introduced this command.
func (c SetDrainingCommand) Version() uint32 { return 2 }

// SetMaintenanceCommand sets the period during which no pins are moved off a member, or off any
// member if ID is empty. A zero Span ends maintenance. It fails with not_found if the peer is not a member.
type SetMaintenanceCommand struct {
	ID   peer.ID
	Span api.Span
}

// Version returns the command version that introduced this command.
func (c SetMaintenanceCommand) Version() uint32 { return 3 }

// SetRebalanceCommand starts or ends a rebalance, which moves pins to even out the peers' storage
// use. It fails with conflict if Expect is not the start time of the latest rebalance.
type SetRebalanceCommand struct {
	Rebalance api.RebalanceOrder
	Expect    time.Time // start time of the latest one; zero if there was none
}

// Version returns the command version that introduced this command.
func (c SetRebalanceCommand) Version() uint32 { return 3 }

// SetPolicyCommand starts or stops applying a policy to existing pins. It fails with conflict if
// Expect does not match the latest policy.
type SetPolicyCommand struct {
	Policy api.PolicyOrder
	Expect time.Time // start time of the latest one; zero if there was none
}

// Version returns the command version that introduced this command.
func (c SetPolicyCommand) Version() uint32 { return policySince }

// RaiseVersionCommand permanently enables command versions up to Version. It fails with conflict if
// a member does not support that version.
type RaiseVersionCommand struct {
	Version uint32
}

// Result is the outcome of one command.
type Result struct {
	Index uint64     // log index of the command; for a retry, that of the first attempt
	Err   *api.Error // why the command was rejected, or nil
	// Repeat reports that the request was already applied and this is its original result.
	Repeat bool

	// The pin is kept in stored form and converted by Pin, because only the proposing peer reads the result.
	cid   cid.Cid
	pin   *statepb.Pin
	peers []peer.ID

	claim     *statepb.Claim   // the claim that a ClaimCommand was about; see ClaimCommand.Put
	visible   []*statepb.Claim // the claims of that claim's namespace on the pin, from which View is built
	namespace *api.Namespace
}

// Pin returns the stored pin or, for an unpin, the removed pin. It returns the zero pin if the
// command was rejected or does not refer to a pin.
func (r *Result) Pin() (api.Pin, error) {
	if r.pin == nil {
		return api.Pin{}, nil
	}
	return layout.PinFromProto(r.cid, r.pin, r.peers)
}

// Claim returns the claim that a ClaimCommand stored or removed (if several, the subject; see
// ClaimCommand.Put). It returns nil for other commands and for rejected ones.
func (r *Result) Claim() (*api.Claim, error) {
	if r.claim == nil {
		return nil, nil
	}
	claim, err := layout.ClaimFromProto(r.cid, r.claim)
	return &claim, err
}

// View returns the pin as the namespace of a ClaimCommand's subject sees it: after the command, or
// before it if it removed the namespace's last claim. If the claims have changed since, a retry shows
// the subject alone. For other commands View is like Pin.
func (r *Result) View() (api.Pin, error) {
	if r.claim == nil {
		return r.Pin()
	}
	return layout.View(r.cid, r.pin, r.visible, r.peers)
}

// Namespace returns the namespace that a PutNamespaceCommand stored.
func (r *Result) Namespace() api.Namespace {
	if r.namespace == nil {
		return api.Namespace{}
	}
	return *r.namespace
}

// Encode returns the command as stored in the log.
func (c PinCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_Pin{Pin: &statepb.PinOp{
		Pin: c.pinToProto(), Expect: c.Expect, Request: requestID(c.RequestID, c.By), At: c.At.Unix(),
		By: auditedBy(c.Action, c.By), Sharding: c.Sharding.toProto()}}})
}

// Encode returns the command as stored in the log.
func (c UnpinCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_Unpin{Unpin: &statepb.UnpinOp{
		Cid: c.Cid.Bytes(), Expect: c.Expect, Request: requestID(c.RequestID, c.By), At: c.At.Unix(), By: auditedBy(c.Action, c.By), Shard: c.Shard}}})
}

// Encode returns the command as stored in the log.
func (c PutMemberCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_PutMember{PutMember: layout.MemberToProto(c.Member)}})
}

// Encode returns the command as stored in the log.
func (c RemoveMemberCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_RemoveMember{RemoveMember: &statepb.RemoveMemberOp{Id: []byte(c.ID)}}})
}

// Encode returns the command as stored in the log.
func (c CreateTokenCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_CreateToken{CreateToken: &statepb.CreateTokenOp{
		Hash: c.Hash[:], ExpiresAt: c.ExpiresAt.Unix(), Reusable: c.Reusable}}})
}

// Encode returns the command as stored in the log.
func (c JoinCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_Join{Join: &statepb.JoinOp{
		Hash: c.Hash[:], At: c.At.Unix(), Member: layout.MemberToProto(c.Member)}}})
}

// Encode returns the command as stored in the log.
func (c InitClusterCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_InitCluster{InitCluster: &statepb.InitClusterOp{
		ClusterId: []byte(c.ClusterID), Member: layout.MemberToProto(c.Member)}}})
}

// Encode returns the command as stored in the log.
func (c SetRoleCommand) Encode() []byte {
	op := &statepb.SetRoleOp{Id: []byte(c.ID), Role: layout.RoleNumbers[c.Role]}
	return encode(&statepb.Command{Op: &statepb.Command_SetRole{SetRole: op}})
}

// Encode returns the command as stored in the log.
func (c RaiseVersionCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_RaiseVersion{RaiseVersion: &statepb.RaiseVersionOp{Version: c.Version}}})
}

// Encode returns the command as stored in the log.
func (c SetDrainingCommand) Encode() []byte {
	op := &statepb.SetDrainingOp{Id: []byte(c.ID), Draining: c.Draining}
	return encode(&statepb.Command{Op: &statepb.Command_SetDraining{SetDraining: op}})
}

// Encode returns the command as stored in the log.
func (c SetMaintenanceCommand) Encode() []byte {
	op := &statepb.SetMaintenanceOp{Id: []byte(c.ID), Span: layout.SpanToProto(c.Span)}
	return encode(&statepb.Command{Op: &statepb.Command_SetMaintenance{SetMaintenance: op}})
}

// Encode returns the command as stored in the log.
func (c SetRebalanceCommand) Encode() []byte {
	op := &statepb.SetRebalanceOp{Rebalance: layout.RebalanceToProto(c.Rebalance), Expect: layout.UnixOrZero(c.Expect)}
	return encode(&statepb.Command{Op: &statepb.Command_SetRebalance{SetRebalance: op}})
}

// Encode returns the command as stored in the log.
func (c SetPolicyCommand) Encode() []byte {
	op := &statepb.SetPolicyOp{Policy: layout.PolicyToProto(c.Policy), Expect: layout.UnixOrZero(c.Expect)}
	return encode(&statepb.Command{Op: &statepb.Command_SetPolicy{SetPolicy: op}})
}

func encode(c *statepb.Command) []byte {
	c.Version = requiredVersion(c)
	return marshal(c)
}

// requiredVersion returns the lowest command version that can express c.
func requiredVersion(c *statepb.Command) uint32 {
	switch op := c.Op.(type) {
	case *statepb.Command_Claim:
		return claimRequiredVersion(op.Claim)
	case *statepb.Command_PutNamespace:
		return namespaceRequiredVersion(op.PutNamespace)
	case *statepb.Command_SetSizes, *statepb.Command_RemoveNamespace,
		*statepb.Command_RemoveApiToken, *statepb.Command_Audit:
		return api.NamespacesSince
	case *statepb.Command_PutApiToken:
		return tokenRequiredVersion(op.PutApiToken.GetToken())
	case *statepb.Command_SuspendNamespace, *statepb.Command_UseApiTokens:
		return api.AdministrationSince
	case *statepb.Command_Record:
		return max(RecordsSince, claimShardingVersion(op.Record.GetUnclaim()))
	case *statepb.Command_Stripe:
		version := api.ErasureSince
		for _, shard := range op.Stripe.GetShards() {
			version = max(version, lastRequestVersion(shard))
		}
		return version
	case *statepb.Command_TrimAudit:
		return TrimAuditCommand{Through: op.TrimAudit.GetThrough()}.Version()
	case *statepb.Command_SettlePins, *statepb.Command_RecordEvents, *statepb.Command_RenewEventIds,
		*statepb.Command_PutWebhook, *statepb.Command_RetryWebhook, *statepb.Command_RemoveWebhook, *statepb.Command_WebhookProgress:
		return api.EventsSince
	case *statepb.Command_Unpin:
		if op.Unpin.GetShard() {
			return api.ShardingSince
		}
		if op.Unpin.GetBy() != nil {
			return api.NamespacesSince
		}
	case *statepb.Command_SetPolicy:
		return policySince
	case *statepb.Command_SetMaintenance, *statepb.Command_SetRebalance:
		return 3
	case *statepb.Command_SetDraining:
		return 2
	case *statepb.Command_Pin:
		return pinRequiredVersion(op.Pin)
	case *statepb.Command_PutMember:
		return memberRequiredVersion(op.PutMember)
	case *statepb.Command_Join:
		return memberRequiredVersion(op.Join.GetMember())
	case *statepb.Command_InitCluster:
		return memberRequiredVersion(op.InitCluster.GetMember())
	}
	return firstVersion
}

// lastRequestVersion returns the command version that the named holders and the renewal of a pin need, or 0.
func lastRequestVersion(pin *statepb.Pin) uint32 {
	switch {
	case len(pin.GetNamed()) > 0:
		return api.NamedHoldersSince
	case pin.GetRenewedMicros() != 0:
		return api.RenewedSince
	}
	return 0
}

func pinRequiredVersion(op *statepb.PinOp) uint32 {
	if version := max(lastRequestVersion(op.GetPin()), shardingVersion(op.GetSharding(), op.GetPin())); version > 0 {
		return version
	}
	switch pin := op.GetPin(); {
	case op.GetBy() != nil || pin.GetClaimed() || len(pin.GetNamespace()) > 0:
		return api.NamespacesSince
	case pin.GetMaxSize() != 0:
		return maxSizeSince
	case pin.GetMode() > statepb.Mode_DIRECT:
		return depthSince
	case pin.GetMicros() != 0:
		return microsSince
	case pin.GetInherited() != 0:
		return policySince
	case len(pin.GetRequire())+len(pin.GetAvoid())+len(pin.GetSpreadBy()) > 0:
		return 3
	case pin.GetPriority() != 0 || pin.GetProtect():
		return 2
	}
	return firstVersion
}

func memberRequiredVersion(m *statepb.Member) uint32 {
	switch {
	case m.GetMaintenance() != nil:
		return 3
	case m.GetDraining():
		return 2
	}
	return firstVersion
}

// marshal encodes a message built by this package. The messages have no string fields that could be
// rejected, so an error is a bug and panics.
func marshal(m interface{ MarshalVT() ([]byte, error) }) []byte {
	data, err := m.MarshalVT()
	if err != nil {
		panic(fmt.Sprintf("encode %T: %v", m, err))
	}
	return data
}

// requestID returns the 16-byte hash that the log stores for a request ID, or nil for an empty ID.
// Hashing keeps clients from controlling the size of the request table. The hash covers the
// caller's namespace, so equal IDs of different namespaces do not collide.
func requestID(id string, by api.Caller) []byte {
	if id == "" {
		return nil
	}
	sum := sha256.Sum256([]byte(id))
	if namespace := by.In(); namespace != api.DefaultNamespace {
		sum = sha256.Sum256(append(sum[:], namespace...))
	}
	return sum[:layout.RequestIDBytes]
}
