package httpserver

import (
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// StoredOrigins reports whether the cluster allows the pages of an origin for all callers, and which
// namespaces allow them for their tokens.
type StoredOrigins func(origin string) (all bool, namespaces []string)

// admitOrigin is handleCORS with the origins that the cluster stores. For one of those, it returns the request
// without the browser's headers, because the later checks, and Kubo's, know only the peer's own origins.
func (g *guard) admitOrigin(w http.ResponseWriter, r *http.Request, policy *auth.Policy) (_ *http.Request, answered bool) {
	a, origin := &g.api, r.Header.Get("Origin")
	if a.handleCORS(w, r) {
		return r, true
	}
	if a.StoredOrigins == nil || a.checkOrigin(r) == nil || slices.Contains(a.AllowedOrigins, "*") {
		return r, false
	}
	all, namespaces := a.StoredOrigins(origin)
	if !all && (len(namespaces) == 0 || !policy.Required()) {
		return r, false
	}
	w.Header().Set("Vary", "Origin")
	w.Header().Set("Access-Control-Allow-Origin", origin)
	if all {
		w.Header().Set("Access-Control-Allow-Credentials", "true")
	}
	if answerPreflight(w, r) || !all && !g.admitTokenOf(w, r, policy, namespaces) {
		return r, true
	}
	r = r.WithContext(r.Context())
	r.Header = r.Header.Clone()
	for _, name := range []string{"Origin", "Referer", "User-Agent"} {
		r.Header.Del(name)
	}
	return r, false
}

// admitTokenOf refuses a request unless it has the bearer token of a customer in one of the namespaces. A browser
// adds passwords and client certificates to a page's requests by itself, but never a bearer token.
func (g *guard) admitTokenOf(w http.ResponseWriter, r *http.Request, policy *auth.Policy, namespaces []string) bool {
	if auth.HasBearerAPIToken(r) {
		by, refusal := policy.Authenticate(r)
		if refusal != nil {
			g.refuse(w, r, refusal, RefusedThrottle)
			return false
		}
		if !by.Scopes.ClusterWide() && slices.Contains(namespaces, by.In()) {
			return true
		}
	}
	g.api.reportRefused(RefusedHost)
	g.api.Deny(w, api.Errorf(api.CodeForbidden, "requests from %q need a bearer token of a namespace that allows this origin, "+
		"without the scopes admin, node and metrics", r.Header.Get("Origin")))
	return false
}
