package tenancy

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/traffic"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

func requireAdmin(ctx context.Context) error {
	if isAdmin(ctx) {
		return nil
	}
	return api.Errorf(api.CodeForbidden, "managing namespaces needs the scope admin")
}

// errOtherNamespace refuses access outside the caller's namespace. It does not reveal whether the
// other namespace exists.
func errOtherNamespace(ctx context.Context) error {
	return api.Errorf(api.CodeForbidden, "this token is valid only in the namespace %q", caller.Of(ctx).In())
}

// CreateNamespace creates a namespace.
func (s *Service) CreateNamespace(ctx context.Context, name string, settings api.NamespaceChange) (api.Namespace, error) {
	if err := requireAdmin(ctx); err != nil {
		return api.Namespace{}, err
	}
	return s.cluster.CreateNamespace(ctx, name, settings)
}

// UpdateNamespace changes the settings of a namespace.
func (s *Service) UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	if err := requireAdmin(ctx); err != nil {
		return api.Namespace{}, err
	}
	return s.cluster.UpdateNamespace(ctx, name, change)
}

// RemoveNamespace removes a namespace and its tokens. With force, it unpins everything first.
func (s *Service) RemoveNamespace(ctx context.Context, name string, force bool) error {
	if err := requireAdmin(ctx); err != nil {
		return err
	}
	err := s.cluster.RemoveNamespace(ctx, name, force)
	// A publisher that has just ended may still pin an index.
	for attempt := 0; s.unused != nil && errors.Is(err, api.ErrConflict) && attempt < 3; attempt++ {
		if err := s.removeUnused(ctx, name); err != nil {
			return err
		}
		err = s.cluster.RemoveNamespace(ctx, name, false)
	}
	return err
}

