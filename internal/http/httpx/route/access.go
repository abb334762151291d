package route

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Special values of Route.Scope, which no API token can have.
const (
	// AnyCredential admits every caller who may use the listener, whatever their scopes.
	AnyCredential api.Scope = "any"
	// Public admits everyone. The listener must also exempt the route from authentication.
	Public api.Scope = "public"
)

// Reach says which namespaces the namespace parameter of a route can select.
type Reach uint8

// The values of Reach.
const (
	NoNamespace  Reach = iota // the route has no such parameter, or interprets it itself
	OneNamespace              // one namespace that exists
	AnyNamespace              // also api.AllNamespaces; for reads only
)

// NamespaceParam is the query parameter with which an administrator acts in a namespace.
const NamespaceParam = "namespace"

// Param describes the namespace parameter.
func (r Reach) Param() Param {
	text := "the namespace to act in, for administrators; default: that of the token, or `default`"
	if r == AnyNamespace {
		text += "; `*` selects the pins of all namespaces"
	}
	return Param{Name: NamespaceParam, Kind: Text, Description: text}
}

// Permit returns an error unless caller has scope. An empty or unknown scope admits nobody.
func Permit(caller api.Caller, scope api.Scope) *api.Error {
	switch {
	case scope == Public:
		return nil
	case caller.Token != "" && caller.Scopes == 0:
		return api.Errorf(api.CodeUnauthorized, "unauthorized: this request needs credentials")
	case scope == AnyCredential:
		return nil
	case api.NewScopes(scope) == 0:
		return api.Errorf(api.CodeForbidden, "forbidden: this route declares no required scope; please report this as a bug")
	case !caller.May(scope):
		return api.Errorf(api.CodeForbidden, "forbidden: this request needs the scope %s, and token %s has %s; use a token with that scope",
			scope, caller.Token, caller.Scopes)
	}
	return nil
}

// Admit checks that the caller of r has scope, and returns r with the caller acting in the namespace
// that the query names. Call it before the handler of every route.
func Admit(r *http.Request, scope api.Scope, reach Reach) (*http.Request, *api.Error) {
	// A webhook that pointed at a peer's loopback address would act with the rights of a local client.
	if _, isWebhook := r.Header["Webhook-Signature"]; isWebhook {
		return r, api.Errorf(api.CodeForbidden, "forbidden: the cluster's APIs do not accept webhook deliveries; use the URL of your own server")
	}
	by := caller.Of(r.Context())
	if err := Permit(by, scope); err != nil || scope == Public {
		return r, err
	}
	name, err := namedNamespace(r)
	switch {
	case err != nil || name == "" || name == by.In():
		return r, err
	case !by.May(api.ScopeAdmin):
		return r, api.Errorf(api.CodeForbidden, "forbidden: token %s can act only in its own namespace, %s; omit the namespace parameter",
			by.Token, by.In())
	case reach == NoNamespace:
		return r, nil
	case name == api.AllNamespaces && reach != AnyNamespace:
		return r, api.Errorf(api.CodeInvalid, "this request acts in one namespace; name it instead of *")
	case name != api.AllNamespaces:
		if err := checkNamespace(r.Context(), name); err != nil {
			return r, api.AsError(err)
		}
	}
	by.Namespace = name
	ReportCaller(r.Context(), by)
	return r.WithContext(api.WithCaller(r.Context(), by)), nil
}

// namedNamespace returns the namespace parameter of r, or "". It is strict, because a request that
// lost its parameter would act in the default namespace.
func namedNamespace(r *http.Request) (string, *api.Error) {
	if r.URL.RawQuery == "" {
		return "", nil
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	switch values := query[NamespaceParam]; {
	case err != nil && strings.Contains(r.URL.RawQuery, NamespaceParam):
		return "", api.Errorf(api.CodeInvalid, "invalid query string: %w", err)
	case len(values) == 0:
		return "", nil
	case len(values) > 1:
		return "", api.Errorf(api.CodeInvalid, "parameter namespace is given %d times; give it once", len(values))
	case values[0] == "":
		return "", api.Errorf(api.CodeInvalid, "parameter namespace is empty; name a namespace, or omit the parameter")
	default:
		return values[0], nil
	}
}

func checkNamespace(ctx context.Context, name string) error {
	if err := api.ValidateNamespace(name); err != nil {
		return err
	}
	if gate, ok := ctx.Value(gateKey{}).(Gate); ok {
		return gate.CheckNamespace(ctx, name)
	}
	return nil
}

// Gate is implemented by the middleware that authenticated a request, so that Admit can check
// namespaces and update the access log.
type Gate interface {
	// CheckNamespace returns an error with code not_found if there is no such namespace.
	CheckNamespace(ctx context.Context, name string) error
	// Identified is called when the request's caller changes after authentication, as when an
	// administrator selects a namespace.
	Identified(api.Caller)
}

type gateKey struct{}

// WithGate returns a context that carries gate.
func WithGate(ctx context.Context, gate Gate) context.Context {
	return context.WithValue(ctx, gateKey{}, gate)
}

// ReportCaller corrects the caller that the access log shows for the request with context ctx.
func ReportCaller(ctx context.Context, caller api.Caller) {
	if gate, ok := ctx.Value(gateKey{}).(Gate); ok {
		gate.Identified(caller)
	}
}
