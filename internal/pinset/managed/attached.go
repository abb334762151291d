package managed

import "github.com/holdfast-ipfs/holdfast/api"

// The kinds of the records that describe a namespace.
const (
	SettingsKind     = "settings"
	SitesOfflineKind = "sites_offline"
)

// AttachedKinds returns the kinds of record that do not keep a namespace from being removed, and that the same
// command removes. The list of a command version must never change, because its log entries are replayed.
func AttachedKinds(version uint32) []string {
	if version < api.PromisesSince {
		return nil
	}
	return []string{SettingsKind, SitesOfflineKind, TrafficKind}
}
