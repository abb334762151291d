package naming

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Service acts on the names of the caller in each context, on any peer. Reads use this peer's replica. Wherever
// it takes the label of an existing name, the IPNS name works too.
type Service struct {
	deps     Deps
	registry *operation.Registry
	manager  string
}

// NewService returns a Service that writes through registry, in which a Leader is bound.
func NewService(deps Deps, registry *operation.Registry) Service {
	return Service{deps: deps, registry: registry}
}

// ManagedBy returns the Service for a feature's own names, which users can list but not change.
func (s Service) ManagedBy(manager string) Service {
	s.manager = manager
	return s
}

// Bindings returns the operations that any peer answers itself.
func (s Service) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.OwnedNames.Bind(func(ctx context.Context, _ operation.None) iter.Seq2[api.OwnedName, error] {
			return operation.Items(s.List(ctx))
		}),
		ops.OwnedName.Bind(s.Get),
		ops.ExportOwnedName.Bind(s.export),
	}
}

// List returns the names by namespace and label.
func (s Service) List(ctx context.Context) (names []api.OwnedName, _ error) {
	by, err := caller.Require(ctx)
	if err == nil && by.In() == api.AllNamespaces {
		err = permit(by, api.ScopeAdmin)
	}
	if err != nil {
		return nil, err
	}
	entries, err := s.deps.Directory.store.List(ctx, by.In())
	for _, e := range entries {
		if !e.Value.Removed {
			names = append(names, view(e))
		}
	}
	slices.SortFunc(names, func(a, b api.OwnedName) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Label, b.Label))
	})
	return names, err
}

// Get returns a name. Errors: not_found.
func (s Service) Get(ctx context.Context, label string) (api.OwnedName, error) {
	e, err := s.deps.find(ctx, label)
	return view(e), err
}

// Create calls ops.CreateOwnedName.
func (s Service) Create(ctx context.Context, label string) (api.OwnedName, error) {
	return call(ctx, s, ops.CreateOwnedName, label)
}

// Import calls ops.ImportOwnedName.
func (s Service) Import(ctx context.Context, req api.NameImport) (api.OwnedName, error) {
	return call(ctx, s, ops.ImportOwnedName, req)
}

// Publish calls ops.PublishOwnedName.
func (s Service) Publish(ctx context.Context, req api.NamePublish) (api.OwnedName, error) {
	return call(ctx, s, ops.PublishOwnedName, req)
}

// Rename calls ops.RenameOwnedName.
func (s Service) Rename(ctx context.Context, label, to string) (api.OwnedName, error) {
	return call(ctx, s, ops.RenameOwnedName, ops.NameRenaming{Label: label, To: to})
}

// Remove calls ops.RemoveOwnedName.
func (s Service) Remove(ctx context.Context, label string) error {
	_, err := call(ctx, s, ops.RemoveOwnedName, label)
	return err
}

func call[In, Out any](ctx context.Context, s Service, op operation.Op[ops.Managed[In], Out], in In) (Out, error) {
	return op.Call(ctx, s.registry, ops.Managed[In]{Request: in, Manager: s.manager})
}

// PrivateKey returns a key for use inside the peer. It must not sign IPNS records, or reach a client.
func (s Service) PrivateKey(ctx context.Context, label string) (crypto.PrivKey, error) {
	e, err := s.deps.find(ctx, label)
	if err == nil && e.Value.Manager != "" {
		err = checkManager(e, s.manager)
	}
	if err = cmp.Or(permit(caller.Of(ctx), api.ScopeName), err); err != nil {
		return nil, err
	}
	return s.deps.Directory.key(e)
}

// export needs the scope token because a key, like a new token, outlasts the caller's own credential.
func (s Service) export(ctx context.Context, label string) (api.NameKey, error) {
	by := caller.Of(ctx)
	if err := permit(by, api.ScopeToken); err != nil {
		return api.NameKey{}, err
	}
	if err := s.deps.Cluster.Barrier(ctx); err != nil {
		return api.NameKey{}, err
	}
	e, err := s.deps.find(ctx, label)
	if err == nil && e.Value.Manager != "" {
		err = permit(by, api.ScopeAdmin)
	}
	if err != nil {
		return api.NameKey{}, err
	}
	key, err := s.deps.Directory.key(e)
	if err == nil {
		err = s.deps.Cluster.RecordAudit(ctx, "name_export", e.Name)
	}
	if err != nil {
		return api.NameKey{}, err
	}
	data, err := crypto.MarshalPrivateKey(key)
	return api.NameKey{Name: e.Name, Key: data}, err
}

// find returns a name of the caller's namespace by its label or IPNS name.
func (d Deps) find(ctx context.Context, label string) (entry, error) {
	name, _ := api.ParseIPNSName(label)
	e, err := d.first(ctx, func(e entry) bool { return !e.Value.Removed && (e.Value.Label == label || e.Name == name) })
	if errors.Is(err, api.ErrNotFound) {
		err = errNoName(label)
	}
	return e, err
}

// first returns a record of the caller's namespace that matches. Errors: not_found.
func (d Deps) first(ctx context.Context, match func(entry) bool) (entry, error) {
	namespace := caller.Of(ctx).In()
	entries, err := d.Directory.store.List(ctx, namespace)
	if i := slices.IndexFunc(entries, match); i >= 0 && entries[i].Namespace == namespace {
		return entries[i], nil
	}
	return entry{}, cmp.Or[error](err, api.ErrNotFound)
}

// permit is route.Permit with a result that can be assigned to an error.
func permit(by api.Caller, scope api.Scope) error {
	if err := route.Permit(by, scope); err != nil {
		return err
	}
	return nil
}

func errNoName(label string) error {
	return api.Errorf(api.CodeNotFound, "this namespace has no name %.150q; 'cluster-ctl name ls' lists them", label)
}

func checkManager(e entry, manager string) error {
	switch e.Value.Manager {
	case manager:
		return nil
	case "":
		return api.Errorf(api.CodeConflict, "a user has created the name %s; change its label with 'cluster-ctl name rename'", e.Value.Label)
	}
	return api.Errorf(api.CodeForbidden, "the name %s is managed by 'cluster-ctl %s'; use that command", e.Value.Label, e.Value.Manager)
}
