package follow

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// healthTimeout limits the wait for the leader in a listing, which also works without it.
const healthTimeout = 2 * time.Second

// Service reads follows from this peer's pinset, and sends changes to the leader. It acts in the namespace
// of the caller in each context, and does not check the caller's scopes.
type Service struct {
	deps  Deps
	sites *Sites
	ask   func(context.Context, api.FollowRequest) (api.FollowResult, error)
}

// NewService returns a Service. ask calls Leader.Do on the leader, and returns once this peer has applied its writes.
func NewService(deps Deps, sites *Sites, ask func(context.Context, api.FollowRequest) (api.FollowResult, error)) *Service {
	return &Service{deps: deps, sites: sites, ask: ask}
}

// Sites returns what chooses the versions that gateways serve.
func (s *Service) Sites() *Sites { return s.sites }

// Add follows a name, or changes the settings of its follow that spec names.
func (s *Service) Add(ctx context.Context, spec api.FollowSpec) (api.Follow, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.Follow{}, err
	}
	current, err := s.settings(ctx, spec)
	if err == nil {
		spec, err = current.Amended(spec)
	}
	if err != nil {
		return api.Follow{}, err
	}
	result, err := s.change(ctx, api.FollowRequest{Op: api.FollowOpAdd, Spec: spec})
	if err != nil {
		return api.Follow{}, err
	}
	return s.get(ctx, spec.Name, result.Health)
}

// settings returns what a request changes. A new follow keeps the versions that an earlier one has left pinned.
// This peer completes the request, because the leader may be of a release that would reset the rest.
func (s *Service) settings(ctx context.Context, request api.FollowSpec) (api.FollowSpec, error) {
	name, err := api.ParseIPNSName(request.Name)
	if err == nil {
		err = s.deps.Cluster.Barrier(ctx)
	}
	if err != nil {
		return api.FollowSpec{}, err
	}
	r, err := s.deps.load(caller.Of(ctx).In(), name)
	switch {
	case err == nil:
		return r.spec(), nil
	case !errors.Is(err, api.ErrNotFound):
		return api.FollowSpec{}, err
	case request.Pinset:
		return api.FollowSpec{}, nil
	}
	left, err := s.deps.versions(ctx, &record{namespace: caller.Of(ctx).In(), name: name})
	left = slices.DeleteFunc(left, func(v version) bool { return v.Completed.IsZero() })
	return api.FollowSpec{Keep: min(len(left), api.MaxFollowKeep)}, err
}

// Check resolves a followed name now. A failed lookup is a result, not an error.
func (s *Service) Check(ctx context.Context, name string) (api.Follow, error) {
	result, err := s.change(ctx, api.FollowRequest{Op: api.FollowOpCheck, Spec: api.FollowSpec{Name: name}})
	if err != nil {
		return api.Follow{}, err
	}
	f, err := s.get(ctx, name, result.Health)
	if result.Pending && (f.State == api.FollowCurrent || f.State == api.FollowFailing) {
		f.State = api.FollowResolving // the state before the check is not its result
	}
	return f, err
}

// Remove ends a follow. Unless keepPins is set, its versions are unpinned, which may continue afterwards.
func (s *Service) Remove(ctx context.Context, name string, keepPins bool) error {
	_, err := s.change(ctx, api.FollowRequest{Op: api.FollowOpRemove, Spec: api.FollowSpec{Name: name}, KeepPins: keepPins})
	return err
}

func (s *Service) change(ctx context.Context, req api.FollowRequest) (api.FollowResult, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.FollowResult{}, err
	}
	req.By = caller.Of(ctx)
	return s.ask(ctx, req)
}

// health asks the leader for the results of its checks. It returns nil if the leader does not respond.
func (s *Service) health(ctx context.Context) map[string]api.FollowHealth {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	result, _ := s.ask(ctx, api.FollowRequest{Op: api.FollowOpHealth, By: caller.Of(ctx)})
	return result.Health
}

// Get returns the follow of a name in canonical form.
func (s *Service) Get(ctx context.Context, name string) (api.Follow, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.Follow{}, err
	}
	return s.get(ctx, name, s.health(ctx))
}

func (s *Service) get(ctx context.Context, name string, health map[string]api.FollowHealth) (api.Follow, error) {
	r, err := s.deps.load(caller.Of(ctx).In(), name)
	if err != nil {
		return api.Follow{}, err
	}
	follows, err := s.describe(ctx, health, r)
	if err != nil {
		return api.Follow{}, err
	}
	return follows[0], nil
}

func (s *Service) describe(ctx context.Context, all map[string]api.FollowHealth, list ...*record) ([]api.Follow, error) {
	follows, awaited := make([]api.Follow, len(list)), make([]awaitedCopies, len(list))
	for i, r := range list {
		health, known := all[r.ID]
		if !known {
			health = r.health()
		}
		versions, err := s.deps.versions(ctx, r)
		if err != nil {
			return nil, err
		}
		follows[i] = r.describe(versions, health)
		follows[i].Served = s.sites.served(ctx, r)
		awaited[i] = awaitedBy(follows[i], versions)
	}
	return follows, s.deps.countCopies(ctx, follows, awaited)
}

// List returns the follows of the caller's namespace, which may be api.AllNamespaces, by namespace and name.
func (s *Service) List(ctx context.Context) (follows []api.Follow, err error) {
	if _, err := caller.Require(ctx); err != nil {
		return nil, err
	}
	stored, err := s.deps.records().List(ctx, caller.Of(ctx).In())
	if len(stored) == 0 {
		return nil, err
	}
	list := make([]*record, len(stored))
	for i, entry := range stored {
		list[i] = &entry.Value
		if err := list[i].prepare(entry.Namespace, entry.Name); err != nil {
			return nil, err
		}
	}
	return s.describe(ctx, s.health(ctx), list...)
}
