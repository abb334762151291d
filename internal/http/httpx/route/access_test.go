package route

import (
	"context"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// onlyAcme is a Gate that knows one namespace.
type onlyAcme struct{}

func (onlyAcme) Identified(api.Caller) {}

func (onlyAcme) CheckNamespace(_ context.Context, name string) error {
	if name != "acme" {
		return api.ErrNotFound
	}
	return nil
}

func TestAdmit(t *testing.T) {
	user := api.Caller{User: "ann"}
	admin := api.Caller{Token: "1", Scopes: api.NewScopes(api.ScopeAdmin)}
	reader := api.Caller{Token: "2", Namespace: "acme", Scopes: api.NewScopes(api.ScopeRead)}
	for _, test := range []struct {
		caller api.Caller
		scope  api.Scope
		reach  Reach
		query  string
		want   string // namespace or error code
	}{
		{user, "", NoNamespace, "", "forbidden"},
		{admin, "misspelt", NoNamespace, "", "forbidden"},
		{api.Caller{}, api.ScopeAdmin, OneNamespace, "", "default"},
		{api.Caller{Token: "-"}, AnyCredential, NoNamespace, "", "unauthorized"},
		{api.Caller{Token: "-"}, Public, OneNamespace, "namespace=acme", "default"},
		{reader, AnyCredential, NoNamespace, "", "acme"},
		{reader, api.ScopePin, OneNamespace, "", "forbidden"},
		{reader, api.ScopeRead, OneNamespace, "namespace=acme", "acme"},
		{reader, api.ScopeRead, AnyNamespace, "namespace=*", "forbidden"},
		{reader, api.ScopeRead, NoNamespace, "namespace=default", "forbidden"},
		{reader, api.ScopeRead, OneNamespace, "name%73pace=gone", "forbidden"},
		{user, api.ScopePin, OneNamespace, "namespace=acme", "acme"},
		{admin, api.ScopePin, OneNamespace, "namespace=acme", "acme"},
		{admin, api.ScopePin, OneNamespace, "namespace=gone", "not_found"},
		{admin, api.ScopeAdmin, NoNamespace, "namespace=gone", "default"},
		{admin, api.ScopeRead, AnyNamespace, "namespace=*", "*"},
		{admin, api.ScopePin, OneNamespace, "namespace=*", "invalid"},
		{admin, api.ScopePin, OneNamespace, "namespace=Acme", "invalid"},
		{admin, api.ScopePin, OneNamespace, "namespace=", "invalid"},
		{admin, api.ScopePin, OneNamespace, "namespace=acme;force=true", "invalid"},
		{admin, api.ScopePin, OneNamespace, "namespace=acme&namespace=default", "invalid"},
	} {
		ctx := WithGate(api.WithCaller(t.Context(), test.caller), onlyAcme{})
		r, err := Admit(httptest.NewRequestWithContext(ctx, "GET", "/?"+test.query, nil), test.scope, test.reach)
		got := api.CallerOf(r.Context()).In()
		if err != nil {
			got = string(err.Code)
		}
		if got != test.want {
			t.Errorf("%+v: %s", test, got)
		}
	}
}
