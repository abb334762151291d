package main

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// eventsAfter reads the events in the peer's data directory.
func (p stoppedPeer) eventsAfter(cursor api.EventID) ([]api.Event, error) {
	pinset, err := state.Open(vfs.Default, filepath.Join(p.dir, "state"))
	if err != nil {
		p.t.Fatal(err)
	}
	defer pinset.Close()
	events, _, err := pinset.Events(cursor, api.EventFilter{}, 1000)
	return events, err
}

// A recovered cluster reuses the log indexes of lost writes. A subscriber that saw those must get an error
// instead of skipping the new events, and a webhook's receiver must not take them for repetitions.
func TestRecoveryRenewsEventIDs(t *testing.T) {
	p := newStoppedPeer(t)
	p.mustImport(twoTenants(t), "")
	before, err := p.eventsAfter(api.EventID{})
	if err != nil || len(before) == 0 {
		t.Fatalf("%d events, %v", len(before), err)
	}
	mustRun(t, "recover", "--dir", p.dir, "--force-new-cluster", "--yes")
	if _, err := p.eventsAfter(before[0].ID); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("a cursor from before the recovery: %v", err)
	}
	after, err := p.eventsAfter(api.EventID{})
	if err != nil || len(after) != len(before) {
		t.Fatalf("%d of %d events are left: %v", len(after), len(before), err)
	}
	mustRun(t, "recover", "--dir", p.dir, "--force-new-cluster", "--yes")
	if _, err := p.eventsAfter(after[0].ID); err != nil {
		t.Errorf("after a repeated recovery that changed nothing: %v", err)
	}
}
