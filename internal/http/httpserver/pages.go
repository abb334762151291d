package httpserver

import (
	"context"
	"net/http"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

// Pages is a web interface on the listener of an API. Its requests pass the Host and Origin checks and
// get no CORS headers. Their caller has no scopes until Sessions.Admit identifies it.
type Pages struct {
	// Path is where the pages are, such as "/ui". The session cookie is limited to it.
	Path string
	// New returns the handler of the pages. api serves the API to the caller in a request's context.
	New func(api http.Handler, sessions *Sessions) http.Handler
	// LoggedOut, if set, is called with each session that a browser ends, to end it on the other peers.
	LoggedOut func(ctx context.Context, session string)
}

// selects reports whether r is for the pages. A browser that opens the listener's root is sent there too.
func (p *Pages) selects(r *http.Request) bool {
	return r.URL.Path == p.Path || strings.HasPrefix(r.URL.Path, p.Path+"/") ||
		r.URL.Path == "/" && r.Method == http.MethodGet && strings.HasPrefix(r.Header.Get("Accept"), "text/html")
}

func (g *guard) servePages(w http.ResponseWriter, r *http.Request) {
	policy := g.auth.Policy()
	err := checkHost(policy, r)
	// The browser knows its origin even if a proxy changes Host. That does not rule out DNS rebinding,
	// so it suffices only where credentials are required.
	if err == nil && (!policy.Required() || r.Header.Get("Sec-Fetch-Site") != "same-origin") {
		err = g.api.checkOrigin(r)
	}
	if err != nil {
		g.api.reportRefused(RefusedHost)
		g.api.Deny(w, err)
		return
	}
	g.pages.ServeHTTP(w, g.as(r, auth.Unauthenticated(r)))
}

// Sessions keeps browsers logged in to Pages with a cookie. No other route reads that cookie.
type Sessions struct{ guard *guard }

// Methods reports how one can use the pages besides with an API token: with a password, or without
// any credentials.
func (s *Sessions) Methods() (password, anonymous bool) {
	policy := s.guard.auth.Policy()
	return len(policy.Users) > 0, !policy.Required()
}

// Present reports whether r has a session cookie, valid or not.
func (s *Sessions) Present(r *http.Request) bool { return len(s.cookies(r)) > 0 }

func (s *Sessions) cookies(r *http.Request) []*http.Cookie {
	return r.CookiesNamed(s.guard.auth.Policy().SessionCookie())
}

// Login checks a user's password, or an API token if user is empty, and sets the session cookie. It works
// without a leader, because each page checks the session again.
func (s *Sessions) Login(w http.ResponseWriter, r *http.Request, user, secret string) *api.Error {
	caller, session, refusal := s.guard.auth.Policy().ForDiagnostics().Login(r, user, secret)
	if refusal != nil {
		s.guard.delayRefusal(w, r, refusal, RefusedThrottle)
		return refusal.Err
	}
	entryOf(r).identify(caller)
	s.setCookie(w, r, session, 0)
	return nil
}

// Logout ends the session of r and removes its cookie.
func (s *Sessions) Logout(w http.ResponseWriter, r *http.Request) {
	for _, cookie := range s.cookies(r) {
		ended := s.guard.auth.Policy().ForDiagnostics().Logout(r.Context(), cookie.Value)
		if tell := s.guard.api.Pages.LoggedOut; ended && tell != nil {
			tell(r.Context(), cookie.Value)
		}
	}
	s.setCookie(w, r, "", -1)
}

// setCookie sets a cookie that lasts until the browser closes. It outlives its session, so that on a
// listener without users an expired token leads to the login page and not to full access.
func (s *Sessions) setCookie(w http.ResponseWriter, r *http.Request, value string, maxAge int) {
	http.SetCookie(w, &http.Cookie{Name: s.guard.auth.Policy().SessionCookie(), Value: value, Path: forwarded.CookiePath(r, s.guard.api.Pages.Path),
		MaxAge: maxAge, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://")}) // a proxy may terminate TLS
}

// Admit identifies the sender of r by its session or, without one, as the API would. It calls next
// with that caller in the context, or else deny. The request counts once toward its namespace's rate
// limit, and ends if its session or credentials are withdrawn.
func (s *Sessions) Admit(w http.ResponseWriter, r *http.Request, next http.Handler, deny func(http.ResponseWriter, *api.Error)) {
	g, policy := s.guard, s.guard.policyFor(r)
	caller, refusal := s.identify(r, policy)
	limit := RefusedThrottle
	if refusal == nil {
		r = g.as(r, caller)
		refusal, limit = g.auth.CountRequest(caller), RefusedRate
	}
	if refusal != nil {
		g.delayRefusal(w, r, refusal, limit)
		deny(w, refusal.Err)
		return
	}
	check := policy.Rechecker(r, caller, false) // the pages have no endless streams
	if cookies := s.cookies(r); len(cookies) == 1 {
		check = policy.SessionRechecker(r, cookies[0].Value)
	}
	g.serveWhileValid(w, r, check, next, deny)
}

func (s *Sessions) identify(r *http.Request, policy *auth.Policy) (api.Caller, *auth.Refusal) {
	switch cookies := s.cookies(r); len(cookies) {
	case 0:
		return s.guard.authenticate(r, policy)
	case 1:
		return policy.Resume(r, cookies[0].Value)
	}
	// A page on another port of this host can add a cookie of the same name, to substitute its own session.
	return api.Caller{}, &auth.Refusal{Err: api.Errorf(api.CodeForbidden,
		"forbidden: the browser sent several session cookies; delete the cookies of this host and log in again")}
}
