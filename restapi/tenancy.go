package restapi

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Tenancy manages namespaces and API tokens, and reports usage and the audit log. Every method takes
// the caller from ctx (api.CallerOf). A caller without the admin scope may use only Namespace,
// Namespaces, UsageReport and Audit, and sees only its own namespace. Naming another one is
// forbidden, whether or not it exists.
type Tenancy interface {
	CreateNamespace(ctx context.Context, name string, settings api.NamespaceChange) (api.Namespace, error)
	UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error)
	// RemoveNamespace removes an empty namespace and its tokens. With force, it unpins everything first.
	RemoveNamespace(ctx context.Context, name string, force bool) error
	Namespace(ctx context.Context, name string) (api.Namespace, error)
	// Namespaces returns the namespaces that the caller may see, sorted by name.
	Namespaces(ctx context.Context) ([]api.Namespace, error)

	// CreateToken stores a token with the Name, Namespace, Scopes and ExpiresAt of the argument, and
	// returns it with its ID and Secret.
	CreateToken(ctx context.Context, token api.Token) (api.Token, error)
	// Tokens yields the API tokens of a namespace, or of all if namespace is api.AllNamespaces. It omits
	// those of upload URLs.
	Tokens(ctx context.Context, namespace string) iter.Seq2[api.Token, error]
	RevokeToken(ctx context.Context, id string) error

	// UsageReport returns the usage of a namespace, with the days from that of since to today. A zero
	// since means all recorded days.
	UsageReport(ctx context.Context, namespace string, since time.Time) (api.UsageReport, error)
	// Audit yields the records that query selects. If it names no namespace, an administrator gets
	// the records of all namespaces and any other caller those of its own.
	Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error]
}

func (s *server) tenancyOperations() []operation { return nil }
