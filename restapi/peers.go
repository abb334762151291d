package restapi

import (
	"context"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func (s *server) alerts(w http.ResponseWriter, r *http.Request, past bool) {
	switch {
	case past && s.config.AlertHistory == nil:
		s.fail(w, r, api.Errorf(api.CodeUnsupported, "this peer keeps no alert history"))
		return
	case past:
		s.respond(w, r, nonNil(s.config.AlertHistory()), nil)
		return
	}
	s.respond(w, r, nonNil(s.service.Alerts()), nil)
}

func (s *server) id(ctx context.Context, _ operation.None) (api.ID, error) {
	id, err := s.service.ID(ctx)
	if !api.CallerOf(ctx).May(api.ScopeMetrics) {
		id = reducedID(id)
	}
	return idJSON(id), err
}

func (s *server) version(context.Context, operation.None) (api.Version, error) {
	return s.service.Version(), nil
}

func (s *server) listPeers(w http.ResponseWriter, r *http.Request, _ operation.None) {
	stream(s.responder, w, r, s.service.Peers(r.Context()), func(e *encoder, id api.ID) { e.value(idJSON(id)) })
}

// addPeer only explains how to add a peer. Admission requires a join token, not just access to this API.
func (s *server) addPeer(w http.ResponseWriter, r *http.Request) {
	s.fail(w, r, api.Errorf(api.CodeUnsupported,
		"peers cannot be added through this API; run 'cluster-service token create' on a member "+
			"and 'cluster-service join TOKEN' on the new peer"))
}

func (s *server) setRole(role api.Role) operation.Handler[peer.ID, operation.None] {
	return operation.NoResponse(func(ctx context.Context, id peer.ID) error {
		return s.service.SetRole(ctx, api.RoleRequest{Peer: id, Role: role})
	})
}

func (s *server) repoGC(w http.ResponseWriter, r *http.Request, req ops.RepoGCRequest) {
	steps := s.service.RepoGC(r.Context(), req.Local)
	if req.Progress {
		stream(s.responder, w, r, steps, func(e *encoder, step api.RepoGCStep) { e.value(step) })
		return
	}
	result, err := api.SumRepoGC(steps)
	s.respond(w, r, result, err)
}
