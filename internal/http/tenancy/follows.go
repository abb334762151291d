package tenancy

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// FollowService manages the follows of the caller's namespace, without checking that it exists.
type FollowService interface {
	Add(context.Context, api.FollowSpec) (api.Follow, error)
	Get(ctx context.Context, name string) (api.Follow, error)
	Check(ctx context.Context, name string) (api.Follow, error)
	Remove(ctx context.Context, name string, keepPins bool) error
	List(context.Context) ([]api.Follow, error)
}

// Follows implements restapi.Follows for the caller in each context.
type Follows struct {
	service *Service
	follows FollowService
}

// Follows returns the service for follows.
func (s *Service) Follows(follows FollowService) Follows { return Follows{s, follows} }

// admit checks that the caller acts in one existing namespace, and that every peer can run follows.
func (f Follows) admit(ctx context.Context) error {
	s := f.service
	namespace, err := s.readScope(ctx)
	if err == nil {
		err = s.cluster.EventsEnabled(ctx)
	}
	switch {
	case err != nil:
		return err
	case namespace == api.AllNamespaces:
		return api.Errorf(api.CodeInvalid, "a follow belongs to one namespace; name it instead of %q", namespace)
	}
	return s.catchUp(ctx)
}

// AddFollow follows a name in the caller's namespace, or replaces the settings of its follow.
func (f Follows) AddFollow(ctx context.Context, spec api.FollowSpec) (api.Follow, error) {
	if err := f.admit(ctx); err != nil {
		return api.Follow{}, err
	}
	added, err := f.follows.Add(ctx, spec)
	if api.CodeOf(err) == api.CodeOverQuota {
		f.service.overQuota()
	}
	return added, err
}

// Follow returns one of the caller's follows.
func (f Follows) Follow(ctx context.Context, name string) (api.Follow, error) {
	if err := f.admit(ctx); err != nil {
		return api.Follow{}, err
	}
	return f.follows.Get(ctx, name)
}

// CheckFollow resolves the name of one of the caller's follows now.
func (f Follows) CheckFollow(ctx context.Context, name string) (api.Follow, error) {
	if err := f.admit(ctx); err != nil {
		return api.Follow{}, err
	}
	return f.follows.Check(ctx, name)
}

// RemoveFollow ends one of the caller's follows.
func (f Follows) RemoveFollow(ctx context.Context, name string, keepPins bool) error {
	if err := f.admit(ctx); err != nil {
		return err
	}
	return f.follows.Remove(ctx, name, keepPins)
}

// Follows yields the caller's follows.
func (f Follows) Follows(ctx context.Context) iter.Seq2[api.Follow, error] {
	var follows []api.Follow
	_, err := f.service.readScope(ctx)
	if err == nil {
		err = f.service.catchUp(ctx)
	}
	if err == nil {
		follows, err = f.follows.List(ctx)
	}
	if err != nil {
		return failed[api.Follow](err)
	}
	return func(yield func(api.Follow, error) bool) {
		for _, one := range follows {
			if !yield(one, nil) {
				return
			}
		}
	}
}
