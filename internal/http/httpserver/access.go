package httpserver

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// checkAccess is middleware that checks the Host, the Origin and the credentials of a
// request before anything else is parsed. It also serves POST /token.
func (a API) checkAccess(authenticator *auth.Authenticator, next http.Handler) http.Handler {
	if a.Anonymous {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next.ServeHTTP(w, r.WithContext(api.WithCaller(r.Context(), auth.Unauthenticated(r))))
		})
	}
	g := &guard{api: a, auth: authenticator, next: next}
	if a.Pages != nil {
		g.pages = a.Pages.New(next, &Sessions{g})
	}
	return g
}

type guard struct {
	api   API
	auth  *auth.Authenticator
	next  http.Handler
	pages http.Handler // nil without API.Pages
}

func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a := &g.api
	if a.Signed != nil && a.Signed(r) {
		if !allowAnyOrigin(w, r) {
			g.next.ServeHTTP(w, g.as(r, auth.Unauthenticated(r)))
		}
		return
	}
	if a.Links && isDownloadLink(r) {
		g.serveLink(w, r)
		return
	}
	if g.pages != nil && a.Pages.selects(r) {
		g.servePages(w, r)
		return
	}
	policy := g.policyFor(r)
	r, answered := g.admitOrigin(w, r, policy)
	if answered {
		return
	}
	open := a.Open != nil && a.Open(r)
	var err *api.Error
	if !open && !a.ClosedGateway {
		err = checkHost(policy, r)
	}
	if err == nil && !a.SkipOriginCheck {
		err = a.checkOrigin(r)
	}
	switch {
	case err != nil:
		a.reportRefused(RefusedHost)
		a.Deny(w, err)
	case open:
		g.serveOpen(w, r, policy)
	case a.Tokens && r.Method == http.MethodPost && r.URL.Path == "/token":
		g.serveToken(w, r, policy)
	default:
		g.serveProtected(w, r, policy)
	}
}

// policyFor returns the current access rules for r.
func (g *guard) policyFor(r *http.Request) *auth.Policy {
	if g.api.Diagnostic != nil && g.api.Diagnostic(r) {
		return g.auth.Policy().ForDiagnostics()
	}
	return g.auth.Policy()
}

// checkHost rejects an unknown host name on a peer that requires no credentials.
func checkHost(policy *auth.Policy, r *http.Request) *api.Error {
	if policy.Required() || isSafeHost(policy, r) {
		return nil
	}
	host := r.Host
	if policy.AllowsHost(host) {
		host = forwarded.ReceivedHost(r)
	}
	return api.Errorf(api.CodeForbidden, "host name %q is not allowed; add it to http.allowed_hosts, or use the peer's IP address", host)
}

// isSafeHost reports whether r cannot be the result of DNS rebinding, in which a web page
// reaches a peer that requires no credentials through a DNS name of its own.
func isSafeHost(policy *auth.Policy, r *http.Request) bool {
	// A page in a browser on a proxy's machine can set X-Forwarded-Host, but not Host.
	return unreachableByBrowsers(r) || policy.AllowsHost(r.Host) && policy.AllowsHost(forwarded.ReceivedHost(r))
}

// serveOpen serves a route that needs no credentials. A caller without the metrics scope gets the
// API's Public handler, if it has one. Wrong credentials count as a failed login.
func (g *guard) serveOpen(w http.ResponseWriter, r *http.Request, policy *auth.Policy) {
	caller, refusal := g.authenticate(r, policy)
	if refusal != nil || !policy.Required() && !isSafeHost(policy, r) {
		caller = auth.Unauthenticated(r)
	}
	handler := g.next
	if g.api.Public != nil && !caller.May(api.ScopeMetrics) {
		handler = g.api.Public
	}
	handler.ServeHTTP(w, g.as(r, caller))
}

func (g *guard) serveProtected(w http.ResponseWriter, r *http.Request, policy *auth.Policy) {
	caller, refusal := g.authenticate(r, policy)
	if refusal != nil {
		g.refuse(w, r, refusal, RefusedThrottle)
		return
	}
	r = g.as(r, caller)
	if refusal := g.auth.CountRequest(caller); refusal != nil {
		g.refuse(w, r, refusal, RefusedRate)
		return
	}
	if g.api.Scope != "" {
		if err := route.Permit(caller, g.api.Scope); err != nil {
			g.api.Deny(w, err)
			return
		}
	}
	if g.api.ClosedGateway {
		w = &privateWriter{ResponseWriter: w}
	}
	endless := g.api.Endless != nil && g.api.Endless(r)
	g.serveWhileValid(w, r, policy.Rechecker(r, caller, endless), g.next, g.api.Deny)
}

func (g *guard) serveToken(w http.ResponseWriter, r *http.Request, policy *auth.Policy) {
	route.Report(w, "/token")
	caller, token, refusal := policy.IssueToken(r)
	if refusal != nil {
		g.refuse(w, r, refusal, RefusedThrottle)
		return
	}
	entryOf(r).identify(caller)
	w.Header().Set("Cache-Control", "no-store")
	WriteJSON(w, http.StatusOK, token)
}

// refuse sends the error response for a refusal, after the delay for a failed login. limit is the
// reason to report to Events if the refusal is for a rate limit.
func (g *guard) refuse(w http.ResponseWriter, r *http.Request, refusal *auth.Refusal, limit string) {
	g.delayRefusal(w, r, refusal, limit)
	if refusal.Err.Code == api.CodeUnauthorized {
		w.Header().Add("WWW-Authenticate", `Bearer realm="Restricted Cluster API"`)
		w.Header().Add("WWW-Authenticate", `Basic realm="Restricted Cluster API"`)
	}
	g.api.Deny(w, refusal.Err)
}

// delayRefusal reports a refusal to Events, and either waits out the delay for a failed login or sets
// Retry-After.
func (g *guard) delayRefusal(w http.ResponseWriter, r *http.Request, refusal *auth.Refusal, limit string) {
	switch refusal.Err.Code {
	case api.CodeRateLimited:
		g.api.reportRefused(limit)
		w.Header().Set("Retry-After", strconv.Itoa(int((refusal.Wait+time.Second-1)/time.Second)))
	case api.CodeUnauthorized:
		g.api.reportRefused(RefusedCredentials)
		select {
		case <-time.After(refusal.Wait):
		case <-r.Context().Done():
		}
	case api.CodeForbidden: // trying again does not help
	default:
		w.Header().Set("Retry-After", "1")
	}
}

// as returns r with the caller in its context, and with the route.Gate through which route.Admit
// checks namespaces.
func (g *guard) as(r *http.Request, caller api.Caller) *http.Request {
	entry := entryOf(r)
	entry.identify(caller)
	return r.WithContext(api.WithCaller(route.WithGate(r.Context(), gate{g.auth, entry}), caller))
}

// gate implements route.Gate for one request.
type gate struct {
	auth  *auth.Authenticator
	entry *logEntry
}

func (g gate) CheckNamespace(ctx context.Context, name string) error {
	return g.auth.CheckNamespace(ctx, name)
}

func (g gate) Identified(caller api.Caller) { g.entry.identify(caller) }

// Embedded is middleware for the REST handler of a program that embeds a peer. It checks no
// credentials: a request acts as the peer itself unless the program has set a caller. It refuses API
// tokens, whose holders must not get full access.
func Embedded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if auth.MentionsAPIToken(r) {
			DenyREST(w, api.Errorf(api.CodeUnauthorized, "the embedded handler does not check API tokens; use an address of restapi.listen"))
			return
		}
		next.ServeHTTP(w, r.WithContext(caller.OrSelf(r.Context())))
	})
}
