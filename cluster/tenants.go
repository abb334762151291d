package cluster

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

func errNoNamespaces() error { return api.Errorf(api.CodeUnsupported, "namespaces are not available") }

// CreateNamespace creates a namespace.
func (c *Cluster) CreateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	return api.Namespace{}, errNoNamespaces()
}

// UpdateNamespace changes the settings of a namespace.
func (c *Cluster) UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	return api.Namespace{}, errNoNamespaces()
}

// RemoveNamespace removes a namespace and its tokens.
func (c *Cluster) RemoveNamespace(ctx context.Context, name string, force bool) error {
	return errNoNamespaces()
}

// ImportNamespace restores a namespace from a backup.
func (c *Cluster) ImportNamespace(ctx context.Context, namespace api.Namespace, days []api.DailyUsage) error {
	return errNoNamespaces()
}

// PutAPIToken stores a token.
func (c *Cluster) PutAPIToken(ctx context.Context, token api.StoredToken) error {
	return errNoNamespaces()
}

// RemoveAPIToken revokes a token.
func (c *Cluster) RemoveAPIToken(ctx context.Context, id string) error { return errNoNamespaces() }

// RecordAudit adds a record to the audit log.
func (c *Cluster) RecordAudit(ctx context.Context, action, detail string) error {
	return errNoNamespaces()
}
