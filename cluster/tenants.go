package cluster

import (
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// CreateNamespace creates a namespace. Like the other operations on namespaces and tokens, it takes the
// caller from ctx and fails with unsupported while the cluster has peers of an earlier version. Errors:
// invalid; forbidden; conflict, if it exists.
func (c *Cluster) CreateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	if err := c.allowsSettings(ctx, change); err != nil {
		return api.Namespace{}, err
	}
	return ask(ctx, c, ops.CreateNamespace, ops.NamespaceRequest{Name: name, Change: change})
}

// UpdateNamespace changes the settings of a namespace. A lower quota removes no pins. Errors: invalid,
// forbidden, not_found.
func (c *Cluster) UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	if err := c.allowsSettings(ctx, change); err != nil {
		return api.Namespace{}, err
	}
	return ask(ctx, c, ops.UpdateNamespace, ops.NamespaceRequest{Name: name, Change: change})
}

// allowsSettings refuses a change until all peers know its settings. An older leader would ignore them.
func (c *Cluster) allowsSettings(ctx context.Context, change api.NamespaceChange) error {
	if version := (state.PutNamespaceCommand{Change: change}).Version(); version > api.NamespacesSince {
		return c.agreement.AllowsVersion(ctx, version)
	}
	return nil
}

// ImportNamespace creates or updates a namespace from a backup. Its usage counters are ignored,
// because they are computed from its pins. It may suspend the namespace, but never resumes it,
// never turns its trash or erasure code off, and never removes its limit on codes. Of the default namespace it takes only
// these. Errors: invalid, forbidden.
func (c *Cluster) ImportNamespace(ctx context.Context, namespace api.Namespace, days []api.DailyUsage) error {
	quota := &namespace.Quota
	req := ops.NamespaceRequest{Name: namespace.Name, Created: namespace.Created, Days: days,
		Change: api.NamespaceChange{MaxBytes: &quota.MaxBytes, MaxPins: &quota.MaxPins, MaxPending: &quota.MaxPending,
			MaxRate: &quota.MaxRate, MaxReplication: &quota.MaxReplication, UnpinGuard: &namespace.UnpinGuard}}
	if namespace.Name == api.DefaultNamespace && (namespace.Trash != api.Trash{} || namespace.Erasure != "" || namespace.ErasureMinSize > 0 ||
		namespace.ErasureAllowed != "") {
		req = ops.NamespaceRequest{Name: namespace.Name}
	}
	if namespace.Trash.RetentionSeconds > 0 {
		req.Change.TrashSeconds = &namespace.Trash.RetentionSeconds
	}
	if namespace.Erasure != "" {
		req.Change.Erasure, req.Change.ErasureMinSize = &namespace.Erasure, &namespace.ErasureMinSize
	}
	if namespace.ErasureAllowed != "" {
		req.Change.ErasureAllowed = &namespace.ErasureAllowed
	}
	if req.Change == (api.NamespaceChange{}) {
		return nil
	}
	err := c.allowsSettings(ctx, req.Change)
	if err == nil {
		err = tell(ctx, c, ops.ImportNamespace, req)
	}
	if err != nil || !namespace.Suspended() {
		return err
	}
	return tell(ctx, c, ops.SuspendNamespace,
		ops.SuspendRequest{Name: namespace.Name, Reason: namespace.Suspension.Reason, Since: namespace.Suspension.Since})
}

// RemoveNamespace removes a namespace with its tokens and its usage history. With force it first revokes
// the tokens, unpins everything, protected or not, and purges the trash; if that is interrupted, repeat the
// call. Errors: invalid; forbidden; not_found; conflict, if the namespace has pins, also in its trash.
func (c *Cluster) RemoveNamespace(ctx context.Context, name string, force bool) error {
	req := ops.NamespaceRemoval{Name: name}
	err := tell(ctx, c, ops.RemoveNamespace, req)
	// Requests that were authenticated before the tokens were revoked may still add pins.
	for attempt := 0; force && errors.Is(err, api.ErrConflict) && attempt < maxEmptyAttempts; attempt++ {
		if err = c.emptyNamespace(ctx, name); err != nil {
			return err
		}
		if err = c.emptyTrash(ctx, name); err != nil {
			return err
		}
		err = tell(ctx, c, ops.RemoveNamespace, req)
	}
	return err
}

