package importer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// planTenants checks that the cluster can accept the file's namespaces and records, and reduces them to those
// that are stored. It returns what the cluster has, if that matters.
func (i *Importer) planTenants(ctx context.Context) (current TenantsResult, err error) {
	if i.SkipTokens {
		i.tenants.Tokens = nil
	}
	onlyDefault := !slices.ContainsFunc(i.scope.targets(), func(name string) bool { return name != api.DefaultNamespace })
	onlyPins := onlyDefault && len(i.tenants.Namespaces)+len(i.tenants.Tokens)+len(i.records)+len(i.Secrets) == 0 && !i.hasClaims && !i.hasSharding
	if onlyPins && !i.export && len(i.closed) == 0 {
		return current, nil
	}
	if current, err = i.pinset.Tenants(ctx); err != nil && (!onlyPins || isTransient(err)) { // the first releases lack the route
		return current, fmt.Errorf("read the cluster's namespaces: %w", err)
	}
	if err := i.checkAccess(current.Closure); err != nil {
		return current, err
	}
	i.present = indexPresent(current, i.Written)
	if onlyPins {
		return current, nil
	}
	if i.present.olderPeer && i.Snapshot {
		return current, api.Errorf(api.CodeUnsupported, "the peer's release does not tell what was withdrawn since the snapshot; use an upgraded peer")
	}
	if err := i.chooseNamespaces(); err != nil {
		return current, err
	}
	if err := i.findOtherPins(ctx); err != nil {
		return current, err
	}
	i.chooseRecords()
	if err := i.checkSupported(current); err != nil {
		return current, err
	}
	needed := i.scope.targets()
	for _, token := range i.tenants.Tokens {
		needed = append(needed, token.Namespace)
	}
	saved := i.tenants.Namespaces
	if err := i.planNamespaces(current.Namespaces, needed); err != nil {
		return current, err
	}
	i.chooseOfflineSites(saved)
	return current, nil
}

// checkSupported checks that the cluster's command version has all that the input needs.
func (i *Importer) checkSupported(current TenantsResult) error {
	if current.CommandVersion < api.ShardingSince && i.hasSharding {
		return api.Errorf(api.CodeUnsupported, "sharded pins need command version %d; "+
			"upgrade all peers and turn off cluster.hold_version", api.ShardingSince)
	}
	if err := i.planStripes(current); err != nil {
		return err
	}
	if !current.Supported {
		return api.Errorf(api.CodeUnsupported, "namespaces, tokens and claims need command version %d; "+
			"upgrade all peers and turn off cluster.hold_version", api.NamespacesSince)
	}
	if err := i.planRecords(current.CommandVersion); err != nil {
		return err
	}
	if current.CommandVersion < api.AdministrationSince && needsAdministration(i.tenants) {
		return api.Errorf(api.CodeUnsupported, "suspended namespaces and the scopes name and token need command version %d; "+
			"upgrade all peers and turn off cluster.hold_version", api.AdministrationSince)
	}
	if current.CommandVersion < api.TrashSince && (i.hasTrash || needsTrash(i.tenants)) {
		return api.Errorf(api.CodeUnsupported, "the trash and the scope purge need command version %d; "+
			"upgrade all peers and turn off cluster.hold_version", api.TrashSince)
	}
	return nil
}

func needsAdministration(tenants backup.Tenants) bool {
	return slices.ContainsFunc(tenants.Namespaces, backup.Namespace.Suspended) || slices.ContainsFunc(tenants.Tokens, func(t api.StoredToken) bool {
		return t.Parent != "" || t.Scopes&api.NewScopes(api.ScopeName, api.ScopeToken) != 0
	})
}

func needsTrash(tenants backup.Tenants) bool {
	return slices.ContainsFunc(tenants.Namespaces, func(n backup.Namespace) bool { return n.Trash.RetentionSeconds > 0 }) ||
		slices.ContainsFunc(tenants.Tokens, func(t api.StoredToken) bool { return t.Scopes&api.NewScopes(api.ScopePurge) != 0 })
}