// removeUnused removes the records and claims of a namespace if all are unused.
func (s *Service) removeUnused(ctx context.Context, name string) error {
	if err := s.cluster.Barrier(ctx); err != nil {
		return err
	}
	if namespace, _ := s.pinset.Namespace(name); namespace.Trash.Pins > 0 {
		return nil
	}
	var indexes []api.ClaimID
	for claim, err := range s.pinset.NewestClaims(ctx, api.PinFilter{Namespace: name}) {
		if err != nil || s.isIndex == nil || !s.isIndex(claim.ID) {
			return err
		}
		indexes = append(indexes, claim.ID)
	}
	var changes []state.RecordChange
	for record, err := range s.pinset.Records("", name) {
		if slices.Contains(managed.AttachedKinds(s.pinset.Version()), record.Kind) {
			continue // it is removed with the namespace
		}
		if err != nil || !s.unused(record) {
			return err
		}
		changes = append(changes, state.RecordChange{Key: record.RecordKey, Expect: record.Revision, Remove: true, Action: record.Kind + "_remove"})
	}
	by := caller.Of(ctx)
	by.Namespace = name
	for _, id := range indexes {
		if _, err := s.cluster.Unpin(api.WithCaller(ctx, by), api.UnpinRequest{Cid: id.Cid, Claim: &id.Key, Force: true}); err != nil && !errors.Is(err, api.ErrNotFound) {
			return err
		}
	}
	for _, change := range changes {
		if err := s.cluster.ChangeRecord(ctx, change, api.ClaimID{}, 0); errors.Is(err, api.ErrConflict) { // a worker has changed it
			return s.removeUnused(ctx, name)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Namespace returns the named namespace. Only an administrator may name another than their own.
func (s *Service) Namespace(ctx context.Context, name string) (api.Namespace, error) {
	if !isAdmin(ctx) && name != caller.Of(ctx).In() {
		return api.Namespace{}, errOtherNamespace(ctx)
	}
	if err := s.catchUp(ctx); err != nil {
		return api.Namespace{}, err
	}
	namespace, err := s.existing(ctx, name)
	return denyrules.NewSites(s.pinset).Describe(namespace), err
}

// Namespaces returns the namespaces that the caller may see, sorted by name.
func (s *Service) Namespaces(ctx context.Context) ([]api.Namespace, error) {
	if !isAdmin(ctx) {
		own, err := s.Namespace(ctx, caller.Of(ctx).In())
		if err != nil {
			return nil, err
		}
		return []api.Namespace{own}, nil
	}
	if err := s.catchUp(ctx); err != nil {
		return nil, err
	}
	var all []api.Namespace
	for _, namespace := range s.pinset.Namespaces() {
		all = append(all, denyrules.NewSites(s.pinset).Describe(namespace))
	}
	return all, nil
}

// UsageReport returns a namespace's current usage and quota, and its usage for each day since the given
// time.
func (s *Service) UsageReport(ctx context.Context, name string, since time.Time) (api.UsageReport, error) {
	namespace, err := s.Namespace(ctx, name)
	if err != nil {
		return api.UsageReport{}, err
	}
	if name == api.DefaultNamespace {
		return api.UsageReport{}, api.Errorf(api.CodeInvalid,
			"the default namespace has no usage counters; 'cluster-ctl usage' without a namespace (GET /usage) adds up its pins")
	}
	days, err := s.pinset.DailyUsage(name, since, s.wall())
	if days == nil {
		days = []api.DailyUsage{}
	}
	if err == nil {
		err = traffic.Fill(s.pinset, name, days)
	}
	return api.UsageReport{Namespace: name, Usage: namespace.Usage, Quota: namespace.Quota, Days: days}, err
}

// UnbilledTraffic returns the traffic of the default namespace and the unattributed traffic, to administrators only.
func (s *Service) UnbilledTraffic(ctx context.Context, since time.Time) ([]api.UsageReport, error) {
	if err := s.catchUp(ctx); err != nil || !isAdmin(ctx) {
		return nil, err
	}
	return traffic.Unbilled(s.pinset, since, s.wall())
}

// Audit yields the audit records that query selects. A caller who is not an administrator gets those
// of its own namespace, with the addresses of its own tokens only.
func (s *Service) Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	err := s.catchUp(ctx)
	if err == nil {
		err = s.supported()
	}
	if err != nil {
		return failed[api.AuditRecord](err)
	}
	if isAdmin(ctx) {
		return s.pinset.Audit(ctx, query)
	}
	own, err := s.Namespace(ctx, cmp.Or(query.Namespace, caller.Of(ctx).In()))
	if err != nil {
		return failed[api.AuditRecord](err)
	}
	if query, err = s.sinceCreation(ctx, own, query); err != nil {
		return failed[api.AuditRecord](err)
	}
	return func(yield func(api.AuditRecord, error) bool) {
		isOwn := map[string]bool{"": false} // by token ID
		for record, err := range s.pinset.Audit(ctx, query) {
			if _, known := isOwn[record.Token]; !known {
				token, exists, _ := s.pinset.APIToken(record.Token) // if it cannot be read, the address is hidden
				isOwn[record.Token] = exists && token.Namespace == own.Name && !token.Scopes.Allows(api.ScopeAdmin)
			}
			if !isOwn[record.Token] {
				record.From = ""
			}
			if !yield(record, err) {
				return
			}
		}
	}
}

// sinceCreation limits query to the records of a namespace, without those of a removed one that had its name.
func (s *Service) sinceCreation(ctx context.Context, namespace api.Namespace, query api.AuditQuery) (api.AuditQuery, error) {
	query.Namespace = namespace.Name
	if namespace.Name == api.DefaultNamespace || query.Since.Truncate(time.Second).After(namespace.Created) {
		return query, nil
	}
	query.Since = namespace.Created
	// Times are stored in seconds, so the removal may share the second of the creation.
	for record, err := range s.pinset.Audit(ctx, api.AuditQuery{Namespace: namespace.Name, Since: namespace.Created}) {
		if err != nil || record.Time.After(namespace.Created) {
			return query, err
		}
		if record.Action == "namespace_remove" {
			query.After = max(query.After, record.Index)
		}
	}
	return query, nil
}