// maxEmptyAttempts limits how often a forced removal unpins everything while new pins keep arriving.
const maxEmptyAttempts = 10

// emptyNamespace revokes the tokens of a namespace, removes its records and unpins its pins. Offline sites stay so.
func (c *Cluster) emptyNamespace(ctx context.Context, name string) error {
	if err := c.agreement.Barrier(ctx); err != nil {
		return err
	}
	if err := denyrules.NewSites(c.deps.State).KeepOffline(caller.OrSelf(ctx), records.NewTable(c, c.deps.State), name); err != nil {
		return err
	}
	var tokens []string
	for token, err := range c.deps.State.APITokens(name) {
		if err != nil {
			return err
		}
		tokens = append(tokens, token.ID)
	}
	for _, id := range tokens {
		if err := c.RemoveAPIToken(ctx, id); err != nil && !errors.Is(err, api.ErrNotFound) {
			return err
		}
	}
	if err := c.removeRecords(ctx, name); err != nil {
		return err
	}
	by := api.CallerOf(ctx)
	by.Namespace = name
	for filter := (api.PinFilter{Namespace: name, Limit: api.MaxBulkChunk}); ; {
		var lines []api.BulkLine
		for pin, err := range c.deps.State.Select(ctx, filter) {
			if err != nil {
				return err
			}
			// An unpin that names the pin's revision bypasses the guard against mass unpinning.
			lines, filter.After = append(lines, api.BulkLine{Cid: pin.Cid, Unpin: true, Force: true, Revision: pin.Revision}), pin.Cid
		}
		if len(lines) == 0 {
			return nil
		}
		// A line that fails leaves its pin, so the removal reports a conflict.
		if _, err := c.BulkChunk(api.WithCaller(ctx, by), lines); err != nil {
			return err
		}
	}
}

// PutAPIToken stores an API token. Callers that are not administrators may store only upload tokens
// of their own namespace or, with the scope token, tokens with no more rights than their own.
// Errors: invalid; forbidden; not_found, if its namespace does not exist; conflict.
func (c *Cluster) PutAPIToken(ctx context.Context, token api.StoredToken) error {
	token.Secret = ""
	if token.Scopes&api.NewScopes(api.ScopeWebhook) != 0 { // an earlier release would drop the scope from its exports
		if err := c.agreement.AllowsVersion(ctx, api.EventsSince); err != nil {
			return err
		}
	}
	if token.Scopes&api.NewScopes(api.ScopeName, api.ScopeToken) != 0 || token.Parent != "" {
		if err := c.agreement.AllowsVersion(ctx, api.AdministrationSince); err != nil {
			return err
		}
	}
	if token.Scopes&api.NewScopes(api.ScopePurge) != 0 {
		if err := c.agreement.AllowsVersion(ctx, api.TrashSince); err != nil {
			return err
		}
	}
	if by := api.CallerOf(ctx); token.Upload == nil && by.May(api.ScopeToken) && !by.May(api.ScopeAdmin) {
		return tell(ctx, c, ops.DelegateToken, token)
	}
	return tell(ctx, c, ops.PutToken, token)
}

// RemoveAPIToken revokes a token, or uses up an upload token if the caller presented that one. Of
// concurrent calls only one succeeds. Errors: not_found, also for another namespace's token unless the
// caller is an administrator; forbidden, for a token with more rights than the caller.
func (c *Cluster) RemoveAPIToken(ctx context.Context, id string) error {
	return tell(ctx, c, ops.RemoveToken, id)
}

// RecordAudit adds a record of the caller's action to the audit log. Errors: invalid.
func (c *Cluster) RecordAudit(ctx context.Context, action, detail string) error {
	return tell(ctx, c, ops.RecordAudit, ops.AuditEntry{Action: action, Detail: detail})
}
