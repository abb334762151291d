package restapi

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"

	"github.com/libp2p/go-libp2p/core/peer"
)

func (s *server) alerts(w http.ResponseWriter, r *http.Request, q *query) {
	past := q.boolean("history", false)
	switch {
	case q.err != nil:
		s.fail(w, r, q.err)
		return
	case past && s.config.AlertHistory == nil:
		s.fail(w, r, api.Errorf(api.CodeUnsupported, "this peer keeps no alert history"))
		return
	case past:
		s.respond(w, r, nonNil(s.config.AlertHistory()), nil)
		return
	}
	s.respond(w, r, nonNil(s.service.Alerts()), nil)
}

func (s *server) id(w http.ResponseWriter, r *http.Request) {
	id, err := s.service.ID(r.Context())
	if !api.CallerOf(r.Context()).May(api.ScopeMetrics) {
		id = reducedID(id)
	}
	s.respond(w, r, idJSON(id), err)
}

func (s *server) version(w http.ResponseWriter, r *http.Request) {
	s.respond(w, r, s.service.Version(), nil)
}

func (s *server) listPeers(w http.ResponseWriter, r *http.Request) {
	stream(s.responder, w, r, s.service.Peers(r.Context()), func(e *encoder, id api.ID) { e.value(idJSON(id)) })
}

// addPeer only explains how to add a peer. Admission requires a join token, not just access to this API.
func (s *server) addPeer(w http.ResponseWriter, r *http.Request) {
	s.fail(w, r, api.Errorf(api.CodeUnsupported,
		"peers cannot be added through this API; run 'cluster-service token create' on a member "+
			"and 'cluster-service join TOKEN' on the new peer"))
}

func (s *server) removePeer(w http.ResponseWriter, r *http.Request, q *query) {
	force := q.boolean("force", false)
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	s.onPeer(w, r, func(id peer.ID) error {
		return s.service.RemovePeer(r.Context(), api.RemoveRequest{Peer: id, Force: force})
	})
}

func (s *server) setRole(role api.Role) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s.onPeer(w, r, func(id peer.ID) error { return s.service.SetRole(r.Context(), api.RoleRequest{Peer: id, Role: role}) })
	}
}

func (s *server) transferLeadership(w http.ResponseWriter, r *http.Request) {
	s.onPeer(w, r, func(id peer.ID) error { return s.service.TransferLeadership(r.Context(), id) })
}

// drain returns a handler that applies req to the peer in the path.
func (s *server) drain(req api.DrainRequest) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		req := req
		var err error
		var drain api.Drain
		if req.Peer, err = api.DecodePeer(pathVar(r, "peer")); err == nil {
			drain, err = s.service.Drain(r.Context(), req)
		}
		s.respond(w, r, drain, err)
	}
}

// onPeer calls do with the peer in the path and responds with 204.
func (s *server) onPeer(w http.ResponseWriter, r *http.Request, do func(peer.ID) error) {
	id, err := api.DecodePeer(pathVar(r, "peer"))
	if err == nil {
		err = do(id)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *server) listNodePins(w http.ResponseWriter, r *http.Request) {
	stream(s.responder, w, r, s.service.NodePins(r.Context()), func(e *encoder, pin api.NodePin) { e.value(pin) })
}

func (s *server) removeNodePin(w http.ResponseWriter, r *http.Request) {
	c, err := api.ParseCid(pathVar(r, "cid"))
	if err == nil {
		err = s.service.RemoveNodePin(r.Context(), c)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *server) handOver(w http.ResponseWriter, r *http.Request) {
	result, err := s.service.HandOver(r.Context())
	s.respond(w, r, result, err)
}

func (s *server) repoGC(w http.ResponseWriter, r *http.Request, q *query) {
	local, progress := q.boolean("local", false), q.boolean("progress", false)
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	steps := s.service.RepoGC(r.Context(), local)
	if progress {
		stream(s.responder, w, r, steps, func(e *encoder, step api.RepoGCStep) { e.value(step) })
		return
	}
	result, err := api.SumRepoGC(steps)
	s.respond(w, r, result, err)
}
