package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Members groups the operations on peers: membership, roles, drain, GC and pre-existing pins. It is
// embedded in Client.
type Members struct{ s *sender }

// Peers yields every peer of the cluster. An unreachable peer has its Error field set.
func (m Members) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	return listing[api.ID](ctx, m.s, call{method: http.MethodGet, path: "/peers"})
}

// RemovePeer removes a peer from the cluster.
func (m Members) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	q := url.Values{}
	setBool(q, "force", req.Force)
	return m.s.exec(ctx, call{method: http.MethodDelete, path: "/peers/" + req.Peer.String(), query: q, removes: true})
}

// SetRole requests a Raft role for a peer.
func (m Members) SetRole(ctx context.Context, req api.RoleRequest) error {
	verbs := map[api.Role]string{api.RoleVoter: "promote", api.RoleLearner: "demote", api.RoleAuto: "auto"}
	verb, ok := verbs[req.Role]
	if !ok {
		return api.Errorf(api.CodeInvalid, "unknown role %q", req.Role)
	}
	return m.s.exec(ctx, call{method: http.MethodPost, path: "/peers/" + req.Peer.String() + "/" + verb})
}

// TransferLeadership makes another voter the leader.
func (m Members) TransferLeadership(ctx context.Context, to peer.ID) error {
	return m.s.exec(ctx, call{method: http.MethodPost, path: "/peers/" + to.String() + "/lead"})
}

// Drain optionally begins or cancels moving all pins off a peer, and returns the progress.
func (m Members) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	method := http.MethodGet
	switch {
	case req.Begin && req.Cancel:
		return api.Drain{}, api.Errorf(api.CodeInvalid, "cannot both begin and cancel a drain")
	case req.Begin:
		method = http.MethodPost
	case req.Cancel:
		method = http.MethodDelete
	}
	return fetch[api.Drain](ctx, m.s, call{method: method, path: "/peers/" + req.Peer.String() + "/drain"})
}

// RepoGC runs garbage collection on all IPFS nodes, or with local only on that of the queried peer.
func (m Members) RepoGC(ctx context.Context, local bool) (api.GlobalRepoGC, error) {
	return api.SumRepoGC(m.FollowRepoGC(ctx, local))
}

// FollowRepoGC is like RepoGC but yields progress: first the waiting peers, then the current peer's
// progress every second. Stopping the iteration stops the run.
func (m Members) FollowRepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error] {
	q := localQuery(local)
	q.Set("progress", "true")
	type line struct {
		api.RepoGCStep
		api.GlobalRepoGC // older peers send only the final result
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

// NodePins yields the pre-existing pins of the queried peer's IPFS node: those that the cluster did not
// create.
func (m Members) NodePins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return listing[api.NodePin](ctx, m.s, call{method: http.MethodGet, path: "/ipfs/pins"})
}

// RemoveNodePin removes a pin that the cluster did not create from the queried peer's IPFS node.
// Content in the cluster's pinset is not affected.
func (m Members) RemoveNodePin(ctx context.Context, c api.Cid) error {
	return m.s.exec(ctx, call{method: http.MethodDelete, path: "/ipfs/pins/" + c.String()})
}

// HandOver removes from the IPFS node those of its own pins whose content the cluster now keeps.
func (m Members) HandOver(ctx context.Context) (api.Handover, error) {
	return fetch[api.Handover](ctx, m.s, call{method: http.MethodPost, path: "/ipfs/pins/handover"})
}
