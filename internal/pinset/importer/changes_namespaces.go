package importer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// chooseNamespaces takes the namespaces that were removed, and stay so, out of the import.
func (i *Importer) chooseNamespaces() {
	for _, saved := range i.tenants.Namespaces {
		change := Change{Kind: namespaceKind, Namespace: saved.Name, Detail: i.present.withdrawal(namespaceKey(saved.Name)), Outcome: Undecided}
		switch _, exists := i.present.namespaces[saved.Name]; {
		case exists || change.Detail == "":
		case i.Into != "": // naming it is the choice
			change.Outcome = Reverted
			i.changes = append(i.changes, change)
		case i.decide(change):
			i.scope.omit(saved.Name)
		}
	}
	i.tenants = i.scope.tenants(i.tenants)
}

// chooseSettings reports whether a namespace gets its saved settings. Those that restrict it, or that remove a
// safeguard, need a choice.
func (i *Importer) chooseSettings(now, saved backup.Namespace) (reverts bool) {
	change := Change{Kind: settingsKind, Namespace: saved.Name, Outcome: Reverted}
	var details []string
	add := func(needsChoice bool, detail string) {
		if details = append(details, detail); needsChoice {
			change.Outcome = Undecided
		}
	}
	if saved.Quota != now.Quota {
		from, _ := json.Marshal(now.Quota) // it has only numbers
		to, _ := json.Marshal(saved.Quota)
		add(lowersQuota(now.Quota, saved.Quota), fmt.Sprintf("the quota is %s, and was %s", from, to))
	}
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

func lowersQuota(now, saved api.Quota) bool {
	return slices.ContainsFunc([][2]uint64{{now.MaxBytes, saved.MaxBytes}, {now.MaxPins, saved.MaxPins}, {now.MaxPending, saved.MaxPending},
		{uint64(now.MaxRate), uint64(saved.MaxRate)}, {uint64(now.MaxReplication), uint64(saved.MaxReplication)}},
		func(limit [2]uint64) bool { return limit[1] != 0 && (limit[0] == 0 || limit[1] < limit[0]) })
}
