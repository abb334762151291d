package importer

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// offlineKind is the record that takes the sites of a suspended namespace offline; see denyrules.Sites.
const offlineKind = managed.SitesOfflineKind

// chooseOfflineSites takes sites offline only in the namespaces that have their saved suspension after the import:
// it suspends them, or an interrupted one has done so. It runs after planNamespaces.
func (i *Importer) chooseOfflineSites(saved []backup.Namespace) {
	applies := map[string]bool{}
	for _, planned := range i.tenants.Namespaces {
		applies[planned.Name] = planned.Suspended()
	}
	for _, then := range saved {
		if now := i.present.namespaces[then.Name]; now.Suspended() { // an import does not change when that began
			applies[then.Name] = then.Suspended() && then.Suspension.Since.Unix() == now.Suspension.Since.Unix()
		}
	}
	i.records = slices.DeleteFunc(i.records, func(r backup.Record) bool {
		key := r.Stored.RecordKey
		switch {
		case key.Kind != offlineKind:
			return false
		case i.Exists(key):
		case applies[key.Namespace]:
			i.additions = append(i.additions, Change{Kind: key.Kind, Namespace: key.Namespace}.subject())
		default:
			i.changes = append(i.changes, Change{Kind: settingsKind, Namespace: key.Namespace, Outcome: Kept,
				Detail: "its sites stay online, because the suspension that took them offline has ended"})
		}
		return !applies[key.Namespace]
	})
}

// spareOffline returns the namespaces whose pins --replace leaves, because their sites are offline. Only a pin ties
// a domain that points to a CID to its namespace. Without it, gateways would serve the site until GC.
func (i *Importer) spareOffline() map[string]bool {
	offline := map[string]bool{}
	for key := range i.present.values {
		if _, covered := i.scope.sourceOf(key.Namespace); i.Replace && covered && key.Kind == offlineKind && i.present.namespaces[key.Namespace].Suspended() {
			offline[key.Namespace] = true
		}
	}
	if len(offline) > 0 {
		fmt.Fprintf(i.Log, "--replace removes no pins from namespaces whose sites are offline: %s\n", listNames(slices.Sorted(maps.Keys(offline))))
	}
	return offline
}
