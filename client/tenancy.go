package client

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// CreateNamespace creates a namespace. It fails with conflict if the name is taken. It is not retried
// after unknown_outcome, because a retry could not tell its own namespace from another of that name.
func (c *Client) CreateNamespace(ctx context.Context, name string, settings api.NamespaceChange) (api.Namespace, error) {
	return invoke(ctx, c.sender, ops.CreateNamespace, ops.NamespaceRequest{Name: name, Change: settings})
}

// UpdateNamespace applies the non-nil fields of change to a namespace, and returns the namespace.
func (c *Client) UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	return invoke(ctx, c.sender, ops.UpdateNamespace, ops.NamespaceRequest{Name: name, Change: change})
}

// Namespace returns a namespace with its quota and usage.
func (c *Client) Namespace(ctx context.Context, name string) (api.Namespace, error) {
	return invoke(ctx, c.sender, ops.Namespace, name)
}

// RemoveNamespace removes a namespace with its tokens and usage history. It fails if the namespace
// has pins, unless force is set, which unpins them.
func (c *Client) RemoveNamespace(ctx context.Context, name string, force bool) error {
	return perform(ctx, c.sender, ops.RemoveNamespace, ops.NamespaceRemoval{Name: name, Force: force})
}

// Namespaces yields the namespaces, sorted by name. A token without the admin scope gets only its own.
func (c *Client) Namespaces(ctx context.Context) iter.Seq2[api.Namespace, error] {
	return list(ctx, c.sender, ops.Namespaces, operation.None{})
}

// CreateToken creates an API token with the Name, Namespace, Scopes and ExpiresAt of token. The
// namespace defaults to Config.Namespace, and one of the two is required. The result has the Secret,
// which cannot be retrieved later.
//
// The request is not retried after unknown_outcome. A token whose secret is lost may then exist; find
// it with Tokens and revoke it.
func (c *Client) CreateToken(ctx context.Context, token api.Token) (api.Token, error) {
	return invoke(ctx, c.sender, ops.CreateToken, ops.TokenRequest{Token: token})
}

// Tokens yields the API tokens of a namespace, without their secrets. An empty namespace means
// Config.Namespace, or all namespaces if that is empty too.
func (c *Client) Tokens(ctx context.Context, namespace string) iter.Seq2[api.Token, error] {
	return list(ctx, c.sender, ops.Tokens, namespace)
}

// RevokeToken revokes the API token with the given ID on all peers.
func (c *Client) RevokeToken(ctx context.Context, id string) error {
	return perform(ctx, c.sender, ops.RevokeToken, id)
}

// UsageReport returns the usage of a namespace, with the byte-hours of each day starting with the
// day of since (zero for all days). An empty namespace means Config.Namespace.
func (c *Client) UsageReport(ctx context.Context, namespace string, since time.Time) (api.UsageReport, error) {
	report, err := invoke(ctx, c.sender, ops.UsageReport, ops.ReportRequest{Namespace: cmp.Or(namespace, c.config.Namespace), Since: since})
	return report.WithGBMonths(), err // an older peer sends only byte-hours
}

// UsageReports is like UsageReport for every namespace but the default one. A token without the admin
// scope gets only its own. api.WriteUsageCSV turns the result into a table.
func (c *Client) UsageReports(ctx context.Context, since time.Time) iter.Seq2[api.UsageReport, error] {
	reports := list(ctx, c.sender, ops.UsageReports, ops.ReportRequest{Since: since})
	return func(yield func(api.UsageReport, error) bool) {
		reports(func(report api.UsageReport, err error) bool { return yield(report.WithGBMonths(), err) })
	}
}

// Audit yields the audit records that query selects, oldest first. Its namespace defaults to
// Config.Namespace. A token without the admin scope gets only the records of its own.
func (c *Client) Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	return list(ctx, c.sender, ops.Audit, query)
}
