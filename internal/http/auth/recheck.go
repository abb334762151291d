package auth

import (
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

var errWithdrawn = &api.Error{Code: api.CodeUnauthorized,
	Message: "unauthorized: the credentials of this request are no longer valid; repeat it with current ones"}

// ErrUndecided says that a user's hash has changed, and that the peer is too busy to compare a password with it.
var ErrUndecided = &api.Error{Code: api.CodeUnavailable,
	Message: "the user's password may have changed, and this peer is too busy to check it; repeat the request"}

// Rechecker returns a function that fails once the credentials with which p admitted r as caller are withdrawn.
// A request may outlast the expiry of its access token and, unless it is endless, that of its client certificate.
// Failures are not throttled.
func (p *Policy) Rechecker(r *http.Request, caller api.Caller, endless bool) func() *api.Error {
	a := p.shared
	if caller.Token != "" {
		return func() *api.Error { return a.Recheck(caller.Token) }
	}
	ctx, state, given := r.Context(), r.TLS, r.Header.Get("Authorization") // the handler may change r
	admitted, began := a.tokens.now(), time.Now()
	return func() *api.Error {
		current, login := p.current(), (&http.Request{Header: http.Header{"Authorization": {given}}}).WithContext(ctx)
		certifiedAt := began
		if endless {
			certifiedAt = time.Now()
		}
		if !current.Required() || current.Clients.accepts(state, certifiedAt) {
			return nil
		}
		if refusal := current.checkUsersKnown(); refusal != nil {
			return refusal.Err
		}
		if _, ok := current.accessTokenUser(login, admitted); ok {
			return nil
		}
		if _, ok := a.throttle.cachedUser(given, current.Users); ok {
			return nil
		}
		switch user, ok, busy := current.matchPassword(login); { // a new hash may be of the same password
		case ok, busy != nil && user == caller.User && current.Users[user] == p.Users[user]:
			return nil
		case busy != nil:
			return ErrUndecided
		}
		return errWithdrawn
	}
}

// SessionRechecker is Rechecker for a request that was admitted by a session, whose expiry it may outlast.
func (p *Policy) SessionRechecker(r *http.Request, session string) func() *api.Error {
	admitted := p.shared.tokens.now()
	return func() *api.Error {
		if _, refusal := p.current().resumeAt(r, session, admitted); refusal != nil {
			return refusal.Err
		}
		return nil
	}
}
