package archive

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestSharpShrink(t *testing.T) {
	t.Parallel()
	type snapshots = []api.BackupSnapshot
	for name, test := range map[string]struct {
		kept snapshots
		held bool
	}{
		"half":           {snapshots{{Pins: 5, Bytes: 50}}, false},
		"pins":           {snapshots{{Pins: 4, Bytes: 100}}, true},
		"bytes":          {snapshots{{Pins: 9, Bytes: 49}}, true},
		"gradual":        {snapshots{{Pins: 6, Bytes: 60}, {Pins: 4, Bytes: 40}}, false},
		"refilled":       {snapshots{{}, {Pins: 10, Bytes: 100}}, true},
		"repeated a run": {snapshots{{Pins: 10, Incomplete: 10}, {Pins: 10, Bytes: 100}}, false},
	} {
		all := append(snapshots{{ID: "old", Pins: 10, Bytes: 100}}, test.kept...)
		if err := checkShrink(all, []string{"old"}); (err != nil) != test.held {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestGrowthBesideAMisplacedSnapshotIsNoShrink(t *testing.T) {
	t.Parallel()
	for name, all := range map[string][]api.BackupSnapshot{
		"dated in the future":      {{ID: "old", Index: 2, Pins: 10}, {ID: "new", Index: 3, Pins: 10}, {ID: "first", Index: 1, Pins: 1}},
		"before a forced recovery": {{ID: "first", Index: 9, Pins: 1}, {ID: "old", Index: 2, Pins: 10}, {ID: "new", Index: 3, Pins: 10}},
	} {
		if err := checkShrink(all, []string{"old"}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
