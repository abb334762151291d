package restapi

import (
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func (s *server) statusAll(w http.ResponseWriter, r *http.Request, in ops.StatusesRequest) {
	req, count := in.Query, in.Page.Count
	req.After, req.Limit = in.Page.After, in.Page.Limit
	// Without status conditions, the pinset alone gives the count.
	pinsetOnly := req.Filter == api.StatusUndefined && len(req.Cids) == 0 && !req.Local
	if count || pinsetOnly && r.Method == http.MethodHead {
		n, err := s.countStatuses(r.Context(), req, pinsetOnly)
		s.respondCount(w, r, count, n, err)
		return
	}
	stream(s.responder, w, r, s.service.StatusAll(r.Context(), req), (*encoder).status)
}

// countStatuses counts in the pinset if possible, and otherwise by listing all statuses.
func (s *server) countStatuses(ctx context.Context, req api.StatusQuery, pinsetOnly bool) (uint64, error) {
	if pinsetOnly {
		return s.service.Count(ctx, req.Pins)
	}
	req.After, req.Limit, req.OmitRemote = api.Cid{}, 0, true
	n := uint64(0)
	for _, err := range s.service.StatusAll(ctx, req) {
		if err != nil {
			return 0, err
		}
		n++
	}
	return n, nil
}

// askingEarly makes the route of ops.Status call the holders before it waits for the leader.
func (s *server) askingEarly(o entry) entry {
	if s.config.Early.Status == nil {
		return o
	}
	serve := o.serve
	o.serve = func(w http.ResponseWriter, r *http.Request, q *query) {
		if req, err := ops.Status.Parse(s.source(r, q)); err == nil && q.err == nil && !req.Local {
			ctx, cancel := s.config.Early.Status(r.Context(), req.Cid)
			defer cancel()
			r = r.WithContext(ctx)
		}
		serve(w, r, q)
	}
	return o
}

func (s *server) status(w http.ResponseWriter, r *http.Request, req ops.StatusRequest) {
	get := s.service.Status
	if req.OmitRemote {
		get = s.statusWithoutRemote
	}
	s.statusOfOne(w, r, req, get)
}

// statusWithoutRemote is Service.Status without the remote entries. A query for one CID has one result.
func (s *server) statusWithoutRemote(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error) {
	for info, err := range s.service.StatusAll(ctx, api.StatusQuery{Cids: []api.Cid{c}, Local: local, OmitRemote: true}) {
		return info, err
	}
	return api.GlobalPinInfo{}, api.Errorf(api.CodeInternal, "the query for %s returned no status", c)
}

func (s *server) recoverOne(w http.ResponseWriter, r *http.Request, req ops.StatusRequest) {
	s.statusOfOne(w, r, req, s.service.Recover)
}

func (s *server) recoverAll(w http.ResponseWriter, r *http.Request, local bool) {
	stream(s.responder, w, r, s.service.RecoverAll(r.Context(), local), (*encoder).status)
}

// statusOfOne responds with the result of get for the CID in the path.
func (s *server) statusOfOne(w http.ResponseWriter, r *http.Request, req ops.StatusRequest,
	get func(context.Context, api.Cid, bool) (api.GlobalPinInfo, error)) {
	status, err := get(r.Context(), req.Cid, req.Local)
	if err == nil && status.Created.IsZero() {
		if unknown := errIfBehind(r); unknown != nil && !req.Local {
			s.fail(w, r, unknown)
			return
		}
		s.hintOtherForm(w, r, req.Cid)
	}
	early := false
	if err == nil && r.Method == http.MethodGet && !req.Local {
		early, err = s.endsWaitEarly(r.Context(), status)
	}
	if early {
		s.respond(w, r, holdBack(status), nil)
		return
	}
	s.respond(w, r, statusJSON(status), err)
}

func (s *server) explain(w http.ResponseWriter, r *http.Request, c api.Cid) {
	explanation, err := s.service.Explain(r.Context(), c)
	explanation.Pin, explanation.Peers = pinJSON(explanation.Pin), nonNil(explanation.Peers)
	s.respond(w, r, explanation, err)
}
