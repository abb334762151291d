package tenancy

import (
	"cmp"
	"context"
	"iter"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// maxTokenName is the maximum length of a token's name in bytes.
const maxTokenName = 255

// requireTokenScope refuses a caller that may manage no tokens. The leader checks which ones it may.
func requireTokenScope(ctx context.Context) error {
	if caller.Of(ctx).May(api.ScopeToken) {
		return nil
	}
	return api.Errorf(api.CodeForbidden, "managing tokens needs the scope token or admin")
}

// CreateToken stores a token with the name, namespace, scopes and expiry of wanted, and returns it
// with its secret.
func (s *Service) CreateToken(ctx context.Context, wanted api.Token) (api.Token, error) {
	if err := requireTokenScope(ctx); err != nil {
		return api.Token{}, err
	}
	by := caller.Of(ctx)
	token := api.Token{Name: wanted.Name, Namespace: cmp.Or(wanted.Namespace, by.In()), Scopes: wanted.Scopes,
		Created: s.wall().UTC().Truncate(time.Second), Creator: by.Principal(),
		ExpiresAt: wanted.ExpiresAt.UTC().Truncate(time.Second)} // tokens are stored with a precision of seconds
	if !isAdmin(ctx) {
		if token.Namespace != by.In() {
			return api.Token{}, errOtherNamespace(ctx)
		}
		token.Parent = by.Token
	}
	if err := validateToken(token, s.wall()); err != nil {
		return api.Token{}, err
	}
	if err := s.checkLifetime(ctx, token); err != nil {
		return api.Token{}, err
	}
	if _, err := s.existing(ctx, token.Namespace); err != nil {
		return api.Token{}, err
	}
	id, secret, hash := auth.NewToken()
	token.ID = id
	if err := s.cluster.PutAPIToken(ctx, api.StoredToken{Token: token, Hash: hash}); err != nil {
		return api.Token{}, err
	}
	token.Secret = secret
	return token, nil
}

func validateToken(token api.Token, now time.Time) error {
	all := api.NewScopes(api.AllScopes()...)
	switch {
	case len(token.Name) > maxTokenName || !utf8.ValidString(token.Name) || strings.ContainsFunc(token.Name, unicode.IsControl):
		return api.Errorf(api.CodeInvalid, "invalid token name; use at most %d bytes of UTF-8 without control characters", maxTokenName)
	case token.Scopes == 0 || token.Scopes&^all != 0:
		return api.Errorf(api.CodeInvalid, "a token needs one or more of the scopes %s", all)
	case token.Scopes.ClusterWide() && token.Namespace != api.DefaultNamespace:
		return api.Errorf(api.CodeInvalid, "the scopes metrics, node and admin concern the entire cluster; "+
			"only tokens of the default namespace can have them")
	case !token.ExpiresAt.IsZero() && !token.ExpiresAt.After(now):
		return api.Errorf(api.CodeInvalid, "the token would already have expired at %s; choose a later time", token.ExpiresAt.Format(time.RFC3339))
	}
	return nil
}

// checkLifetime refuses a token that would outlive the caller's.
func (s *Service) checkLifetime(ctx context.Context, token api.Token) error {
	if caller.Of(ctx).Token == "" {
		return nil
	}
	own, err := s.callerToken(ctx)
	if err != nil || own.ExpiresAt.IsZero() || !token.ExpiresAt.IsZero() && !token.ExpiresAt.After(own.ExpiresAt) {
		return err
	}
	return api.Errorf(api.CodeForbidden, "a token cannot create one that outlives it; set an expiry no later than %s",
		own.ExpiresAt.UTC().Format(time.RFC3339))
}

// callerToken returns the caller's token if it is still valid.
func (s *Service) callerToken(ctx context.Context) (api.Token, error) {
	stored, exists, err := s.pinset.APIToken(caller.Of(ctx).Token)
	if err == nil && (!exists || !stored.ExpiresAt.IsZero() && !s.wall().Before(stored.ExpiresAt)) {
		err = api.Errorf(api.CodeUnauthorized, "the token has expired or was revoked; use another")
	}
	return stored.Token, err
}

// Tokens yields the API tokens of a namespace, or of all if it is "" or api.AllNamespaces. It omits
// the single-use tokens behind upload URLs. Only administrators see other namespaces, and the tokens of administrators.
func (s *Service) Tokens(ctx context.Context, namespace string) iter.Seq2[api.Token, error] {
	if err := requireTokenScope(ctx); err != nil {
		return failed[api.Token](err)
	}
	err := cmp.Or(s.catchUp(ctx), s.supported())
	if namespace == api.AllNamespaces {
		namespace = ""
	}
	if own := caller.Of(ctx).In(); !isAdmin(ctx) {
		if namespace = cmp.Or(namespace, own); namespace != own {
			return failed[api.Token](errOtherNamespace(ctx))
		}
	}
	if err == nil && namespace != "" {
		_, err = s.existing(ctx, namespace)
	}
	if err != nil {
		return failed[api.Token](err)
	}
	return func(yield func(api.Token, error) bool) {
		for stored, err := range s.pinset.APITokens(namespace) {
			visible := stored.Upload == nil && (isAdmin(ctx) || !stored.Scopes.Allows(api.ScopeAdmin))
			if visible && !yield(stored.Token, err) {
				return
			}
		}
	}
}

// RevokeToken removes a token.
func (s *Service) RevokeToken(ctx context.Context, id string) error {
	if err := requireTokenScope(ctx); err != nil {
		return err
	}
	return s.cluster.RemoveAPIToken(ctx, id)
}
