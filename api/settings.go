package api

// SettingsSince is the first command version with cluster-wide settings.
const SettingsSince uint32 = 18

// Settings are the settings that the cluster stores for all peers, or for one namespace.
type Settings struct {
	Namespace string    `json:"namespace,omitempty"` // absent for the settings of the cluster
	Settings  []Setting `json:"settings"`            // all that can be set
	Pending   []string  `json:"pending,omitempty"`   // names of the peers that have not confirmed the last change, such as those that are down
	Warning   string    `json:"warning,omitempty"`   // a problem that did not prevent a change
}

// Setting is one of the Settings.
type Setting struct {
	Key       string            `json:"key"`                 // such as replication.min
	Value     string            `json:"value"`               // a list is separated by commas; http.users has only the names
	Set       bool              `json:"set"`                 // if false, the value is the default
	Overrides []SettingOverride `json:"overrides,omitempty"` // the peers that use a value of their own instead
}

// SettingOverride is a value that a peer uses instead of the cluster's.
type SettingOverride struct {
	PeerName string `json:"peername"` // name of the peer
	Value    string `json:"value"`    // in the form of the cluster's value
	Reason   string `json:"reason"`   // where the peer has its own value, or why it cannot use the cluster's
}

// SettingsChange sets and removes settings in one step.
type SettingsChange struct {
	// Set has values by key, written as in environment variables. The key http.users.NAME takes the password
	// of one user.
	Set   map[string]string `json:"set,omitempty"`
	Unset []string          `json:"unset,omitempty"` // keys to remove
}
