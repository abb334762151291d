package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Members asks about the peers of a cluster, and changes what part each has. Every
// Client has its methods.
type Members struct{ s *sender }

// Peers yields every peer of the cluster; one that could not be asked has its
// Error set.
func (m Members) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	return listing[api.ID](ctx, m.s, call{method: http.MethodGet, path: "/peers"})
}

// RemovePeer takes a peer out of the cluster.
func (m Members) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	q := url.Values{}
	if req.Force {
		q.Set("force", "true")
	}
	_, err := m.s.document(ctx, call{method: http.MethodDelete, path: "/peers/" + req.Peer.String(), query: q, removes: true}, nil)
	return err
}

// SetRole says what a peer shall be in the votes.
func (m Members) SetRole(ctx context.Context, req api.RoleRequest) error {
	verbs := map[api.Role]string{api.RoleVoter: "promote", api.RoleLearner: "demote", api.RoleAuto: "auto"}
	verb, ok := verbs[req.Role]
	if !ok {
		return api.Errorf(api.CodeInvalid, "%q is no role", req.Role)
	}
	_, err := m.s.document(ctx, call{method: http.MethodPost, path: "/peers/" + req.Peer.String() + "/" + verb}, nil)
	return err
}

// TransferLeadership makes another voter the leader.
func (m Members) TransferLeadership(ctx context.Context, to peer.ID) error {
	_, err := m.s.document(ctx, call{method: http.MethodPost, path: "/peers/" + to.String() + "/lead"}, nil)
	return err
}

// Drain tells how far the drain of a peer is, and begins or cancels it if the
// request says so.
func (m Members) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	method := http.MethodGet
	switch {
	case req.Begin && req.Cancel:
		return api.Drain{}, api.Errorf(api.CodeInvalid, "a drain cannot be begun and cancelled at once")
	case req.Begin:
		method = http.MethodPost
	case req.Cancel:
		method = http.MethodDelete
	}
	var out api.Drain
	_, err := m.s.document(ctx, call{method: method, path: "/peers/" + req.Peer.String() + "/drain"}, &out)
	return out, err
}

// RepoGC makes the IPFS nodes delete what nothing pins.
func (m Members) RepoGC(ctx context.Context, local bool) (api.GlobalRepoGC, error) {
	return api.SumRepoGC(m.FollowRepoGC(ctx, local))
}

// FollowRepoGC does so and yields how it goes: at first who waits, then each second how far
// the peer is that collects. When nobody wants more the peer at work stops.
func (m Members) FollowRepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error] {
	q := localQuery(local)
	q.Set("progress", "true")
	type line struct {
		api.RepoGCStep
		api.GlobalRepoGC // all that a peer of an earlier version answers
	}
	lines := listing[line](ctx, m.s, call{method: http.MethodPost, path: "/ipfs/gc", query: q, optional: []string{"progress"}})
	return func(yield func(api.RepoGCStep, error) bool) {
		for line, err := range lines {
			if line.PeerMap != nil {
				line.Steps()(yield)
				return
			}
			if !yield(line.RepoGCStep, err) {
				return
			}
		}
	}
}

// NodePins yields the pins of the asked peer's IPFS node that the cluster did not make.
func (m Members) NodePins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return listing[api.NodePin](ctx, m.s, call{method: http.MethodGet, path: "/ipfs/pins"})
}

// RemoveNodePin removes one of them; what the cluster keeps stays.
func (m Members) RemoveNodePin(ctx context.Context, c api.Cid) error {
	_, err := m.s.document(ctx, call{method: http.MethodDelete, path: "/ipfs/pins/" + c.String()}, nil)
	return err
}

// HandOver removes those that the cluster keeps.
func (m Members) HandOver(ctx context.Context) (api.Handover, error) {
	var out api.Handover
	_, err := m.s.document(ctx, call{method: http.MethodPost, path: "/ipfs/pins/handover"}, &out)
	return out, err
}
