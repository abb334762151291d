package model

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// reverts returns the kinds of changes that an import or a restore undoes: none with Protect, and those of pins
// only with Force.
func (s Step) reverts() []string {
	switch {
	case s.Protect:
		return nil
	case s.Force:
		return []string{"namespace", "settings", "deny", "follow", "pin"}
	}
	return []string{"namespace", "settings", "deny", "follow"}
}

func choosing(revert []string) (o restore.Options) {
	o.Revert, o.KeepChanges = revert, true
	return o
}

// settings lists what the cluster has beside claims. Each line begins with its kind of change.
func (r *run) settings() []string { return r.settingsOf(r.Namespaces...) }

func (r *run) settingsOf(namespaces ...string) (lines []string) {
	for _, rule := range ask(r, func(ctx context.Context) ([]api.DenyRule, error) { return collect(r.reader("").DenyRules(ctx)) }) {
		lines = append(lines, fmt.Sprintln("deny", rule.Cid))
	}
	for _, n := range ask(r, func(ctx context.Context) ([]api.Namespace, error) { return collect(r.reader("").Namespaces(ctx)) }) {
		in := n.Name
		if !slices.Contains(namespaces, in) {
			continue
		}
		lines = append(lines, fmt.Sprintln("settings", in, n.Quota, n.Trash.RetentionSeconds, n.Erasure, n.Suspended(), r.origins(in)))
		for _, f := range ask(r, func(ctx context.Context) ([]api.Follow, error) { return collect(r.reader(in).Follows(ctx)) }) {
			lines = append(lines, fmt.Sprintln("follow", in, f.Name, f.Keep))
		}
		for range ask(r, func(ctx context.Context) ([]api.Publication, error) { return collect(r.reader(in).Publications(ctx)) }) {
			lines = append(lines, fmt.Sprintln("publication", in))
		}
		for _, hook := range r.webhooks(in) {
			lines = append(lines, fmt.Sprintln("webhook", in, hook.URL))
		}
		for _, name := range ask(r, func(ctx context.Context) ([]api.OwnedName, error) { return collect(r.reader(in).OwnedNames(ctx)) }) {
			if name.Manager == "" {
				lines = append(lines, fmt.Sprintln("name", in, name.Label, name.Path))
			}
		}
	}
	return lines
}

func (r *run) webhooks(in string) []api.Webhook {
	return ask(r, func(ctx context.Context) ([]api.Webhook, error) { return collect(r.reader(in).Webhooks(ctx, in)) })
}

// checkOnlyAdds checks that a step has undone only the changes that it chose (INV-RESTORE). The model's claims
// show whether it, or a worker that it has revived, removes a pin.
func (r *run) checkOnlyAdds(s Step, before []string) {
	r.compareSettings(before, r.settings(), s.reverts())
}

func (r *run) compareSettings(before, after, reverted []string) {
	for _, line := range after {
		if kind, _, _ := strings.Cut(line, " "); !slices.Contains(before, line) && !slices.Contains(reverted, kind) {
			r.fail(Surplus, claimID{}, "nobody chose to bring back: %s", line)
		}
	}
	for _, line := range before {
		if !slices.Contains(after, line) && !strings.HasPrefix(line, "settings") {
			r.fail(Unpinned, claimID{}, "this is gone: %s", line)
		}
	}
}

// withKeptVersions returns a state in which the versions of the follows that stay removed belong to no follow.
func (r *run) withKeptVersions(s Step, state savedState) savedState {
	claims := map[claimID]claim{}
	for id, c := range state.claims {
		if id.is(byFollow) && s.Protect && !r.sites.followers[id.namespace] {
			id.key, c.successor = byKeeping, claimID{}
		}
		claims[id] = c
	}
	state.claims = claims
	return state
}

