package daemon

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
	"github.com/holdfast-ipfs/holdfast/internal/traffic"
)

// recordMigrationInterval is how often the leader looks for records that are still claims.
const recordMigrationInterval = 5 * time.Second

// RecordKinds returns the kinds of record that an import merges with existing ones.
func RecordKinds() records.Restorers {
	return records.Restorers{denyrules.Kind, follow.Kind, mirror.Kind, naming.Restorer(), settings.Kind,
		traffic.Restorer(), traffic.JournalRestorer()}
}

// RecordKinds implements admin.Peer.
func (*Daemon) RecordKinds() records.Restorers { return RecordKinds() }

// records returns the table of replicated records. The cluster must be open.
func (d *Daemon) records() records.Table { return records.NewTable(d.cluster, d.state) }
