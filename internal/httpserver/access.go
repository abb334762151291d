package httpserver

import (
	"net/http"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/auth"
)

// checkAccess is middleware that checks the Host, the Origin and the credentials of a
// request before anything else is parsed. It also serves POST /token.
func (a API) checkAccess(authenticator *auth.Authenticator, next http.Handler) http.Handler {
	if a.Anonymous {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.handleCORS(w, r) {
			return
		}
		policy := authenticator.Policy()
		open := a.Open != nil && a.Open(r)
		var err *api.Error
		if !open && !policy.Required() && !isSafeHost(policy, r) {
			err = api.Errorf(api.CodeForbidden, "host name %q is not allowed; add it to http.allowed_hosts, or use the peer's IP address", r.Host)
		} else if !a.SkipOriginCheck {
			err = a.checkOrigin(r)
		}
		switch {
		case err != nil:
			a.reportRefused(RefusedHost)
			a.Deny(w, err)
		case policy.Required() && !open && !a.authenticate(w, r, policy):
			// authenticate has responded.
		case a.isTokenRequest(r):
			a.serveToken(w, r, policy)
		case open && a.Public != nil && !isTrusted(policy, r):
			a.Public.ServeHTTP(w, r)
		default:
			next.ServeHTTP(w, r.WithContext(api.WithCaller(r.Context(), policy.Caller(r))))
		}
	})
}

// isSafeHost reports whether r cannot be the result of DNS rebinding, in which a web page
// reaches a peer that requires no credentials through a DNS name of its own.
func isSafeHost(policy *auth.Policy, r *http.Request) bool {
	return unreachableByBrowsers(r) || policy.AllowsHost(r.Host)
}

// isTrusted reports whether a request to an open route would also be allowed on other
// routes. Wrong credentials count as a failed login.
func isTrusted(policy *auth.Policy, r *http.Request) bool {
	if !policy.Required() {
		return isSafeHost(policy, r)
	}
	_, err := policy.Authenticate(r)
	return err == nil
}

// authenticate reports whether r has valid credentials, and writes the error response if not.
func (a *API) authenticate(w http.ResponseWriter, r *http.Request, policy *auth.Policy) bool {
	check := policy.Authenticate
	if a.isTokenRequest(r) {
		check = policy.CheckPassword // a token request needs the password, and a certificate or token must not bypass its throttle
	}
	wait, err := check(r)
	switch {
	case err == nil:
		return true
	case err.Code == api.CodeRateLimited:
		a.reportRefused(RefusedThrottle)
		w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
	default:
		a.reportRefused(RefusedCredentials)
		select {
		case <-time.After(wait):
		case <-r.Context().Done():
		}
		w.Header().Add("WWW-Authenticate", `Bearer realm="Restricted Cluster API"`)
		w.Header().Add("WWW-Authenticate", `Basic realm="Restricted Cluster API"`)
	}
	a.Deny(w, err)
	return false
}

func (a *API) isTokenRequest(r *http.Request) bool {
	return a.Tokens && r.Method == http.MethodPost && r.URL.Path == "/token"
}

func (a *API) serveToken(w http.ResponseWriter, r *http.Request, policy *auth.Policy) {
	token, err := policy.IssueToken(r)
	if err != nil {
		a.Deny(w, api.AsError(err))
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	WriteJSON(w, http.StatusOK, token)
}