// preserveKept records that the versions which a removed follow has left get pins of their own before it returns.
func (r *run) preserveKept(state savedState) {
	preserve := func(id claimID, c claim) {
		if r.step.Protect || !state.followers[id.namespace] || r.sites.followers[id.namespace] {
			return
		}
		id.key, c.successor = byRequest+byKeeping, claimID{}
		if old, exists := r.claims[id]; !exists || old.doubt {
			r.put(id, c)
		}
	}
	if r.answers.repeated { // an earlier attempt may have brought back versions
		for _, id := range slices.SortedFunc(maps.Keys(state.claims), compareIDs) {
			if c := state.claims[id]; id.is(byFollow) || id.is(byKeeping) {
				c.doubt = true
				preserve(id, c)
			}
		}
	}
	for _, id := range r.ids(func(id claimID, _ claim) bool { return id.is(byKeeping) || id.is(byFollow) }) {
		preserve(id, r.claims[id])
	}
}

// exposeSite gives a customer a name and a publication, and returns a function that withdraws them.
func (r *run) exposeSite(customer Step) (withdraw func()) {
	r.createName(customer)
	r.insist(func(ctx context.Context) error { return ignore(r.rest(customer).PublishPinset(ctx)) })
	return func() {
		r.insist(func(ctx context.Context) error { return absent(r.rest(customer).UnpublishPinset(ctx)) })
		r.insist(func(ctx context.Context) error { return absent(r.rest(customer).RemoveOwnedName(ctx, customer.Name)) })
	}
}

// exposeEvents is exposeSite for a webhook. The customer must have no pins, so that nothing is ever sent.
func (r *run) exposeEvents(customer Step) (withdraw func()) {
	r.insist(func(ctx context.Context) error {
		return ignore(r.rest(customer).CreateWebhook(ctx, api.Webhook{URL: "https://events.invalid", Types: []api.EventType{api.EventPinExpired}}))
	})
	return func() {
		for _, hook := range r.webhooks(customer.Namespace) { // each attempt may have created one
			r.insist(func(ctx context.Context) error { return absent(r.rest(customer).RemoveWebhook(ctx, hook.ID)) })
		}
	}
}

// restoreWithdrawn restores a customer who has withdrawn a site or a webhook. Nothing comes back without a choice,
// and then only the kind s.Name. The customer and the target exist only during the step.
func (r *run) restoreWithdrawn(s Step) {
	customer, to := Step{Namespace: "leaver", Name: "site"}, target.Directory(vfs.NewMem(), fmt.Sprint("/", s.Seed))
	r.createNamespace(customer.Namespace)
	expose := r.exposeSite
	if s.Name == "webhook" {
		expose = r.exposeEvents
	}
	withdraw := expose(customer)
	r.awaitLeader()
	snapshot := ask(r, func(ctx context.Context) (api.BackupSnapshot, error) {
		backups, err := r.openTarget(ctx, to)
		if err != nil {
			return api.BackupSnapshot{}, err
		}
		return backups.Backup(ctx, r.admin(api.AllNamespaces), r.saved.withSecrets())
	})
	withdraw()
	before := r.settingsOf(customer.Namespace)
	restoring := func(o restore.Options) func(context.Context) error {
		o.Into = customer.Namespace
		return func(ctx context.Context) error { return ignore(r.sendSnapshot(ctx, to, snapshot, o)) }
	}
	r.insist(restoring(restore.Options{}))
	r.compareSettings(before, r.settingsOf(customer.Namespace), nil)
	r.insist(restoring(choosing([]string{s.Name})))
	after := slices.Compact(r.settingsOf(customer.Namespace))
	if r.compareSettings(before, after, []string{s.Name}); len(after) != len(before)+1 {
		r.fail(Unrestored, claimID{}, "the %s was chosen, and is not back: %q", s.Name, after)
	}
	r.removeNamespace(customer.Namespace)
	r.result.Reached[stepPrefix+s.Kind]++
}

