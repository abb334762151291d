package operation

import "context"

// Available returns an error with code unsupported if the cluster's command version is too old for the operation.
func (o Op[In, Out]) Available(ctx context.Context, r *Registry) error {
	return r.consensus.AllowsVersion(ctx, o.Since)
}
