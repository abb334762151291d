package tenancy

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// PermitRead returns how much of the DAG at root the caller may download: for an administrator all
// of any DAG, and for other callers what their namespace's pin of root covers. The error is the same
// whether or not another namespace pins root.
func (s *Service) PermitRead(ctx context.Context, root api.Cid) (api.PinMode, error) {
	if isAdmin(ctx) {
		return api.ModeRecursive, nil
	}
	pin, err := s.Allocation(ctx, root)
	if api.CodeOf(err) == api.CodeNotFound {
		return "", api.Errorf(api.CodeNotFound, "the namespace %s does not pin %s; pin it, or use a path that begins with a pinned CID",
			caller.Of(ctx).In(), root)
	}
	return pin.Mode, err
}
