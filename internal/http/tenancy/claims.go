package tenancy

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// ClaimsEnabled reports whether the cluster has been upgraded far enough to store claims, the pin
// requests of individual namespaces.
func (s *Service) ClaimsEnabled() bool { return s.pinset.Version() >= api.NamespacesSince }

// claimScope returns the namespace whose claims (pin requests) the caller reads. Unlike readScope,
// it refuses api.AllNamespaces.
func (s *Service) claimScope(ctx context.Context) (string, error) {
	namespace, err := s.readScope(ctx)
	if namespace == api.AllNamespaces {
		return "", api.Errorf(api.CodeInvalid, "pin requests belong to one namespace; name it instead of %q", namespace)
	}
	return namespace, err
}

// ClaimsOn returns the requests of the caller's namespace to keep a CID, oldest first.
func (s *Service) ClaimsOn(ctx context.Context, c api.Cid) ([]api.Claim, error) {
	namespace, err := s.claimScope(ctx)
	if err == nil {
		err = s.catchUp(ctx)
	}
	if err != nil {
		return nil, err
	}
	return s.pinset.ClaimsOf(namespace, c.Cid)
}

// ClaimStatus returns a pin request of the caller's namespace in the form of a pin, with its status.
func (s *Service) ClaimStatus(ctx context.Context, claim api.Claim) (api.FoundPin, error) {
	if claim.Namespace != caller.Of(ctx).In() {
		return api.FoundPin{}, errOtherNamespace(ctx)
	}
	return s.cluster.ClaimStatus(ctx, claim)
}

// Search returns the newest pin requests of the caller's namespace that match q.
func (s *Service) Search(ctx context.Context, q api.PinSearch) (api.FoundPins, error) {
	namespace, err := s.claimScope(ctx)
	if err != nil {
		return api.FoundPins{}, err
	}
	if namespace == api.DefaultNamespace && !s.pinset.HasClaims() {
		if found, err := s.cluster.Search(ctx, q); !s.pinset.HasClaims() { // the first claim may have arrived meanwhile
			return found, err
		}
	}
	return s.cluster.SearchClaims(ctx, namespace, q)
}
