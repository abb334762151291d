package gc

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A holder that has not heard from every member shows nothing about the blocks (INV-LINKED).
func TestStalledOnlyAfterAllDenied(t *testing.T) {
	unanswered, retrying := notFound(1), notFound(1)
	unanswered.Reason = api.ReasonUnanswered
	retrying.Status, retrying.Timestamp = api.StatusPinning, time.Now().Add(-time.Minute)
	cutOff := api.PeerView{Report: api.PeerReport{Conditions: []api.Condition{{Name: api.AlertLink}}}}
	for name, test := range map[string]struct {
		holder api.PeerView
		status api.PinInfoShort
		want   bool
	}{
		"denied":                  {status: notFound(1), want: true},
		"unanswered":              {status: unanswered},
		"a retry":                 {status: retrying, want: true},
		"a retry with a cut link": {status: retrying, holder: cutOff},
	} {
		if got := (&stallChecker{allUp: time.Hour}).stalledOn(test.holder, test.status, &entry{}); got != test.want {
			t.Errorf("%s: stalled is %t", name, got)
		}
	}
}
