package state_test

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Only a namespace's own events expire its cursors.
func TestEventsOutlastThoseOfOthers(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	p.SetEventLimit(64_000)
	start, n := p.LastEvent(), 0
	claim := func(namespace string) command { n++; return putClaim(testClaim(namespace, n, ""), 0) }
	var all []api.Event
	flood := func(beside ...command) {
		for range 150 {
			beside = append(beside, claim("b"))
		}
		before := p.LastEvent()
		accept(t, p, beside...)
		all = append(all, eventsAfter(t, p, before, api.EventFilter{})...)
	}
	for round := range 10 {
		flood(claim("b"), claim("a"), userPin(100_000+round, 0), claim("a"))
		flood(state.RecordEventsCommand{Events: []api.Event{{Type: api.EventPeerJoined, Peer: testPeer(10 + round)}}})
	}
	for _, filter := range []api.EventFilter{{Namespace: "a"}, {Namespace: "a", Types: []api.EventType{api.EventPinAccepted}}, {Namespace: api.DefaultNamespace}} {
		want := slices.DeleteFunc(slices.Clone(all), func(e api.Event) bool { return !filter.Selects(&e) })
		same(t, "all events of "+filter.Namespace, eventsAfter(t, p, start, filter), want)
		for i := range len(want) - 1 {
			same(t, "later events of "+filter.Namespace, eventsAfter(t, p, want[i].ID, filter), want[i+1:])
		}
	}
	for _, filter := range []api.EventFilter{{Namespace: "b"}, {Namespace: api.AllNamespaces}} {
		if _, _, err := p.Events(start, filter, 1); api.CodeOf(err) != api.CodeGone {
			t.Errorf("the first cursor of %s: %v", filter.Namespace, err)
		}
		floor := must(p.EventFloorOf(filter))
		same(t, "the oldest events of "+filter.Namespace, eventsAfter(t, p, api.EventID{}, filter),
			slices.DeleteFunc(slices.Clone(all), func(e api.Event) bool { return !filter.Selects(&e) || e.ID.Compare(floor) <= 0 }))
	}
	checkClean(t, p)

	for _, e := range all {
		if e.Namespace == "a" {
			accept(t, p, state.ClaimCommand{Cid: e.Cid.Cid, Expect: e.ID.Index, Delete: []state.ClaimRef{{Namespace: "a"}}})
		}
	}
	flood(state.RemoveNamespaceCommand{Name: "a"}, createNamespace("a"))
	for range 10 {
		flood()
	}
	same(t, "events of a removed namespace",
		len(eventsAfter(t, p, start, api.EventFilter{Namespace: "a", Types: []api.EventType{api.EventPinAccepted, api.EventPinUnpinned}})), 0)
	checkClean(t, p)
}

func TestNoEventsAreRetainedBeforeTheirVersion(t *testing.T) {
	p := open(t, vfs.NewMem(), "pinset")
	p.SetEventLimit(2_000)
	founder := testMember(1)
	founder.CommandVersion = state.CommandVersion
	accept(t, p, state.InitClusterCommand{ClusterID: "c", Member: founder}, state.RaiseVersionCommand{Version: api.IsolationSince - 1}, createNamespace("a"))
	var floor api.EventID
	for n := range 200 {
		if accept(t, p, userPin(n, 0)); n == 100 {
			floor = p.EventFloor()
			accept(t, p, state.RaiseVersionCommand{Version: api.IsolationSince})
		}
	}
	if got := must(p.EventFloorOf(api.EventFilter{Namespace: "a"})); got != floor || floor.Index == 0 || floor == p.EventFloor() {
		t.Errorf("the namespace's floor is %v and the log's %v; it was %v at the upgrade", got, p.EventFloor(), floor)
	}
	checkClean(t, p)
}
