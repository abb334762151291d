package daemon

import (
	"path/filepath"

	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/schedule"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/observe/telemetry"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// openBackupSchedule builds the scheduler of content backups, and returns its operations.
func (d *Daemon) openBackupSchedule() []operation.Binding {
	logger := d.loggerFor("backup")
	d.schedule = schedule.New(schedule.Deps{
		Self: d.ID(), Name: d.opts.Config.PeerName, Records: d.records(), Barrier: d.barrier, Wall: d.now, Logger: logger,
		Leads:   func() bool { leader, _ := d.log.Leader(); return leader == d.ID() },
		Secrets: func() int { return secrets.Count(d.state) },
		Engine: schedule.Archiver{Source: func() archive.Source { return d.backupSource() },
			Cache: filepath.Join(d.opts.Dir, datadir.BackupCacheDir), Wall: d.now, Logger: logger},
	})
	d.alertSources = append(d.alertSources, d.schedule.Conditions)
	return d.schedule.Bindings()
}

// backupMetrics returns nil if the cluster has no backup schedule.
func (d *Daemon) backupMetrics() *telemetry.Backup {
	status, _ := d.schedule.Local() // an alert reports the error
	if status.Schedule == nil {
		return nil
	}
	return &telemetry.Backup{Interval: status.Schedule.Every(), LastSuccess: status.LastSuccess, Last: status.Last}
}
