package caller

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// unknown is not a valid namespace name or token ID.
const unknown = "(unknown)"

// Of returns the caller of ctx. If there is none, it returns a caller without scopes in a namespace
// that cannot exist.
func Of(ctx context.Context) api.Caller {
	if c, ok := api.LookupCaller(ctx); ok {
		return c
	}
	return api.Caller{Namespace: unknown, Token: unknown}
}

// Require returns the caller of ctx. Errors: unauthorized, if there is none.
func Require(ctx context.Context) (api.Caller, error) {
	c := Of(ctx)
	if c.Token == unknown {
		return c, &api.Error{Code: api.CodeUnauthorized, Message: "unauthorized: the request has no caller; this is a bug, please report it"}
	}
	return c, nil
}

// Self returns a context in which the peer acts for itself, with every right.
func Self(ctx context.Context) context.Context { return api.WithCaller(ctx, api.Caller{}) }

// OrSelf returns ctx if it has a caller, and Self(ctx) otherwise. It is for exported entry points.
func OrSelf(ctx context.Context) context.Context {
	if _, ok := api.LookupCaller(ctx); ok {
		return ctx
	}
	return Self(ctx)
}
