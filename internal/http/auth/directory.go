package auth

import (
	"context"
	"crypto/subtle"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Directory is this peer's replica of the API tokens and namespaces.
type Directory interface {
	APIToken(id string) (api.StoredToken, bool, error)
	Namespace(name string) (api.Namespace, bool)
	// NoteUse is called whenever a token is accepted.
	NoteUse(api.Token)
	// CatchUp returns when the replica includes every write that was acknowledged before the call.
	CatchUp(ctx context.Context) error
	// Staleness returns for how long the replica may have missed writes: the time since this peer last
	// heard from a leader, or 0 on a leader. It is called for every request with a token.
	Staleness() time.Duration
}

// SetDirectory sets where API tokens and namespaces are looked up. Until it is called, API tokens
// are refused as unavailable.
func (a *Authenticator) SetDirectory(d Directory) { a.tokens.directory.Store(&d) }

// SetClock sets the clock by which tokens and sessions expire. Until it is called, that is the system's.
func (a *Authenticator) SetClock(wall func() time.Time) { a.tokens.wall.Store(&wall) }

func (t *apiTokens) now() time.Time {
	if wall := t.wall.Load(); wall != nil {
		return (*wall)()
	}
	return time.Now()
}

const (
	// MaxStaleness is how long a peer accepts tokens and the cluster's passwords without contact with a leader.
	// It bounds the time for which a withdrawn one works on a peer that is cut off.
	MaxStaleness    = 10 * time.Second
	catchUpInterval = 100 * time.Millisecond // minimum time between two calls of Directory.CatchUp
	catchUpTimeout  = 3 * time.Second
)

// apiTokens checks API tokens against the Directory. A token cannot be guessed, so failures are not
// throttled, which would also hit other clients behind the same address.
type apiTokens struct {
	directory atomic.Pointer[Directory]
	wall      atomic.Pointer[func() time.Time]
	logger    *slog.Logger

	catchUps atomic.Uint64 // number of catch-ups begun
	busy     chan struct{} // held during a catch-up; guards the next two fields
	begunAt  time.Time
	result   error

	mu       sync.Mutex
	unlogged int // refused tokens since the last log line
	loggedAt time.Time
}

func newAPITokens(logger *slog.Logger) *apiTokens {
	return &apiTokens{logger: logger, busy: make(chan struct{}, 1)}
}

var errUnknownToken = &api.Error{Code: api.CodeUnauthorized,
	Message: "unauthorized: the API token is unknown or was revoked; ask an administrator for a new one"}

func (t *apiTokens) authenticate(r *http.Request, id string, hash [32]byte) (api.Caller, *Refusal) {
	token, found, err := t.lookUp(id)
	if err == nil && !found { // it may just have been created through another peer
		if err = t.catchUp(r.Context()); err == nil {
			token, found, err = t.lookUp(id)
		}
	}
	switch {
	case err != nil:
	case !found || subtle.ConstantTimeCompare(hash[:], token.Hash[:]) != 1:
		err = errUnknownToken
	case token.Upload != nil:
		err = api.Errorf(api.CodeUnauthorized, "unauthorized: this token works only in its upload URL")
	default:
		err = checkExpiry(token, t.now())
	}
	if err != nil {
		if err.Code == api.CodeUnauthorized {
			t.logRefusal(r, id)
		}
		return api.Caller{}, &Refusal{Err: err}
	}
	if err := t.accept(token); err != nil {
		return api.Caller{}, &Refusal{Err: err}
	}
	caller := api.Caller{From: origin(r), Namespace: token.Namespace, Token: id, Scopes: token.Scopes}
	if caller.In() != api.DefaultNamespace {
		caller.Scopes &= api.NewScopes(api.ScopeRead, api.ScopePin, api.ScopeUnpin, api.ScopeAdd, api.ScopeWebhook, api.ScopeName, api.ScopeToken,
			api.ScopePurge)
	}
	return caller, nil
}

// accept notes the use of a valid token, or refuses it if its namespace is suspended.
func (t *apiTokens) accept(token api.StoredToken) *api.Error {
	d := *t.directory.Load()
	if namespace, _ := d.Namespace(token.Namespace); namespace.Suspended() {
		if token.Upload != nil { // whoever has a URL must not learn the reason
			return ErrOwnerSuspended
		}
		return api.AsError(namespace.CheckActive())
	}
	if token.Upload == nil {
		d.NoteUse(token.Token)
	}
	return nil
}

// ErrOwnerSuspended refuses an upload URL or download link of a suspended namespace.
var ErrOwnerSuspended = &api.Error{Code: api.CodeForbidden, Message: "the namespace of this URL is suspended; ask whoever gave it to you"}

func checkExpiry(token api.StoredToken, now time.Time) *api.Error {
	if token.ExpiresAt.IsZero() || now.Before(token.ExpiresAt) {
		return nil
	}
	return api.Errorf(api.CodeUnauthorized, "unauthorized: the API token expired at %s; ask an administrator for a new one",
		token.ExpiresAt.UTC().Format(time.RFC3339))
}

// lookUp reads a token from this peer's Directory. It fails if the peer has had no contact with a
// leader for MaxStaleness, because the token may have been revoked since.
func (t *apiTokens) lookUp(id string) (api.StoredToken, bool, *api.Error) {
	d := t.directory.Load()
	if d == nil {
		return api.StoredToken{}, false, api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
	}
	if (*d).Staleness() > MaxStaleness {
		return api.StoredToken{}, false, api.Errorf(api.CodeUnavailable,
			"this peer has no contact with a leader, so it cannot tell whether the API token was revoked; try again, or use another peer")
	}
	token, found, err := (*d).APIToken(id)
	if err != nil {
		return api.StoredToken{}, false, api.Errorf(api.CodeUnavailable, "read the API token: %w", err)
	}
	return token, found, nil
}

// catchUp waits for a Directory.CatchUp that begins after this call. Concurrent callers share one.
func (t *apiTokens) catchUp(ctx context.Context) *api.Error {
	before := t.catchUps.Load()
	select {
	case t.busy <- struct{}{}:
		defer func() { <-t.busy }()
	case <-ctx.Done():
		return api.AsError(ctx.Err())
	}
	if t.catchUps.Load() == before {
		time.Sleep(time.Until(t.begunAt.Add(catchUpInterval)))
		t.catchUps.Add(1)
		t.begunAt = time.Now()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), catchUpTimeout) // others need the result too
		defer cancel()
		t.result = (*t.directory.Load()).CatchUp(ctx)
	}
	if t.result != nil {
		return api.Errorf(api.CodeUnavailable, "this peer does not know the token or namespace and cannot check with the leader: %w; "+
			"try again, or use another peer", t.result)
	}
	return nil
}

