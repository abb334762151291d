package daemon

import (
	"slices"
)

// openOperations binds the operations of the applications and of the peer, which gives them their REST routes
// and their calls to the leader. The cluster must be open.
func (d *Daemon) openOperations() {
	d.endpoints = d.cluster.Operations().Register(slices.Concat(
		d.followOperations(),
		d.cluster.DenyOperations(),
		d.takedownOperations(),
		d.linkOperations(),
		d.sortOperations(),
		d.keyOperations(),
		d.openSecrets(),
		d.workerOperations(),
		d.settingsOperations(),
		d.diskOperations(),
		d.openTraffic(),
		d.removalOperations(),
		d.openOwnedNames(),
		d.openBackupSchedule(),
		d.debugOperations(),
		d.backupSource().Bindings(),
		d.restoreOperations(),
		d.syncOperations(),
		d.gcOperations(),
		d.fetchOperations(),
	)...)
	d.endpoints = append(d.endpoints, d.cluster.Endpoints()...)
}
