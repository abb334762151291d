package dashboard

import "github.com/holdfast-ipfs/holdfast/api"

type menuGroup struct {
	Title   string
	Entries []menuEntry
}

type menuEntry struct {
	Name  string // also the name of its icon
	Label string
	URL   string
	scope api.Scope // empty if every caller may open it
}

// menu returns the pages that the caller may open.
func (v *request) menu() (groups []menuGroup) {
	for _, all := range []menuGroup{
		{"Cluster", []menuEntry{
			{"overview", "Overview", "/ui/", ""},
			{"peers", "Peers", "/ui/peers", api.ScopeAdmin},
			{"backups", "Backups", "/ui/backups", api.ScopeAdmin}}},
		{"Content", []menuEntry{
			{"pins", "Pins", "/ui/pins", api.ScopeRead},
			{"upload", "Upload", "/ui/upload", api.ScopeAdd},
			{"follows", "Follows", "/ui/follows", api.ScopeRead},
			{"names", "Names", "/ui/names", api.ScopeRead},
			{"trash", "Trash", "/ui/trash", api.ScopeRead},
			{"usage", "Usage", "/ui/usage", api.ScopeRead}}},
		{"Manage", []menuEntry{
			{"namespaces", "Namespaces", "/ui/namespaces", api.ScopeAdmin},
			{"tokens", "Tokens", "/ui/tokens", api.ScopeToken},
			{"webhooks", "Webhooks", "/ui/webhooks", api.ScopeWebhook},
			{"denylist", "Denylist", "/ui/denylist", api.ScopeAdmin},
			{"audit", "Audit log", "/ui/audit", api.ScopeRead}}},
	} {
		group := menuGroup{Title: all.Title}
		for _, entry := range all.Entries {
			if entry.scope == "" || v.may(entry.scope) {
				group.Entries = append(group.Entries, entry)
			}
		}
		if len(group.Entries) > 0 {
			groups = append(groups, group)
		}
	}
	return groups
}
