package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// planTenants checks that the cluster can accept the file's namespaces and API tokens, and reduces
// i.tenants to those that are missing or differ.
func (i *Importer) planTenants(ctx context.Context) error {
	needed := slices.DeleteFunc(i.scope.targets(), func(name string) bool { return name == api.DefaultNamespace })
	if i.SkipTokens {
		i.tenants.Tokens = nil
	}
	if len(needed) == 0 && len(i.tenants.Namespaces)+len(i.tenants.Tokens)+len(i.records) == 0 && !i.hasClaims && !i.hasSharding {
		return nil
	}
	current, err := i.pinset.Tenants(ctx)
	if err != nil {
		return fmt.Errorf("read the cluster's namespaces: %w", err)
	}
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
	for _, token := range i.tenants.Tokens {
		needed = append(needed, token.Namespace)
	}
	if err := i.planNamespaces(current.Namespaces, needed); err != nil {
		return err
	}
	return i.planTokens(current)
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
	i.tenants.Namespaces = slices.DeleteFunc(i.tenants.Namespaces, func(saved backup.Namespace) bool {
		known[saved.Name] = true
		now, exists := existing[saved.Name]
		switch {
		case !exists:
			i.created = append(i.created, saved.Name)
		case i.Only != nil:
			return true
		case saved.Quota != now.Quota || saved.UnpinGuard != now.UnpinGuard || !coversUsage(now.Days, saved.Days),
			saved.Suspended() && !now.Suspended(), changesErasure(now, saved), changesAllowed(now, saved),
			saved.Trash.RetentionSeconds > 0 && saved.Trash.RetentionSeconds != now.Trash.RetentionSeconds:
			i.updated = append(i.updated, saved.Name)
			i.warnOfChange(now, saved)
		default:
			return true
		}
		return false
	})
	missing := slices.DeleteFunc(needed, func(name string) bool { return known[name] })
	if slices.Sort(missing); len(missing) > 0 {
		return api.Errorf(api.CodeNotFound, "the cluster lacks these namespaces, and the %s does not define them: %s; "+
			"create them with 'cluster-ctl namespace create'", i.action(), listNames(slices.Compact(missing)))
	}
	return nil
}

// warnOfChange shows the settings that an import replaces, because it may lower them.
func (i *Importer) warnOfChange(now, saved backup.Namespace) {
	if saved.Quota != now.Quota {
		from, _ := json.Marshal(now.Quota) // it has only numbers
		to, _ := json.Marshal(saved.Quota)
		fmt.Fprintf(i.Log, "namespace %s: the quota %s becomes %s\n", saved.Name, from, to)
	}
	if changesErasure(now, saved) {
		fmt.Fprintf(i.Log, "namespace %s: new pins from %s get erasure code %s\n", saved.Name, api.Bytes(saved.ErasureFrom()), saved.Erasure)
	}
	if changesAllowed(now, saved) {
		fmt.Fprintf(i.Log, "namespace %s: the allowed erasure codes become %s instead of %s\n",
			saved.Name, saved.ErasureAllowed, cmp.Or(now.ErasureAllowed, api.AnyErasure))
	}
	if from, to := now.Trash.RetentionSeconds, saved.Trash.RetentionSeconds; to > 0 && to != from {
		fmt.Fprintf(i.Log, "namespace %s: the trash keeps pins for %d seconds instead of %d\n", saved.Name, to, from)
	}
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
