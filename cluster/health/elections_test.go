package health

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Frequent leader changes raise an alert until they stop. A rolling upgrade does not.
func TestElections(t *testing.T) {
	var e elections
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	e.observe(electionAlertThreshold-1, now)
	if found := e.condition(); len(found) > 0 {
		t.Errorf("an upgrade: %v", found)
	}
	e.observe(electionAlertThreshold, now.Add(electionWindow/2))
	if found := e.condition(); len(found) != 1 || found[0].Name != api.AlertElections {
		t.Errorf("one more: %v", found)
	}
	e.observe(electionAlertThreshold, now.Add(electionWindow))
	if found := e.condition(); len(found) > 0 {
		t.Errorf("after a quiet period: %v", found)
	}
	e.observe(2*electionAlertThreshold, now.Add(electionWindow))
	if found := e.condition(); len(found) != 1 {
		t.Errorf("again: %v", found)
	}
}
