package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// Member is a peer admitted to the cluster. The member list is replicated, and only members may
// call other members.
type Member struct {
	ID        peer.ID
	Name      string
	Addresses []multiaddr.Multiaddr // dial addresses, as announced at join or at the last address change
	JoinedAt  time.Time
	// Role is the role requested by an operator. Empty means auto.
	Role Role `json:",omitempty"`
	// CommandVersion is the highest log command version that the member supports. 0 means 1.
	CommandVersion uint32 `json:",omitempty"`
	// Draining is set while an operator has requested that the member's pins move to other peers.
	Draining bool `json:",omitempty"`
	// Maintenance is the window in which no replicas are moved off the member.
	Maintenance Span `json:",omitzero"`
}

// Size limits of member records and join requests. Every peer keeps all members in memory and sends
// them in member lists.
const (
	MaxMemberAddresses = 64
	MaxMemberNameBytes = 1024
	MaxMultiaddrBytes  = 1024
	maxPeerIDBytes     = 128
	maxVersionBytes    = 256 // version and protocol strings
	maxCredentialBytes = 256
	maxClusterIDBytes  = 256
	maxTokenYear       = 9999
)

// Validate checks that m has an ID and is within the size limits.
func (m Member) Validate() error {
	switch {
	case m.ID == "":
		return Errorf(CodeInvalid, "the joining peer sent no peer ID")
	case len(m.ID) > maxPeerIDBytes:
		return Errorf(CodeInvalid, "the peer ID has %d bytes; the limit is %d", len(m.ID), maxPeerIDBytes)
	case len(m.Name) > MaxMemberNameBytes:
		return Errorf(CodeInvalid, "the peer name has %d bytes; the limit is %d", len(m.Name), MaxMemberNameBytes)
	case len(m.Addresses) > MaxMemberAddresses:
		return Errorf(CodeInvalid, "the peer has %d addresses; the limit is %d; list the ones to dial in cluster.announce", len(m.Addresses),
			MaxMemberAddresses)
	}
	for _, addr := range m.Addresses {
		if size := len(addr.Bytes()); size == 0 || size > MaxMultiaddrBytes {
			return Errorf(CodeInvalid, "a peer address has %d bytes; it must have 1 to %d", size, MaxMultiaddrBytes)
		}
	}
	return nil
}

// Role is the Raft role that an operator requests for a member.
type Role string

// Roles. With RoleAuto the leader decides.
const (
	RoleAuto    Role = "auto"
	RoleVoter   Role = "voter"   // preferred as a voter while it is healthy
	RoleLearner Role = "learner" // never made a voter
)

// RemoveRequest is a request to the leader to remove a member.
type RemoveRequest struct {
	Peer peer.ID
	// Force skips the checks that the remaining live voters are a quorum and that no pin loses its last copy.
	Force bool `json:",omitempty"`
}

// RoleRequest is a request to the leader to store and apply a member's role.
type RoleRequest struct {
	Peer peer.ID
	Role Role
}

// RaftMember is a peer in the Raft configuration.
type RaftMember struct {
	ID    peer.ID
	Voter bool // false for a learner, which replicates the log but does not vote
}

// JoinRequest is a new peer's request to be admitted to the cluster.
type JoinRequest struct {
	Credential string // secret from the join token
	ClusterID  string // cluster that the token is for; empty if the new peer does not know it
	Member     Member
	Version    string
	Protocol   string // RPCProtocol of the new peer
	Time       time.Time
	IPFS       string // ID of the new peer's IPFS node; empty if it has none yet, and from older versions
	// Inherits asks for JoinReply.Restrictions, which older versions cannot decode.
	Inherits bool `json:",omitempty" codec:",omitempty"`
	// InheritsDefaults likewise asks for JoinReply.KuboDefaults.
	InheritsDefaults bool `json:",omitempty" codec:",omitempty"`
}

// Validate checks that the request has a peer ID, no empty address, and no oversized field.
func (r JoinRequest) Validate() error {
	if len(r.Credential) > maxCredentialBytes || len(r.ClusterID) > maxClusterIDBytes || len(r.Version) > maxVersionBytes ||
		len(r.Protocol) > maxVersionBytes || len(r.IPFS) > maxVersionBytes {
		return Errorf(CodeInvalid, "a field of the join request is too long")
	}
	return r.Member.Validate()
}

// JoinReply is the response to a successful JoinRequest.
type JoinReply struct {
	ClusterID string
	Members   []Member
	// Restrictions are those that any member has. It is nil unless requested, and from older versions.
	Restrictions *Restrictions `json:",omitempty" codec:",omitempty"`
	// KuboDefaults is the member's ipfs.kubo_defaults. It is false unless requested, and from older versions.
	KuboDefaults bool `json:",omitempty" codec:",omitempty"`
}

// Standing is a peer's membership status, as reported to it by a member.
type Standing struct {
	Member bool
	// Recovered is when 'cluster-service recover' made the responding member the only one, or zero if
	// it never did.
	Recovered time.Time
}

// TokenRequest is a request to the leader to register a join token. Only the token's hash is stored.
type TokenRequest struct {
	Hash      [32]byte
	ExpiresAt time.Time
	// Reusable lets the token admit any number of peers, such as all peers of one deployment. Otherwise
	// it works once.
	Reusable bool `json:",omitempty"`
}

// Validate checks that the token has a hash and a plausible expiry time.
func (r TokenRequest) Validate() error {
	if r.Hash == [32]byte{} || r.ExpiresAt.Year() > maxTokenYear || r.ExpiresAt.Unix() <= 0 {
		return Errorf(CodeInvalid, "invalid join token: it needs a credential hash and an expiry time")
	}
	return nil
}
