package restapi

import (
	"context"
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/cidform"
)

// pin serves POST /pins/{cid} and its path form. It validates the options before it resolves a
// path, so that validation errors do not depend on the network.
func (s *server) pin(w http.ResponseWriter, r *http.Request, q *query) {
	now := s.now()
	if r.Header.Get(headerIdempotency) != "" && q.values.Get("expire-at") != "" {
		now = now.Add(-ops.RetryWindow) // the leader refuses a time in the past, unless the request is a retry
	}
	options, force, reset := q.pinOptions(now), q.boolean("force"), read(q, ops.Reset, api.Reset{})
	if q.values.Get("mode")+q.values.Get("max-depth") == "" {
		options.Mode = "" // an existing pin keeps its depth
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	if err := permitWrite(api.CallerOf(r.Context()), false, force); err != nil {
		s.fail(w, r, err)
		return
	}
	id, err := requestID(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c, err := s.resolve(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	result, err := s.service.Pin(r.Context(), api.PinRequest{Cid: c, Options: options, Reset: reset, RequestID: id, Force: force})
	s.respondWrite(w, r, result, err)
}

func (s *server) unpin(w http.ResponseWriter, r *http.Request, q *query) {
	req, dry := read(q, ops.UnpinOverrides, api.UnpinRequest{}), read(q, ops.DryRun, false)
	name, claim := read(q, ops.UnpinName, ""), api.RequestKey(pinTarget(r))
	if q.err == nil && name != "" && claim != nil {
		q.err = api.Errorf(api.CodeInvalid, "a requestid already selects one request; omit the parameter name, or give the CID")
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	id, err := requestID(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c, err := s.resolve(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	req.Cid, req.Claim, req.AnyProtects, req.RequestID = c, claim, claim != nil, id
	if (dry || name != "") && !s.catchUp(r.Context()) {
		s.fail(w, r, errBehind)
		return
	}
	switch line := (api.BulkLine{Line: 1, Cid: c, Claim: claim, Unpin: true, Force: req.Force}); {
	case dry && name != "":
		preview, err := s.previewNamed(r.Context(), line, name)
		s.respond(w, r, preview, nothingNamed(err, name))
	case dry:
		preview, err := s.previewUnpin(r.Context(), line)
		s.respond(w, r, preview, nothingToUnpin(err, claim))
	case name != "":
		result, err := s.unpinNamed(r.Context(), req, name)
		s.respondWrite(w, r, result, nothingNamed(err, name))
	default:
		result, err := s.service.Unpin(r.Context(), req)
		if api.CodeOf(err) == api.CodeNotFound {
			s.hintOtherForm(w, r, c)
		}
		s.respondWrite(w, r, result, nothingToUnpin(err, claim))
	}
}

func (s *server) previewUnpin(ctx context.Context, line api.BulkLine) (api.UnpinPreview, error) {
	for preview := range s.service.PreviewUnpins(ctx, slices.Values([]api.BulkLine{line})) {
		if preview.Err != nil {
			return preview, preview.Err
		}
		return preview, nil
	}
	return api.UnpinPreview{}, api.Errorf(api.CodeUnavailable, "the request ended before the dry run finished: %w", context.Cause(ctx))
}

// pinTarget returns the CID, requestid or content path that follows /pins in the request path.
func pinTarget(r *http.Request) string {
	if space := pathVar(r, "space"); space != "" {
		return "/" + space + "/" + pathVar(r, "path")
	}
	return pathVar(r, "cid")
}

// resolve returns the CID that the request path names after /pins/, resolving a content path if needed.
func (s *server) resolve(r *http.Request) (api.Cid, error) {
	c, path, err := api.ParsePath(pinTarget(r))
	if err != nil || path == "" {
		return c, err
	}
	return s.service.Resolve(r.Context(), path)
}

func (s *server) getAllocation(w http.ResponseWriter, r *http.Request, c api.Cid) {
	pin, err := s.service.Allocation(r.Context(), c)
	if err != nil {
		s.hintOtherForm(w, r, c)
		s.fail(w, r, notPinned(err))
		return
	}
	s.writePin(w, r, pin)
}

// notPinned replaces a not_found error with the text that IPFS Cluster uses. The text must not
// contain the CID, because scripts search the output of 'pin ls CID' for it.
func notPinned(err error) error {
	if api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	return &api.Error{Code: api.CodeNotFound, Message: "pin is not part of the pinset"}
}

// nothingToUnpin is notPinned for an unpin, which may name one request of a CID that is still pinned.
func nothingToUnpin(err error, request *string) error {
	if request == nil || api.CodeOf(err) != api.CodeNotFound {
		return notPinned(err)
	}
	return api.Errorf(api.CodeNotFound, "%w: no pin request has this ID; it may have been deleted or replaced", notPinned(err))
}

// nothingNamed is notPinned for an unpin by name.
func nothingNamed(err error, name string) error {
	if api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	return api.Errorf(api.CodeNotFound, "%w under the name %q", notPinned(err), name)
}

// hintOtherForm adds a warning if c is pinned only under its other CID version.
func (s *server) hintOtherForm(w http.ResponseWriter, r *http.Request, c api.Cid) {
	route.Warn(w.Header(), cidform.Hint(r.Context(), s.service, c))
}
