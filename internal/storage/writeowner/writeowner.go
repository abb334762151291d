package writeowner

import "context"

// Owner is one request. Owners are compared by address.
type Owner struct {
	Name string // for an operator, such as "an add in namespace alice"
}

type key struct{}

// With returns a context whose leases and writes belong to a new Owner.
func With(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, key{}, &Owner{name})
}

// From returns the Owner of ctx, or nil.
func From(ctx context.Context) *Owner {
	owner, _ := ctx.Value(key{}).(*Owner)
	return owner
}
