package node

import (
	"context"

	"github.com/ipfs/boxo/path"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ResolveName returns the /ipfs path that an IPNS or DNSLink name points to. Unlike Resolve, it reads
// no block. The error code is invalid for a malformed name, and otherwise not_found.
func (r blockReader) ResolveName(ctx context.Context, name string) (api.Path, error) {
	p, err := path.NewPath("/ipns/" + name)
	if err != nil {
		return "", api.Errorf(api.CodeInvalid, "resolve the name %q: %w", name, err)
	}
	o, ctx, done, err := r.ops.begin(ctx, "resolve "+p.String())
	if err != nil {
		return "", err
	}
	defer done()
	result, err := o.core.Namesys.Resolve(ctx, p)
	if err != nil {
		return "", api.Errorf(api.CodeNotFound, "resolve the name %q: %w", name, withCause(ctx, err))
	}
	return api.Path(result.Path.String()), nil
}
