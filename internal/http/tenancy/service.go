package tenancy

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Cluster *cluster.Cluster
	Pinset  *state.Pinset
	// OverQuota is called for each write that a quota refuses.
	OverQuota func()
	Wall      func() time.Time
	// Unused reports whether a record is no reason to keep an otherwise empty namespace. It may be nil.
	Unused func(state.Record) bool
	// IsIndex reports whether a claim is that of a published pinset, and so unused without its record. It may be nil.
	IsIndex func(api.ClaimID) bool
	// GCOutcomes adds to the steps of a GC what it freed and kept. It may be nil.
	GCOutcomes func(context.Context, iter.Seq2[api.RepoGCStep, error]) iter.Seq2[api.RepoGCStep, error]
}

// Service implements the service interfaces of the REST API, the proxy and the Pinning Service API
// for the caller in each context, and refuses a context without one. The routes check the
// caller's scopes.
//
// It does not embed the cluster, so that a method added there is not exposed until it is scoped here.
type Service struct {
	cluster    *cluster.Cluster
	pinset     *state.Pinset
	denied     *denyrules.Checker
	overQuota  func()
	wall       func() time.Time
	gcOutcomes func(context.Context, iter.Seq2[api.RepoGCStep, error]) iter.Seq2[api.RepoGCStep, error]
	unused     func(state.Record) bool
	isIndex    func(api.ClaimID) bool
}

// New returns a Service that confines each call to the cluster in deps to the caller's namespace.
func New(deps Deps) *Service {
	return &Service{cluster: deps.Cluster, pinset: deps.Pinset, overQuota: deps.OverQuota, wall: deps.Wall, unused: deps.Unused, isIndex: deps.IsIndex,
		gcOutcomes: deps.GCOutcomes, denied: denyrules.NewChecker(deps.Pinset)}
}

func isAdmin(ctx context.Context) bool { return caller.Of(ctx).May(api.ScopeAdmin) }

// identified calls a method of the cluster if ctx has a caller. The cluster is also a library, and as
// such takes a missing caller for the peer itself.
func identified[In, Out any](ctx context.Context, method func(context.Context, In) (Out, error), in In) (out Out, err error) {
	if _, err := caller.Require(ctx); err != nil {
		return out, err
	}
	return method(ctx, in)
}

// readScope returns the namespace that the caller reads, which may be api.AllNamespaces.
func (s *Service) readScope(ctx context.Context) (string, error) {
	by, err := caller.Require(ctx)
	name := by.In()
	switch {
	case err != nil:
		return "", err
	case name == api.DefaultNamespace, name == api.AllNamespaces && isAdmin(ctx):
		return name, nil
	case name == api.AllNamespaces:
		return "", api.Errorf(api.CodeForbidden, "reading all namespaces needs the scope admin")
	}
	_, err = s.existing(ctx, name)
	return name, err
}

// existing returns a namespace. Before it reports that there is none, it catches up with the leader,
// because the namespace may just have been created through another peer.
func (s *Service) existing(ctx context.Context, name string) (api.Namespace, error) {
	if namespace, exists := s.pinset.Namespace(name); exists {
		return namespace, nil
	}
	if err := api.ValidateNamespace(name); err != nil {
		return api.Namespace{}, err
	}
	if err := s.cluster.Barrier(ctx); err != nil {
		return api.Namespace{}, err
	}
	if err := s.supported(); err != nil {
		return api.Namespace{}, err
	}
	namespace, exists := s.pinset.Namespace(name)
	if !exists {
		return namespace, api.Errorf(api.CodeNotFound, "there is no namespace %q; 'cluster-ctl namespace ls' lists them", name)
	}
	return namespace, nil
}

// supported returns an error until the cluster has been upgraded to a version with namespaces.
func (s *Service) supported() error {
	if s.ClaimsEnabled() {
		return nil
	}
	return api.Errorf(api.CodeUnsupported, "namespaces, API tokens and the audit log need command version %d, and the cluster is at %d; "+
		"upgrade every peer and unset cluster.hold_version", api.NamespacesSince, s.pinset.Version())
}

// catchUp precedes a caller's reads. It waits until the pinset has the writes that were made through this peer.
func (s *Service) catchUp(ctx context.Context) error {
	_, err := identified(ctx, s.cluster.ReadAt, api.ReadPoint{})
	return err
}

// failed returns a sequence that yields only err.
func failed[T any](err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var zero T
		yield(zero, err)
	}
}
