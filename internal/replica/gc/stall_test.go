package gc

import (
	"testing"
	"time"

	"github.com/ipfs/go-cid"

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

// The first copy may be corrupt, so only evidence ends the wait for the second. (INV-LINKED)
func TestUnfinishedSecondCopy(t *testing.T) {
	now := time.Now()
	pin := api.Pin{Timestamp: now.Add(-time.Minute), Revision: 7}
	before, silent := pin.Revision-1, api.PinInfoShort{Status: api.StatusClusterError}
	retrying, gaveUp := notFound(1), api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace}
	retrying.Reason = api.ReasonUnanswered
	for name, test := range map[string]struct {
		second  api.PinInfoShort
		last    api.PeerReport
		pending bool
	}{
		"silent after it finished":     {silent, api.PeerReport{Wall: now, Applied: 7, Looked: &pin.Revision, Workload: &api.Workload{}}, false},
		"the same of an older release": {silent, api.PeerReport{Wall: now, Applied: 7}, false},
		"the same under a new leader":  {silent, api.PeerReport{Applied: 7}, false},
		"silent while it fetched":      {silent, api.PeerReport{Wall: now, Applied: 7, PinQueue: 1}, true},
		"silent between attempts":      {silent, api.PeerReport{Wall: now, Applied: 7, Workload: &api.Workload{Failed: 1}}, true},
		"frozen before it saw the pin": {silent, api.PeerReport{Wall: now, Applied: 7, Looked: &before}, true},
		"dead since an earlier leader": {silent, api.PeerReport{Applied: before}, true},
		"about to retry":               {retrying, api.PeerReport{}, true},
		"given up":                     {gaveUp, api.PeerReport{}, false},
	} {
		pin.Cid = cidOf(name)
		c := pin.Cid.Cid
		reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": {Status: api.StatusPinned, Timestamp: now}, "b": test.second}})
		checker := &stallChecker{now: now, views: map[string]api.PeerView{"b": {Report: test.last}}}
		in := incomplete{pins: map[cid.Cid]*entry{c: {revision: pin.Revision}}}
		if err := in.record(checker, []api.Pin{pin}, map[cid.Cid]copies.Reports{c: reports}); err != nil {
			t.Fatal(err)
		}
		if pending := len(in.toPoll(false)) > 0; pending != test.pending {
			t.Errorf("%s: pending is %t", name, pending)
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

// The content may have come from outside after the second holder had asked all members for it.
func TestFailureBeforeTheFirstCopyIsNoStall(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		after   time.Duration // the first copy
		blocks  uint64
		stalled bool
	}{
		"before it":                   {-time.Minute, 5, false},
		"just after it, without root": {time.Second, 0, false},
		"just after it, with blocks":  {time.Second, 5, true},
		"long after it":               {time.Minute, 0, true},
	} {
		first, second := api.PinInfoShort{Status: api.StatusPinned, Timestamp: now.Add(-2 * time.Minute)}, notFound(1)
		second.Timestamp, second.Blocks = first.Timestamp.Add(test.after), test.blocks
		reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": first, "b": second}})
		for _, e := range []entry{{}, {stalled: true, blocks: test.blocks}} {
			if (&stallChecker{now: now, allUp: time.Hour}).update(&e, api.Pin{Cid: cidOf(name)}, reports); e.stalled != test.stalled {
				t.Errorf("%s: stalled is %t", name, e.stalled)
			}
		}
	}
}
