package daemon

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/drift"
)

// sharedSettings returns the settings in use that other peers should have too.
func (d *Daemon) sharedSettings() map[string]string {
	if d.state.Version() < api.SettingsSince { // an older leader would compare the status like a setting
		return d.settings.Combined().Config.Shared()
	}
	return d.settings.Combined().Report(d.ID(), d.state.ClusterID())
}

// settingsDrift returns the leader's alerts about settings that differ.
func (d *Daemon) settingsDrift() []api.Condition {
	if d.state.Version() < api.AdministrationSince { // an older peer would take the alert for a fault
		return nil
	}
	return drift.Conditions(d.monitor.EachSettings)
}
