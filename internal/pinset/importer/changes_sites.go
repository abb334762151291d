package importer

import (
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