// restorable returns the items that some snapshot has completely. It reads all that the snapshots need (INV-BACKUP).
func (r *run) restorable() map[string]bool {
	backups, complete := ask(r, r.openArchive), map[string]bool{}
	if report := ask(r, func(ctx context.Context) (archive.Report, error) { return backups.Verify(ctx, archive.VerifyOptions{}) }); !report.Sound() {
		r.fail(Unrestored, claimID{}, "the backup is damaged: %+v", report)
	}
	for _, snapshot := range ask(r, backups.Snapshots) {
		for _, pin := range ask(r, func(ctx context.Context) ([]archive.Pin, error) { return collect(backups.Pins(ctx, snapshot, false)) }) {
			if pin.Missing == nil && pin.MaxDepth != 0 {
				complete[r.pool.named(pin.Cid)] = true
			}
		}
	}
	return complete
}

// checkStillRestorable checks that a prune has left a complete copy of all that was pinned at the newest snapshot.
func (r *run) checkStillRestorable(before map[string]bool, newest savedState) {
	after := r.restorable()
	for _, id := range slices.SortedFunc(maps.Keys(newest.claims), compareIDs) {
		if c := newest.claims[id]; !c.doubt && !c.direct && before[id.item] && !after[id.item] {
			r.fail(Unrestored, id, "the prune has removed the last complete copy of %s", id)
		}
	}
}

// hasLostTree reports whether an earlier MFS tree is back as a pin, and has no complete copy. No claim of the model
// stands for such a pin, so allStored cannot know that it waits for lost content.
func (r *run) hasLostTree() bool {
	return slices.ContainsFunc(r.trees(), func(pin api.Pin) bool {
		if pin.IsFiles() {
			return false
		}
		info := ask(r, func(ctx context.Context) (api.GlobalPinInfo, error) { return r.reader("").Status(ctx, pin.Cid, false) })
		return !slices.ContainsFunc(r.live, func(p Peer) bool { return info.PeerMap[p.ID.String()].Status == api.StatusPinned })
	})
}

// trees returns the pins of MFS trees, both the present and the restored ones.
func (r *run) trees() []api.Pin {
	return slices.DeleteFunc(r.list(api.DefaultNamespace).pins, func(pin api.Pin) bool { return !strings.HasPrefix(pin.Name, "files of") })
}

// promiseTrees records the MFS trees that a restore or an import has added. No step removes them.
func (r *run) promiseTrees(before []api.Pin) {
	for _, pin := range r.trees() {
		late := pin.IsFiles() && (r.shaken || r.losses > 0) // a peer may have just pinned its present tree
		if !late && !(listing{pins: before}).has(pin.Cid, true, false) {
			r.saved.trees = append(r.saved.trees, pin.Cid)
		}
	}
}

// checkTrees checks that no write to MFS has removed a restored tree.
func (r *run) checkTrees() {
	l := r.list(api.DefaultNamespace)
	for _, tree := range r.saved.trees {
		if !l.has(tree, false, false) {
			r.fail(Unpinned, claimID{}, "the restored MFS tree %s is gone", tree)
		}
	}
}

// checkOldTargets checks that content which only the earlier targets of names keep is due to expire.
func (r *run) checkOldTargets(namespace string, l listing) *Failure {
	lasts := func(id claimID) bool {
		now := claimID{namespace: namespace, key: id.key}
		now.item = r.sites.names[now]
		return !id.is(byName) || now.item == id.item || !r.claims[now].stored() || r.lacksPeers(now.item) || len(r.dead) > 0
	}
	for _, pin := range l.pins {
		ids := r.ids(pinsOf(namespace, r.pool.named(pin.Cid)))
		if len(ids) > 0 && pin.ExpireAt.IsZero() && !r.sites.removed[namespace] && !slices.ContainsFunc(ids, lasts) {
			return r.failure(Surplus, ids[0], "%s is an earlier target, and never expires", ids[0])
		}
	}
	return nil
}
