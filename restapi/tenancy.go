package restapi

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Tenancy manages namespaces and API tokens, and reports usage and the audit log. Every method takes
// the caller from ctx (api.CallerOf). A caller without the admin scope may use only Namespace,
// Namespaces, UsageReport and Audit, and sees only its own namespace. Naming another one is
// forbidden, whether or not it exists.
type Tenancy interface {
	CreateNamespace(ctx context.Context, name string, settings api.NamespaceChange) (api.Namespace, error)
	UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error)
	// RemoveNamespace removes an empty namespace, its tokens and its webhooks. With force, it unpins everything first.
	RemoveNamespace(ctx context.Context, name string, force bool) error
	Namespace(ctx context.Context, name string) (api.Namespace, error)
	// Namespaces returns the namespaces that the caller may see, sorted by name.
	Namespaces(ctx context.Context) ([]api.Namespace, error)

	// CreateToken stores a token with the Name, Namespace, Scopes and ExpiresAt of the argument, and
	// returns it with its ID and Secret.
	CreateToken(ctx context.Context, token api.Token) (api.Token, error)
	// Tokens yields the API tokens of a namespace, or of all if namespace is api.AllNamespaces. It
	// omits the single-use tokens behind upload URLs.
	Tokens(ctx context.Context, namespace string) iter.Seq2[api.Token, error]
	RevokeToken(ctx context.Context, id string) error

	// UsageReport returns the usage of a namespace, with one entry per day from the day of since until
	// today. A zero since means all recorded days.
	UsageReport(ctx context.Context, namespace string, since time.Time) (api.UsageReport, error)
	// Audit yields the records that query selects. If it names no namespace, an administrator gets
	// the records of all namespaces and any other caller those of its own.
	Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error]
}

func (s *server) tenancyOperations() []entry {
	tenancy := s.config.Tenancy
	if tenancy == nil {
		return nil
	}
	return slices.Concat(s.bound(
		ops.Namespaces.Bind(func(ctx context.Context, _ operation.None) iter.Seq2[api.Namespace, error] {
			return operation.Items(tenancy.Namespaces(ctx))
		}),
		ops.Namespace.Bind(tenancy.Namespace),
		ops.CreateNamespace.Bind(func(ctx context.Context, req ops.NamespaceRequest) (api.Namespace, error) {
			return tenancy.CreateNamespace(ctx, req.Name, req.Change)
		}),
		ops.UpdateNamespace.Bind(func(ctx context.Context, req ops.NamespaceRequest) (api.Namespace, error) {
			return tenancy.UpdateNamespace(ctx, req.Name, req.Change)
		}),
		ops.RemoveNamespace.Bind(operation.NoResponse(func(ctx context.Context, req ops.NamespaceRemoval) error {
			return tenancy.RemoveNamespace(ctx, req.Name, req.Force)
		})),
	), []entry{
		custom(s, ops.UsageReport, s.usageReport),
		custom(s, ops.UsageReports, s.usageReports),
	}, s.bound(
		ops.CreateToken.Bind(s.createToken),
		ops.Tokens.Bind(tenancy.Tokens),
		ops.RevokeToken.Bind(operation.NoResponse(tenancy.RevokeToken)),
		ops.Audit.Bind(tenancy.Audit),
	))
}

func (s *server) createToken(ctx context.Context, req ops.TokenRequest) (api.Token, error) {
	now := s.now()
	if req.Lifetime > 0 {
		req.Token.ExpiresAt = now.Add(req.Lifetime).UTC()
	}
	if err := req.Token.ValidateNew(now); err != nil {
		return api.Token{}, err
	}
	return s.config.Tenancy.CreateToken(ctx, req.Token)
}
