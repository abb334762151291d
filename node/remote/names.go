package remote

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ResolveName returns the /ipfs path that an IPNS or DNSLink name points to. Unlike Resolve, it reads
// no block.
func (n *Node) ResolveName(ctx context.Context, name string) (api.Path, error) {
	ctx, done, err := n.begin(ctx, "resolve /ipns/"+name)
	if err != nil {
		return "", err
	}
	defer done()
	var found struct{ Path api.Path }
	err = n.call(ctx, "name/resolve", []string{"/ipns/" + name}, nil, &found)
	if api.CodeOf(err) == api.CodeInternal { // Kubo has no distinct error for a name without a record
		return "", api.Errorf(api.CodeNotFound, "resolve the name %q: %w", name, err)
	}
	return found.Path, withCause(ctx, err)
}