// planNamespaces reduces i.tenants.Namespaces to those that are new or differ from current. It
// fails if one may belong to another customer, or if a namespace in needed would not exist.
func (i *Importer) planNamespaces(current []backup.Namespace, needed []string) error {
	existing := map[string]backup.Namespace{api.DefaultNamespace: {Namespace: api.Namespace{UnpinGuard: true}}}
	known := map[string]bool{api.DefaultNamespace: true}
	for _, namespace := range current {
		existing[namespace.Name], known[namespace.Name] = namespace, true
	}
	for _, saved := range i.tenants.Namespaces {
		// A name can be reused for another customer, who must not get the old one's pins and audit log.
		if now, exists := existing[saved.Name]; exists && !saved.Created.IsZero() && saved.Created.Unix() != now.Created.Unix() {
			return api.Errorf(api.CodeConflict, "namespace %s has a different creation time in the %s than in the cluster, "+
				"so it may be another customer's; remove the cluster's namespace first, "+
				"or %s the pins into another namespace with --from-namespace and --namespace", saved.Name, i.source(), i.action())
		}
	}
	var changed []backup.Namespace
	for _, saved := range i.tenants.Namespaces {
		known[saved.Name] = true
		switch now, exists := existing[saved.Name]; {
		case !exists:
			i.created = append(i.created, saved.Name)
		case i.Only != nil:
			continue
		case i.chooseSettings(now, saved):
			i.updated = append(i.updated, saved.Name)
		case !coversUsage(now.Days, saved.Days):
			saved.Namespace = api.Namespace{Name: saved.Name, Created: saved.Created, Quota: now.Quota, UnpinGuard: now.UnpinGuard}
			i.updated = append(i.updated, saved.Name)
		default:
			continue
		}
		changed = append(changed, saved)
	}
	i.tenants.Namespaces = changed
	missing := slices.DeleteFunc(needed, func(name string) bool { return known[name] })
	if slices.Sort(missing); len(missing) > 0 {
		return api.Errorf(api.CodeNotFound, "the cluster lacks these namespaces, and the %s does not define them: %s; "+
			"create them with 'cluster-ctl namespace create'", i.action(), listNames(slices.Compact(missing)))
	}
	return nil
}

// coversUsage reports whether have records at least as many byte-hours as saved for each of its days.
func coversUsage(have, saved []api.DailyUsage) bool {
	byDay := map[string]uint64{}
	for _, usage := range have {
		byDay[usage.Day] = usage.ByteHours
	}
	return !slices.ContainsFunc(saved, func(usage api.DailyUsage) bool { return usage.ByteHours > byDay[usage.Day] })
}

// planTokens reduces i.tenants.Tokens to those that the cluster lacks. A revocation leaves no
// trace, so they may have been revoked: unless the peer has never run, adding them needs
// --restore-tokens.
func (i *Importer) planTokens(current TenantsResult) error {
	existing := map[string]api.StoredToken{}
	for _, token := range current.Tokens {
		existing[token.ID] = token
	}
	var added []api.StoredToken
	for _, token := range i.tenants.Tokens {
		if now, exists := existing[token.ID]; !exists {
			added = append(added, token)
		} else if now.Hash != token.Hash || now.Namespace != token.Namespace {
			return api.Errorf(api.CodeConflict, "the cluster has another token with the ID %s; revoke it, or use --skip-tokens", token.ID)
		}
	}
	if i.tenants.Tokens = added; len(added) == 0 || current.NeverRan {
		return nil
	}
	fmt.Fprintf(i.Log, "The %s has tokens that the cluster lacks:\n", i.source())
	for _, token := range added {
		fmt.Fprintf(i.Log, "  %s  namespace %s, scopes %s, name %q, created %s\n",
			token.ID, token.Namespace, token.Scopes, token.Name, token.Created.UTC().Format(time.RFC3339))
	}
	if !i.RestoreTokens {
		return fmt.Errorf("these tokens may have been revoked since the %s was written; "+
			"use --restore-tokens to make them valid again, or --skip-tokens to %s without them", i.source(), i.action())
	}
	return nil
}

// storeTenants stores the imported namespaces, and then the API tokens, which belong to them.
func (i *Importer) storeTenants(ctx context.Context) error {
	for _, step := range []backup.Tenants{{Namespaces: i.tenants.Namespaces}, {Tokens: i.tenants.Tokens}} {
		out := newSender(ctx, i.pinset.ImportTenants, 1, noProgress)
		if _, err := out.finish(step.Each(out.add)); err != nil {
			return i.errIncomplete(err)
		}
	}
	if len(i.created) > 0 {
		fmt.Fprintf(i.Log, "created %d namespaces: %s\n", len(i.created), listNames(i.created))
	}
	if len(i.updated) > 0 {
		fmt.Fprintf(i.Log, "restored the settings and usage of %d namespaces: %s\n", len(i.updated), listNames(i.updated))
	}
	for _, namespace := range i.tenants.Namespaces {
		if namespace.Suspended() {
			fmt.Fprintf(i.Log, "namespace %s is suspended, as in the %s; 'cluster-ctl namespace resume' ends that\n", namespace.Name, i.source())
		}
	}
	if len(i.tenants.Tokens) > 0 {
		fmt.Fprintf(i.Log, "added %d tokens; revoke again any that were revoked after the %s was written\n", len(i.tenants.Tokens), i.source())
	}
	return nil
}
