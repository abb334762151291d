package restapi

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// serveOperation runs the handler of o if the caller has the required token scope. It writes an
// audit record of a successful administrative change, unless the handler does that itself.
func (s *server) serveOperation(w http.ResponseWriter, r *http.Request, o *entry, declared []route.Param, known parameters) {
	scope := o.Scope
	if o.OrScope != "" && api.CallerOf(r.Context()).May(o.OrScope) {
		scope = o.OrScope
	}
	r, err := route.Admit(r, scope, o.Reach)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	q := parseQuery(r, known)
	if err := checkIgnored(w.Header(), r, &o.Route, declared, q); err != nil {
		s.fail(w, r, err)
		return
	}
	if s.config.Auditor == nil || o.Scope != api.ScopeAdmin || o.Method == http.MethodGet || o.Audited {
		o.serve(w, r, q)
		return
	}
	out := &recorder.Writer{ResponseWriter: w}
	defer func() { // deferred so that it also runs if the handler aborts a progress stream by panicking
		if out.Status/100 == 2 {
			s.auditChange(r, q)
		}
	}()
	o.serve(out, r, q)
}

const (
	adminAction  = "admin"         // api.AuditRecord.Action of an administrative request
	auditTimeout = 2 * time.Second // bounds how long writing the audit record delays the response
)

// auditChange records an administrative request that has succeeded. The change stands even if that fails,
// as it does when a peer has removed itself.
func (s *server) auditChange(r *http.Request, q *query) {
	declared := url.Values{}
	for name := range q.values {
		if q.known[name] {
			declared.Set(name, q.values.Get(name))
		}
	}
	detail := r.Method + " " + (&url.URL{Path: r.URL.Path, RawQuery: declared.Encode()}).RequestURI()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), auditTimeout)
	defer cancel()
	// Ignore "unsupported": a cluster has no audit log until all its peers are upgraded.
	if err := s.config.Auditor.RecordAudit(ctx, adminAction, detail); err != nil && api.CodeOf(err) != api.CodeUnsupported {
		s.log.Warn("cannot write the audit record of a change", "request", detail, "by", api.CallerOf(ctx).String(), "error", err)
	}
}

// permitWrite checks the caller's token scopes for one pin or unpin. A forced pin can make content
// expire, so it needs both the pin and the unpin scope.
func permitWrite(caller api.Caller, unpin, force bool) *api.Error {
	if !unpin {
		if err := route.Permit(caller, api.ScopePin); err != nil || !force {
			return err
		}
	}
	return route.Permit(caller, api.ScopeUnpin)
}

// permittedLines passes the lines through, setting Err on those that the caller's scopes do not allow.
func permittedLines(caller api.Caller, lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkLine] {
	if caller.May(api.ScopePin) && caller.May(api.ScopeUnpin) {
		return lines
	}
	return func(yield func(api.BulkLine) bool) {
		for line := range lines {
			if line.Err == nil {
				line.Err = permitWrite(caller, line.Unpin, line.Force)
			}
			if !yield(line) {
				return
			}
		}
	}
}

// reducedID returns what every client may know of a peer: no alerts, load or cluster addresses.
func reducedID(id api.ID) api.ID {
	return api.ID{ID: id.ID, PeerName: id.PeerName, ClusterPeers: id.ClusterPeers, Version: id.Version, Commit: id.Commit,
		RPCProtocolVersion: id.RPCProtocolVersion, IPFS: api.IPFSID{ID: id.IPFS.ID, Addresses: id.IPFS.Addresses}}
}
