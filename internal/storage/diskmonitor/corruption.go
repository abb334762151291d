package diskmonitor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// Corruption reports corrupt Raft snapshots and a pinset that had to be rebuilt. The peer keeps
// running in both cases, unlike with a corrupt Raft log.
type Corruption struct {
	FS        vfs.FS
	Pinset    string                  // directory to which a corrupt pinset was moved; empty if none
	Snapshots func() map[string]error // corrupt snapshots, by path
}

// Conditions returns an alert for each corrupt item until it is removed from the disk.
func (d Corruption) Conditions() []api.Condition {
	var found []api.Condition
	if d.Pinset != "" {
		if _, err := d.FS.Stat(d.Pinset); !oserror.IsNotExist(err) {
			found = append(found, alerts.Raise(api.Condition{Name: api.AlertPinset,
				Detail: "the pinset on this peer's disk was corrupt and was rebuilt from the snapshots and the Raft log at startup. " +
					"The corrupt copy is in " + d.Pinset})...)
		}
	}
	snapshots := d.Snapshots()
	for _, path := range slices.Sorted(maps.Keys(snapshots)) {
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertSnapshot, Subject: path, Detail: fmt.Sprintf(
			"a snapshot on this peer's disk is corrupt and is not used: %v", snapshots[path])})...)
	}
	return found
}
