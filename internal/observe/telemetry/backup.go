package telemetry

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Backup describes the scheduled content backups. Every peer has the same values.
type Backup struct {
	Interval    time.Duration
	LastSuccess time.Time           // zero if there was none
	Last        *api.BackupSnapshot // nil if there is none
}

var (
	backup       part[Backup]             = func(s Snapshot) *Backup { return s.Backup }
	lastSnapshot part[api.BackupSnapshot] = func(s Snapshot) *api.BackupSnapshot {
		if s.Backup == nil {
			return nil
		}
		return s.Backup.Last
	}
)

var backupDefs = []metricDef{
	{"holdfast_backup_interval_seconds", gauge, "Time between scheduled content backups; absent without a schedule.", nil,
		backup.value(func(b *Backup) float64 { return b.Interval.Seconds() })},
	{"holdfast_backup_last_success_timestamp_seconds", gauge, "Unix time at which a scheduled content backup last succeeded; " +
		"0 if none has, and absent without a schedule.", nil,
		backup.value(func(b *Backup) float64 { return float64(max(b.LastSuccess.Unix(), 0)) })},
	{"holdfast_backup_bytes", gauge, "Distinct content in the last scheduled snapshot.", nil,
		lastSnapshot.value(func(s *api.BackupSnapshot) float64 { return float64(s.Bytes) })},
	{"holdfast_backup_incomplete_pins", gauge, "Pins whose content the last scheduled snapshot lacks in part or entirely.", nil,
		lastSnapshot.value(func(s *api.BackupSnapshot) float64 { return float64(s.Incomplete) })},
}
