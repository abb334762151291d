package gc

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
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

// INV-LINKED
func TestSecondCopyOnASilentHolder(t *testing.T) {
	silent := time.Now().Add(-time.Minute)
	before, after := silent.Add(-time.Second), silent.Add(time.Second)
	checker := &stallChecker{now: time.Now(), views: map[string]api.PeerView{"b": {Report: api.PeerReport{Wall: silent}}}}
	for name, test := range map[string]struct {
		accepted, copied time.Time
		want             bool
	}{
		"pinned since":  {after, after, true},
		"pinned before": {before, before, false},
		"renamed since": {after, before, false},
	} {
		reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
			"a": {Status: api.StatusPinned, Timestamp: test.copied}, "b": {Status: api.StatusClusterError}}})
		if got := awaitsSecondCopy(checker, api.Pin{Timestamp: test.accepted}, reports); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestSilentHolderWithWrongClocks(t *testing.T) {
	now := time.Now()
	for _, skew := range []time.Duration{-time.Hour, 0, time.Hour} {
		checker := &stallChecker{now: now, views: map[string]api.PeerView{
			"a": {Report: api.PeerReport{Wall: now.Add(-skew)}},
			"b": {Report: api.PeerReport{Wall: now.Add(skew - time.Minute)}, Silent: time.Minute}}}
		reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
			"a": {Status: api.StatusPinned, Timestamp: now.Add(-skew)}, "b": {Status: api.StatusClusterError}}})
		if !awaitsSecondCopy(checker, api.Pin{Timestamp: now.Add(-time.Second)}, reports) {
			t.Errorf("with clocks that are off by %s, the second copy is not awaited", skew)
		}
	}
}
