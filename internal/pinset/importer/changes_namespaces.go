package importer

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// chooseNamespaces takes the namespaces that were removed, and stay so, out of the import. It fails for one that may
// have been: to skip it could lose a customer that is being migrated, and to import it could bring back a removed one.
func (i *Importer) chooseNamespaces() error {
	var inDoubt []string
	for _, saved := range i.tenants.Namespaces {
		change := Change{Kind: namespaceKind, Namespace: saved.Name, Detail: i.present.withdrawal(namespaceKey(saved.Name)), Outcome: Kept}
		if i.present.olderPeer { // otherwise a restore into a new cluster would skip every customer
			change.Outcome = Reverted
		}
		switch _, exists := i.present.namespaces[saved.Name]; {
		case exists || change.Detail == "":
		case i.Into != "": // naming it is the choice
			change.Outcome = Reverted
			i.changes = append(i.changes, change)
		case i.decide(change):
			i.skipped += i.scope.pinsIn[saved.Name]
			if i.scope.omit(saved.Name); change.Detail == mayBeRemoved && !i.KeepChanges {
				inDoubt = append(inDoubt, change.subject())
			}
		}
	}
	if len(inDoubt) > 0 {
		return fmt.Errorf("nothing was changed: the cluster lacks %s, and its audit log does not reach back to a removal; "+
			"add --revert namespace to import it, or --keep-changes to leave it out", listNames(inDoubt))
	}
	if i.Only != nil && len(i.scope.omitted) > 0 && i.scope.total() == 0 && !i.KeepChanges {
		return errors.New("nothing was changed: the selected pins are those of a namespace that was removed; add --revert namespace to bring it back")
	}
	i.tenants = i.scope.tenants(i.tenants)
	return nil
}

// chooseSettings reports whether a namespace gets its saved settings. Those that restrict it, or that remove a
// safeguard, come back only on request.
func (i *Importer) chooseSettings(now, saved backup.Namespace) (reverts bool) {
	change := Change{Kind: settingsKind, Namespace: saved.Name, Outcome: Reverted}
	var details []string
	add := func(takesAway bool, detail string) {
		if details = append(details, detail); takesAway {
			change.Outcome = Kept
		}
	}
	limit := func(name string, from, to uint64) {
		if from != to {
			add(to != 0 && (from == 0 || to < from), fmt.Sprintf("%s is %s, and was %s", name, limitText(from), limitText(to)))
		}
	}
	limit("max-bytes", now.Quota.MaxBytes, saved.Quota.MaxBytes)
	limit("max-pins", now.Quota.MaxPins, saved.Quota.MaxPins)
	limit("max-pending", now.Quota.MaxPending, saved.Quota.MaxPending)
	limit("max-rate", uint64(now.Quota.MaxRate), uint64(saved.Quota.MaxRate))
	limit("max-replication", uint64(now.Quota.MaxReplication), uint64(saved.Quota.MaxReplication))
	if saved.UnpinGuard != now.UnpinGuard && saved.Name != api.DefaultNamespace {
		add(now.UnpinGuard, fmt.Sprintf("unpin-guard is %t, and was %t", now.UnpinGuard, saved.UnpinGuard))
	}
	if saved.Suspended() && !now.Suspended() {
		add(true, "it is no longer suspended")
	}
	if changesErasure(now, saved) {
		add(false, fmt.Sprintf("new pins from %s got erasure code %s", api.Bytes(saved.ErasureFrom()), saved.Erasure))
	}
	if changesAllowed(now, saved) {
		add(now.ErasureAllowed != "", fmt.Sprintf("the allowed erasure codes are %s, and were %s", cmp.Or(now.ErasureAllowed, api.AnyErasure), saved.ErasureAllowed))
	}
	if from, to := now.Trash.RetentionSeconds, saved.Trash.RetentionSeconds; to > 0 && to != from {
		add(to < from, fmt.Sprintf("the trash keeps pins for %d seconds, and did for %d", from, to))
	}
	change.Detail = strings.Join(details, "; ")
	return len(details) > 0 && !i.decide(change)
}

func limitText(limit uint64) string {
	if limit == 0 {
		return "unlimited"
	}
	return fmt.Sprint(limit)
}
