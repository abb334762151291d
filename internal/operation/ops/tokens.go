package ops

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var scopes = param.Type[api.Scopes]{Kind: route.Names, Parse: api.ParseScopes, Format: api.Scopes.String}

// TokenRequest is the request of CreateToken.
type TokenRequest struct {
	Token    api.Token
	Lifetime time.Duration
}

func (r TokenRequest) oneExpiry() error {
	if r.Lifetime > 0 && !r.Token.ExpiresAt.IsZero() {
		return api.Errorf(api.CodeInvalid, "expire-at is also given; use only one")
	}
	return nil
}

// CreateToken generates an API token. The secret never leaves the receiving peer for the leader.
var CreateToken = operation.Op[TokenRequest, api.Token]{
	Method: "POST", Path: "/tokens", Scope: api.ScopeToken, Audited: true,
	Summary: "Creates an API token. Only this response has its `secret`. Each request creates another token, " +
		"even with the same `Idempotency-Key`; after `unknown_outcome`, look for the token by name and revoke it. " +
		"Without the scope `admin`, it can have [no more rights](namespaces.md#tokens-that-customers-create) than the caller.",
	Errors: route.WithCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeOverQuota, api.CodeUnsupported), Example: "namespace=acme&scope=read,add&name=ci",
	Strict: true, NoStore: true, Retry: operation.Never,
	Params: param.List[TokenRequest]{
		param.Query("namespace", param.Text, func(r *TokenRequest) *string { return &r.Token.Namespace },
			"the namespace that the token acts in (required)"),
		param.Query("scope", scopes, func(r *TokenRequest) *api.Scopes { return &r.Token.Scopes },
			"`read`, `pin`, `unpin`, `add`, `webhook`, `name`, `token`; in the namespace `default` also `metrics`, `node`, `admin` (required)"),
		param.Query("name", param.Text, func(r *TokenRequest) *string { return &r.Token.Name },
			"a label for the token"),
		param.Query("expire-in", param.Duration, func(r *TokenRequest) *time.Duration { return &r.Lifetime },
			"lifetime of the token, such as `30d`; default: unlimited").Check(TokenRequest.oneExpiry),
		param.Query("expire-at", param.Time, func(r *TokenRequest) *time.Time { return &r.Token.ExpiresAt },
			"when the token expires; an alternative to `expire-in`"),
	},
}

// Tokens lists the API tokens of a namespace.
var Tokens = operation.List[string, api.Token]{
	Method: "GET", Path: "/tokens", Scope: api.ScopeToken, Freshness: operation.ReadPoint,
	Summary: "Lists the API tokens, without their secrets. Without the scope `admin`, a token gets those of its namespace.",
	Example: "namespace=acme",
	Params: param.List[string]{param.Query("namespace", namespaceOrAll.Default(api.AllNamespaces), param.Whole,
		"only tokens of this namespace; default: all")},
}

// RevokeToken is the route to RemoveToken.
var RevokeToken = operation.Op[string, operation.None]{
	Method: "DELETE", Path: "/tokens/{id}", Scope: api.ScopeToken, Audited: true,
	Summary: "Revokes an API token on all peers, with its upload URLs and the tokens that have it as `parent`. " +
		"Without the scope `admin`, the caller must have all its rights.",
	Errors: route.WithCodes(tenancyWriteErrors, api.CodeNotFound),
	Retry:  operation.Removal,
	Params: param.List[string]{param.Path("id", param.Checked(api.ValidateTokenID), param.Whole)},
}

// PutToken stores a token.
var PutToken = operation.Op[api.StoredToken, operation.None]{
	Name: "Tokens.Put", Roles: operation.Members, Since: api.NamespacesSince, Scope: api.ScopeAdd,
	Summary: "Stores the token of an upload URL or, with the scope `admin`, an API token.",
}

// RemoveToken removes a token by ID.
var RemoveToken = operation.Op[string, operation.None]{
	Name: "Tokens.Remove", Roles: operation.Members, Since: api.NamespacesSince, Scope: route.AnyCredential,
	Summary: "Revokes a token or uses up an upload URL, in another namespace only with the scope `admin`.",
	Certain: []api.Code{api.CodeNotFound},
}

// DelegateToken stores a token for a caller that is not an administrator.
var DelegateToken = operation.Op[api.StoredToken, operation.None]{
	Name: "Tokens.Delegate", Roles: operation.Members, Since: api.AdministrationSince, Scope: api.ScopeToken,
	Summary: "Stores an API token that has no more rights than the caller's, and ends with it.",
}

// UseTokens records the use of tokens by ID.
var UseTokens = operation.Op[[]string, operation.None]{
	Name: "Tokens.Use", Roles: operation.Members, Since: api.AdministrationSince, Scope: api.ScopeAdmin,
	Summary: "Sets the last use of API tokens to the current hour.",
}
