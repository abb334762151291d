package api

import (
	"cmp"
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Caller identifies the caller of a request, as seen by the peer that received it.
type Caller = Asker

// Asker is the original name of [Caller], which new code should use.
type Asker struct {
	User string  `json:",omitempty"` // authenticated user; empty if the peer requires no credentials
	From string  `json:",omitempty"` // client address; empty for a client on the peer's host
	Via  peer.ID `json:",omitempty"` // the peer that received the request

	Namespace string `json:",omitempty"` // namespace that the request acts in; empty means DefaultNamespace
	Token     string `json:",omitempty"` // ID of the API token, if the caller used one
	Scopes    Scopes `json:",omitempty"` // the token's scopes; other callers may do everything
}

// String describes the caller for messages and logs.
func (a Asker) String() string {
	who := "an anonymous client"
	if a.User != "" {
		who = "user " + a.User
	}
	if a.Token != "" {
		who = "token " + a.Token
	}
	if a.From != "" {
		who += " at " + a.From
	}
	return who
}

// In returns the namespace that the caller acts in.
func (a Asker) In() string { return cmp.Or(a.Namespace, DefaultNamespace) }

// May reports whether the caller has a scope. Only tokens are restricted.
func (a Asker) May(scope Scope) bool { return a.Token == "" || a.Scopes.Allows(scope) }

// Principal returns "token:ID", "user:NAME", or "" for an anonymous caller.
func (a Asker) Principal() string {
	switch {
	case a.Token != "":
		return "token:" + a.Token
	case a.User != "":
		return "user:" + a.User
	}
	return ""
}

// AccessToken is a bearer token that can be used instead of a user's password until it expires.
type AccessToken struct {
	Token     string    `json:"token"`
	ExpiresAt time.Time `json:"expires_at"`
}

// ErrWantsPassword is returned when an access token is requested without a password.
var ErrWantsPassword = &Error{Code: CodeUnauthorized,
	Message: "unauthorized: requesting a token requires a user name and password from this peer's http.users"}

type callerKey struct{}

// WithCaller returns a context that carries the caller a.
func WithCaller(ctx context.Context, a Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, a)
}

// CallerOf returns the caller stored in ctx. The zero Caller means the peer itself or an unknown caller.
func CallerOf(ctx context.Context) Caller {
	a, _ := LookupCaller(ctx)
	return a
}

// LookupCaller returns the caller stored in ctx, and whether there is one. Unlike CallerOf, it lets
// an access check tell the peer itself from a caller that was never set.
func LookupCaller(ctx context.Context) (Caller, bool) {
	a, ok := ctx.Value(callerKey{}).(Caller)
	return a, ok
}

// WithAsker calls WithCaller.
//
// Deprecated: Use WithCaller.
func WithAsker(ctx context.Context, a Asker) context.Context { return WithCaller(ctx, a) }

// AskerOf calls CallerOf.
//
// Deprecated: Use CallerOf.
func AskerOf(ctx context.Context) Asker { return CallerOf(ctx) }
