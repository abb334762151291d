package client

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// CreateNamespace creates a namespace. It fails with conflict if the name is taken. It is not retried
// after unknown_outcome, because a retry could not tell its own namespace from another of that name.
func (c *Client) CreateNamespace(ctx context.Context, name string, settings api.NamespaceChange) (api.Namespace, error) {
	return fetchNamespace(ctx, c.sender, name, call{method: http.MethodPost, query: settingsQuery(settings), once: true})
}

// UpdateNamespace applies the non-nil fields of change to a namespace, and returns the namespace.
func (c *Client) UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	return fetchNamespace(ctx, c.sender, name, call{method: http.MethodPatch, query: settingsQuery(change)})
}

// Namespace returns a namespace with its quota and usage.
func (c *Client) Namespace(ctx context.Context, name string) (api.Namespace, error) {
	return fetchNamespace(ctx, c.sender, name, call{method: http.MethodGet})
}

// fetchNamespace sends k to the path of a namespace.
func fetchNamespace(ctx context.Context, s *sender, name string, k call) (api.Namespace, error) {
	if err := api.ValidateNamespace(name); err != nil {
		return api.Namespace{}, err
	}
	k.path, k.recent = "/namespaces/"+name, true
	return fetch[api.Namespace](ctx, s, k)
}

// RemoveNamespace removes a namespace with its tokens and usage history. It fails if the namespace
// has pins, unless force is set, which unpins them.
func (c *Client) RemoveNamespace(ctx context.Context, name string, force bool) error {
	if err := api.ValidateNamespace(name); err != nil {
		return err
	}
	q := url.Values{}
	setBool(q, "force", force)
	return c.exec(ctx, call{method: http.MethodDelete, path: "/namespaces/" + name, query: q, removes: true, recent: true})
}

// Namespaces yields the namespaces, sorted by name. A token without the admin scope gets only its own.
func (c *Client) Namespaces(ctx context.Context) iter.Seq2[api.Namespace, error] {
	return listing[api.Namespace](ctx, c.sender, call{method: http.MethodGet, path: "/namespaces", recent: true})
}

// CreateToken creates an API token with the Name, Namespace, Scopes and ExpiresAt of token. The
// namespace defaults to Config.Namespace, and one of the two is required. The result has the Secret,
// which cannot be retrieved later.
//
// The request is not retried after unknown_outcome. A token whose secret is lost may then exist; find
// it with Tokens and revoke it.
func (c *Client) CreateToken(ctx context.Context, token api.Token) (api.Token, error) {
	q := url.Values{}
	setText(q, namespaceParam, token.Namespace)
	setText(q, "scope", token.Scopes.String())
	setText(q, "name", token.Name)
	setTime(q, "expire-at", token.ExpiresAt)
	return fetch[api.Token](ctx, c.sender, call{method: http.MethodPost, path: "/tokens", query: q, once: true, recent: true})
}

// Tokens yields the API tokens of a namespace, without their secrets. An empty namespace means
// Config.Namespace, or all namespaces if that is empty too.
func (c *Client) Tokens(ctx context.Context, namespace string) iter.Seq2[api.Token, error] {
	q := url.Values{}
	setText(q, namespaceParam, namespace)
	return listing[api.Token](ctx, c.sender, call{method: http.MethodGet, path: "/tokens", query: q, recent: true})
}

// RevokeToken revokes the API token with the given ID on all peers.
func (c *Client) RevokeToken(ctx context.Context, id string) error {
	if err := api.ValidateTokenID(id); err != nil {
		return err
	}
	return c.exec(ctx, call{method: http.MethodDelete, path: "/tokens/" + id, removes: true, recent: true})
}

// UsageReport returns the usage of a namespace, with the byte-hours of each day starting with the
// day of since (zero for all days). An empty namespace means Config.Namespace.
func (c *Client) UsageReport(ctx context.Context, namespace string, since time.Time) (api.UsageReport, error) {
	namespace = cmp.Or(namespace, c.config.Namespace)
	if err := api.ValidateNamespace(namespace); err != nil {
		return api.UsageReport{}, err
	}
	q := url.Values{}
	setTime(q, "since", since)
	return fetch[api.UsageReport](ctx, c.sender, call{method: http.MethodGet, path: "/namespaces/" + namespace + "/usage", query: q, recent: true})
}

// UsageReports is like UsageReport for every namespace but the default one. A token without the admin
// scope gets only its own. api.WriteUsageCSV turns the result into a table.
func (c *Client) UsageReports(ctx context.Context, since time.Time) iter.Seq2[api.UsageReport, error] {
	q := url.Values{}
	setTime(q, "since", since)
	return listing[api.UsageReport](ctx, c.sender, call{method: http.MethodGet, path: "/usage/namespaces", query: q, recent: true})
}

// Audit yields the audit records that query selects, oldest first. Its namespace defaults to
// Config.Namespace. A token without the admin scope gets only the records of its own.
func (c *Client) Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	q := url.Values{}
	if query.Token != "" {
		if err := api.ValidateTokenID(query.Token); err != nil { // keeps a secret out of the URL
			return func(yield func(api.AuditRecord, error) bool) { yield(api.AuditRecord{}, err) }
		}
		q.Set("token", query.Token)
	}
	setText(q, namespaceParam, query.Namespace)
	setText(q, "cid", query.Cid.String())
	setTime(q, "since", query.Since)
	if query.After > 0 {
		q.Set("after", strconv.FormatUint(query.After, 10))
	}
	setInt(q, "limit", query.Limit)
	return listing[api.AuditRecord](ctx, c.sender, call{method: http.MethodGet, path: "/audit", query: q, recent: true})
}

func settingsQuery(change api.NamespaceChange) url.Values {
	q := url.Values{}
	setLimit(q, "max-bytes", change.MaxBytes)
	setLimit(q, "max-pins", change.MaxPins)
	setLimit(q, "max-pending", change.MaxPending)
	setLimit(q, "max-rate", change.MaxRate)
	setLimit(q, "max-replication", change.MaxReplication)
	if change.UnpinGuard != nil {
		q.Set("unpin-guard", strconv.FormatBool(*change.UnpinGuard))
	}
	return q
}

func setLimit[T uint32 | uint64](q url.Values, name string, limit *T) {
	if limit != nil {
		q.Set(name, strconv.FormatUint(uint64(*limit), 10))
	}
}
