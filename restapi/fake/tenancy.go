package fake

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Tenancy is a fake restapi.Tenancy. Each method calls the corresponding On field, which a test must set.
type Tenancy struct {
	OnCreateNamespace func(name string, settings api.NamespaceChange) (api.Namespace, error)
	OnUpdateNamespace func(name string, change api.NamespaceChange) (api.Namespace, error)
	OnRemoveNamespace func(name string, force bool) error
	OnNamespace       func(name string) (api.Namespace, error)
	OnNamespaces      func() ([]api.Namespace, error)
	OnCreateToken     func(api.Token) (api.Token, error)
	OnTokens          func(namespace string) iter.Seq2[api.Token, error]
	OnRevokeToken     func(id string) error
	OnUsageReport     func(namespace string, since time.Time) (api.UsageReport, error)
	OnAudit           func(api.AuditQuery) iter.Seq2[api.AuditRecord, error]
}

// CreateNamespace calls OnCreateNamespace.
func (f *Tenancy) CreateNamespace(_ context.Context, name string, settings api.NamespaceChange) (api.Namespace, error) {
	return f.OnCreateNamespace(name, settings)
}

// UpdateNamespace calls OnUpdateNamespace.
func (f *Tenancy) UpdateNamespace(_ context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	return f.OnUpdateNamespace(name, change)
}

// RemoveNamespace calls OnRemoveNamespace.
func (f *Tenancy) RemoveNamespace(_ context.Context, name string, force bool) error {
	return f.OnRemoveNamespace(name, force)
}

// Namespace calls OnNamespace.
func (f *Tenancy) Namespace(_ context.Context, name string) (api.Namespace, error) {
	return f.OnNamespace(name)
}

// Namespaces calls OnNamespaces.
func (f *Tenancy) Namespaces(context.Context) ([]api.Namespace, error) { return f.OnNamespaces() }

// CreateToken calls OnCreateToken.
func (f *Tenancy) CreateToken(_ context.Context, token api.Token) (api.Token, error) {
	return f.OnCreateToken(token)
}

// Tokens calls OnTokens.
func (f *Tenancy) Tokens(_ context.Context, namespace string) iter.Seq2[api.Token, error] {
	return f.OnTokens(namespace)
}

// RevokeToken calls OnRevokeToken.
func (f *Tenancy) RevokeToken(_ context.Context, id string) error { return f.OnRevokeToken(id) }

// UsageReport calls OnUsageReport.
func (f *Tenancy) UsageReport(_ context.Context, namespace string, since time.Time) (api.UsageReport, error) {
	return f.OnUsageReport(namespace, since)
}

// Audit calls OnAudit.
func (f *Tenancy) Audit(_ context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	return f.OnAudit(query)
}
