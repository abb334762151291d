package restapi

import (
	"cmp"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

func (s *server) tokenOperations() []operation {
	return []operation{
		op("POST", "/tokens", s.createToken, route.Route{
			Scope: api.ScopeAdmin, Audited: true,
			Summary: "Creates an API token. Only this response has its `secret`. Each request creates another token, " +
				"even with the same `Idempotency-Key`; after `unknown_outcome`, look for the token by name and revoke it.",
			Params: []route.Param{
				{Name: "namespace", Kind: route.Text, Description: "the namespace that the token acts in (required)"},
				{Name: "scope", Kind: route.Names,
					Description: "`read`, `pin`, `unpin`, `add`, `webhook`; in the namespace `default` also `metrics`, `node`, `admin` (required)"},
				{Name: "name", Kind: route.Text, Description: "a label for the token"},
				{Name: "expire-in", Kind: route.Duration, Description: "lifetime of the token, such as `30d`; default: unlimited"},
				{Name: "expire-at", Kind: route.Time, Description: "when the token expires; an alternative to `expire-in`"},
			},
			Responses: []any{api.Token{}}, Errors: withCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeUnsupported),
			Example: "namespace=acme&scope=read,add&name=ci"}),
		s.withReadPoint(op("GET", "/tokens", s.listTokens, route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Lists the API tokens, without their secrets.",
			Params:    []route.Param{{Name: "namespace", Kind: route.Text, Description: "only tokens of this namespace; default: all"}},
			Responses: []any{api.Token{}}, Stream: true, Example: "namespace=acme"})),
		op("DELETE", "/tokens/{id}", noParams(s.revokeToken), route.Route{
			Scope: api.ScopeAdmin, Audited: true,
			Summary: "Revokes an API token on all peers, with the upload URLs that it created.",
			Errors:  withCodes(tenancyWriteErrors, api.CodeNotFound)}),
	}
}

func (s *server) createToken(w http.ResponseWriter, r *http.Request, q *query) {
	q.rejectUnread(r)
	now := s.now()
	token := api.Token{Namespace: q.text("namespace"), Name: q.text("name"), ExpiresAt: q.timestamp("expire-at")}
	var err error
	token.Scopes, err = api.ParseScopes(q.text("scope"))
	q.rejectWith("scope", err)
	if lifetime := q.duration("expire-in"); lifetime > 0 {
		if !token.ExpiresAt.IsZero() {
			q.rejectWith("expire-in", api.Errorf(api.CodeInvalid, "expire-at is also given; use only one"))
		}
		token.ExpiresAt = now.Add(lifetime).UTC()
	}
	if q.err == nil {
		q.err = token.ValidateNew(now)
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	token, err = s.config.Tenancy.CreateToken(r.Context(), token)
	w.Header().Set("Cache-Control", "no-store")
	s.respond(w, r, token, err)
}

func (s *server) listTokens(w http.ResponseWriter, r *http.Request, q *query) {
	namespace := cmp.Or(q.namespaces("namespace"), api.AllNamespaces)
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	stream(s.responder, w, r, s.config.Tenancy.Tokens(r.Context(), namespace), encodeValue)
}

func (s *server) revokeToken(w http.ResponseWriter, r *http.Request) {
	id := pathVar(r, "id")
	err := api.ValidateTokenID(id)
	if err == nil {
		err = s.config.Tenancy.RevokeToken(r.Context(), id)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