// logRefusal logs a refused API token, in at most one line per logInterval for all tokens.
func (t *apiTokens) logRefusal(r *http.Request, id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unlogged++
	if time.Since(t.loggedAt) >= logInterval {
		t.logger.Warn("API token refused", "token", id, "from", origin(r), "attempts", t.unlogged)
		t.loggedAt, t.unlogged = time.Now(), 0
	}
}

// Recheck returns an error if the API token of a running request would no longer be accepted.
func (a *Authenticator) Recheck(id string) *api.Error {
	token, found, err := a.tokens.lookUp(id)
	switch {
	case err != nil:
		return err
	case !found:
		return errUnknownToken
	}
	if err := checkExpiry(token, a.tokens.now()); err != nil {
		return err
	}
	return a.tokens.accept(token)
}

// CheckNamespace returns an error with code not_found if there is no such namespace.
func (a *Authenticator) CheckNamespace(ctx context.Context, name string) error {
	d := a.tokens.directory.Load()
	if d == nil {
		return api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
	}
	if _, found := (*d).Namespace(name); found {
		return nil
	}
	if err := a.tokens.catchUp(ctx); err != nil {
		return err
	}
	if _, found := (*d).Namespace(name); !found {
		return api.Errorf(api.CodeNotFound, "there is no namespace %s; 'cluster-ctl namespace ls' lists them", name)
	}
	return nil
}
