package rpc

import (
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// joinRequest is a request of the join protocol. Exactly one field is set.
type joinRequest struct {
	Join     *joinMessage `json:"join,omitempty"`
	Standing *Nothing     `json:"standing,omitempty"`
}

type joinResponse struct {
	Error    *api.Error       `json:"error,omitempty"`
	Join     *admittedMessage `json:"join,omitempty"`
	Standing *standingMessage `json:"standing,omitempty"`
}

type joinMessage struct {
	Credential string        `json:"credential"`
	ClusterID  string        `json:"cluster,omitempty"`
	Member     memberMessage `json:"member"`
	Version    string        `json:"version"`
	Protocol   string        `json:"protocol"`
	Time       time.Time     `json:"time"`
	IPFS       string        `json:"ipfs,omitempty"`     // older versions reject a message with this field
	Inherits   bool          `json:"inherits,omitempty"` // likewise
	Defaults   bool          `json:"defaults,omitempty"` // likewise
}

type memberMessage struct {
	ID             peer.ID   `json:"id"`
	Name           string    `json:"name"`
	Addresses      []string  `json:"addresses,omitempty"`
	JoinedAt       time.Time `json:"joined_at,omitzero"`
	Role           api.Role  `json:"role,omitempty"`
	CommandVersion uint32    `json:"command_version,omitempty"`
}

type admittedMessage struct {
	ClusterID    string            `json:"cluster"`
	Members      []memberMessage   `json:"members"`
	Restrictions *api.Restrictions `json:"restrictions,omitempty"`  // only if the request has Inherits
	KuboDefaults bool              `json:"kubo_defaults,omitempty"` // only if the request has Defaults
}

type standingMessage struct {
	Member    bool      `json:"member"`
	Recovered time.Time `json:"recovered,omitzero"`
}

func newJoinMessage(r api.JoinRequest) *joinMessage {
	return &joinMessage{Credential: r.Credential, ClusterID: r.ClusterID, Member: newMemberMessage(r.Member),
		Version: r.Version, Protocol: r.Protocol, Time: r.Time, IPFS: r.IPFS, Inherits: r.Inherits, Defaults: r.InheritsDefaults}
}

func (m *joinMessage) request() (api.JoinRequest, error) {
	member, err := m.Member.member()
	r := api.JoinRequest{Credential: m.Credential, ClusterID: m.ClusterID, Member: member,
		Version: m.Version, Protocol: m.Protocol, Time: m.Time, IPFS: m.IPFS, Inherits: m.Inherits, InheritsDefaults: m.Defaults}
	if err == nil {
		err = r.Validate()
	}
	return r, err
}

func newMemberMessage(m api.Member) memberMessage {
	out := memberMessage{ID: m.ID, Name: m.Name, JoinedAt: m.JoinedAt, Role: m.Role, CommandVersion: m.CommandVersion}
	for _, addr := range m.Addresses {
		out.Addresses = append(out.Addresses, addr.String())
	}
	return out
}

func (m memberMessage) member() (api.Member, error) {
	out := api.Member{ID: m.ID, Name: m.Name, JoinedAt: m.JoinedAt, Role: m.Role, CommandVersion: m.CommandVersion}
	for _, text := range m.Addresses {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return out, api.Errorf(api.CodeInvalid, "invalid peer address: %w", err)
		}
		out.Addresses = append(out.Addresses, addr)
	}
	return out, nil
}

func newJoinResponse(r Reply[api.JoinReply]) joinResponse {
	if r.Err != nil {
		return joinResponse{Error: r.Err}
	}
	out := &admittedMessage{ClusterID: r.Value.ClusterID, Members: []memberMessage{}, Restrictions: r.Value.Restrictions,
		KuboDefaults: r.Value.KuboDefaults}
	for _, m := range r.Value.Members {
		out.Members = append(out.Members, newMemberMessage(m))
	}
	return joinResponse{Join: out}
}

// into copies the response to the caller's Reply.
func (a joinResponse) into(out any) error {
	switch out := out.(type) {
	case *Reply[api.JoinReply]:
		out.Err = a.Error
		if a.Error != nil {
			return nil
		}
		if a.Join == nil {
			return errors.New("the join protocol response has neither an error nor the requested result")
		}
		out.Value.ClusterID, out.Value.Restrictions, out.Value.KuboDefaults = a.Join.ClusterID, a.Join.Restrictions, a.Join.KuboDefaults
		for _, m := range a.Join.Members {
			member, err := m.member()
			if err != nil {
				return err
			}
			out.Value.Members = append(out.Value.Members, member)
		}
	case *Reply[api.Standing]:
		out.Err = a.Error
		if a.Error != nil {
			return nil
		}
		if a.Standing == nil {
			return errors.New("the join protocol response has neither an error nor the requested result")
		}
		out.Value = api.Standing(*a.Standing)
	}
	return nil
}
