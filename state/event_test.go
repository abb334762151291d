package state_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// eventsAfter reads all matching events after a cursor, in small pages.
func eventsAfter(t *testing.T, p *state.Pinset, after api.EventID, filter api.EventFilter) (all []api.Event) {
	t.Helper()
	for after != p.LastEvent() {
		events, next, err := p.Events(after, filter, 2)
		if err != nil || next == after {
			t.Fatalf("events after %v: next %v, %v", after, next, err)
		}
		all, after = append(all, events...), next
	}
	return all
}

// expectEvents applies commands as one entry and compares its events, each given as its non-empty fields.
func expectEvents(t *testing.T, p *state.Pinset, want string, commands ...command) []answer {
	t.Helper()
	before := p.LastEvent()
	results := accept(t, p, commands...)
	var got []string
	for _, e := range eventsAfter(t, p, before, api.EventFilter{}) {
		fields := []string{string(e.Type), e.Namespace, e.Quota, e.Reason, e.Alert, string(e.State)}
		got = append(got, strings.Join(strings.Fields(strings.Join(fields, " ")), " "))
	}
	if text := strings.Join(got, ", "); text != want {
		t.Errorf("%+v:\nevents %q, want %q", commands, text, want)
	}
	return results
}

func awaited(t *testing.T, p *state.Pinset) (pins []state.AwaitedPin) {
	t.Helper()
	for pin, err := range p.AwaitedPins(api.EventID{}, p.LastEvent()) {
		if err != nil {
			t.Fatal(err)
		}
		pins = append(pins, pin)
	}
	if uint64(len(pins)) != p.Awaited() {
		t.Errorf("%d pins are awaited, the counter says %d", len(pins), p.Awaited())
	}
	return pins
}

func userPin(n int, expect uint64) state.PinCommand {
	return state.PinCommand{Pin: testPin(n, testPeer(1)), Expect: expect, At: epoch, Action: "pin"}
}

func settle(p *state.Pinset, kind api.EventType, pins ...state.AwaitedPin) state.SettlePinsCommand {
	cmd := state.SettlePinsCommand{Seen: p.Applied(), At: epoch}
	for _, pin := range pins {
		cmd.Outcomes = append(cmd.Outcomes, state.PinOutcome{Accepted: pin.Accepted, Type: kind})
	}
	return cmd
}

func TestNoEventsBeforeTheirVersion(t *testing.T) {
	p := open(t, vfs.NewMem(), "pinset")
	founder := testMember(1)
	founder.CommandVersion = state.CommandVersion
	accept(t, p, state.InitClusterCommand{ClusterID: "c", Member: founder}, state.RaiseVersionCommand{Version: api.EventsSince - 1})
	expectEvents(t, p, "", userPin(1, 0), state.RaiseVersionCommand{Version: api.EventsSince})
	expectEvents(t, p, "", state.RecordEventsCommand{Events: []api.Event{{Type: api.EventPeerJoined, Peer: founder.ID}}})
	same(t, "awaited pins", len(awaited(t, p)), 0)
	checkClean(t, p)
}

func TestEventsOfPins(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	first := userPin(1, 0)
	first.RequestID = "once"
	pin := expectEvents(t, p, "pin.accepted default", first)[0].Pin
	expectEvents(t, p, "", first)
	pin = expectEvents(t, p, "", state.PinCommand{Pin: pin, Expect: pin.Revision, At: epoch.Add(time.Hour)})[0].Pin // a move

	claim := testClaim("a", 1, "key")
	pin = expectEvents(t, p, "pin.accepted a", putClaim(claim, pin.Revision))[0].Pin
	last := eventsAfter(t, p, api.EventID{}, api.EventFilter{Namespace: "a"})
	same(t, "the claim's event", last, []api.Event{{ID: p.LastEvent(), Type: api.EventPinAccepted, Time: epoch, Namespace: "a", Cid: claim.ID.Cid,
		Name: claim.Options.Name, RequestID: claim.ID.String()}})
	claim.Limit = 5
	byLeader := putClaim(claim, pin.Revision)
	byLeader.Action = ""
	pin = expectEvents(t, p, "", byLeader)[0].Pin
	pin = expectEvents(t, p, "pin.unpinned a over_quota", state.ClaimCommand{Cid: testCid(1), Pin: &pin, Expect: pin.Revision,
		Delete: []state.ClaimRef{{Namespace: "a", Key: "key"}}, Action: "over_quota"})[0].Pin
	expectEvents(t, p, "pin.expired default", state.ClaimCommand{Cid: testCid(1), Expect: pin.Revision,
		Delete: []state.ClaimRef{{Namespace: api.DefaultNamespace}}, Action: "expire"})
	expectEvents(t, p, "pin.accepted default, pin.unpinned default", userPin(2, 0),
		state.UnpinCommand{Cid: testCid(2), Expect: p.Applied() + 1, Action: "unpin"})
	checkClean(t, p)
}

// INV-AWAITED: a pin fails and completes once, and never completes after its removal.
func TestSettlePins(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	revision := accept(t, p, userPin(1, 0), userPin(2, 0), userPin(3, 0), userPin(4, 0))[0].Index
	pins := awaited(t, p)
	expectEvents(t, p, "pin.failed default", settle(p, api.EventPinFailed, pins[0]), settle(p, api.EventPinFailed, pins[0]))
	same(t, "failed", awaited(t, p)[0].Failed, true)
	refuse(t, p, settle(p, api.EventPinExpired, pins[0]), api.CodeInvalid, "not the outcome")

	late := settle(p, api.EventPinPinned, pins...)
	accept(t, p, state.UnpinCommand{Cid: testCid(2), Expect: revision}, userPin(3, revision))
	expectEvents(t, p, "pin.unpinned default, pin.pinned default", state.UnpinCommand{Cid: testCid(4), Expect: revision}, late)
	expectEvents(t, p, "", late)
	left := awaited(t, p)
	if len(left) != 1 || left[0].ID.Cid.Cid != testCid(3) || left[0].Accepted.Index == revision {
		t.Fatalf("awaited: %+v, want only the second acceptance of pin 3", left)
	}
	expectEvents(t, p, "", settle(p, "", left...))
	same(t, "awaited pins", len(awaited(t, p)), 0)
	checkClean(t, p)
}

func TestQuotaEvents(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	limit := func(bytes uint64) command {
		return state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{MaxBytes: &bytes}}
	}
	sized := func(n int, bytes uint64) command {
		claim := testClaim("a", n, "")
		claim.Bytes = bytes
		return putClaim(claim, 0)
	}
	expectEvents(t, p, "pin.accepted a", limit(100), sized(1, 89))
	expectEvents(t, p, "pin.accepted a, quota.warning a max_bytes, pin.accepted a", sized(2, 1), sized(3, 9))
	expectEvents(t, p, "pin.accepted a, quota.reached a max_bytes", sized(4, 1))
	expectEvents(t, p, "quota.cleared a max_bytes", limit(0))
	expectEvents(t, p, "quota.reached a max_pins", state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{MaxPins: new(uint64(3))}})
	last := eventsAfter(t, p, api.EventID{}, api.EventFilter{Types: []api.EventType{api.EventQuotaReached}})[1]
	same(t, "used and limit", [2]uint64{last.Used, last.Limit}, [2]uint64{4, 3})
}

func TestRecordEventsSkipsRepetitions(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	twice := func(kind api.EventType, peerState api.PeerState, alert string) command {
		event := api.Event{Type: kind, Peer: testPeer(9), State: peerState, Alert: alert}
		return state.RecordEventsCommand{Events: []api.Event{event, event}}
	}
	before := len(must(p.Ongoing()))
	expectEvents(t, p, "", twice(api.EventPeerState, api.PeerDown, ""), twice(api.EventAlertEnded, "", "ping"))
	expectEvents(t, p, "peer.joined up", twice(api.EventPeerJoined, api.PeerUp, ""))
	expectEvents(t, p, "peer.state down, alert.started ping", twice(api.EventPeerState, api.PeerDown, ""), twice(api.EventAlertStarted, "", "ping"))
	same(t, "ongoing", len(must(p.Ongoing())), before+2)
	checkClean(t, p)
	expectEvents(t, p, "alert.ended ping, peer.removed", twice(api.EventAlertEnded, "", "ping"), twice(api.EventPeerRemoved, "", ""))
	same(t, "ongoing", len(must(p.Ongoing())), before)
	refuse(t, p, twice(api.EventPinPinned, "", ""), api.CodeInvalid, "only peer, alert and repair")
	refuse(t, p, state.RecordEventsCommand{Events: []api.Event{{Type: api.EventPeerJoined, Peer: "x"}}}, api.CodeInvalid, "peer ID")
}

// A cursor gives all later events or an error, also after a restart, and trimming loses no awaited pin.
func TestEventCursors(t *testing.T) {
	const entries, perEntry = 6, 200
	fs := vfs.NewMem()
	p := withNamespaces(t, fs)
	p.SetEventLimit(30_000)
	var all []api.Event
	start := p.LastEvent()
	for entry := range entries {
		var commands []command
		for i := range perEntry {
			commands = append(commands, userPin(entry*perEntry+i, 0))
		}
		before := p.LastEvent()
		accept(t, p, commands...)
		all = append(all, eventsAfter(t, p, before, api.EventFilter{})...)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = open(t, fs, "pinset")
	floor := slices.IndexFunc(all, func(e api.Event) bool { return e.ID == p.EventFloor() })
	if len(all) != entries*perEntry || floor < 0 {
		t.Fatalf("%d events, and the floor is number %d", len(all), floor)
	}
	for _, i := range []int{floor, floor + 1, floor + perEntry, len(all) - 2} {
		same(t, fmt.Sprint("events after number ", i), eventsAfter(t, p, all[i].ID, api.EventFilter{}), all[i+1:])
	}
	same(t, "all events", eventsAfter(t, p, api.EventID{}, api.EventFilter{}), all[floor+1:])
	for _, i := range []int{floor + 5, len(all) - 5} {
		same(t, "events of one CID", eventsAfter(t, p, api.EventID{}, api.EventFilter{Cids: []api.Cid{all[i].Cid}}), all[i:i+1])
	}
	foreign, future := p.LastEvent(), p.LastEvent()
	foreign.Cluster++
	future.Position++
	for cursor, want := range map[api.EventID]api.Code{start: api.CodeGone, all[floor-1].ID: api.CodeGone, foreign: api.CodeInvalid,
		future: api.CodeUnavailable} {
		if _, _, err := p.Events(cursor, api.EventFilter{}, 10); api.CodeOf(err) != want {
			t.Errorf("cursor %+v: %v, want %s", cursor, err, want)
		}
	}
	pins := awaited(t, p)
	stale := settle(p, api.EventPinPinned, pins...)
	stale.Seen = 1
	accept(t, p, state.UnpinCommand{Cid: testCid(0), Expect: all[0].ID.Index})
	refuse(t, p, stale, api.CodeConflict, "older than the event log")
	before := p.LastEvent()
	accept(t, p, settle(p, api.EventPinPinned, pins[1:]...))
	same(t, "pinned events", len(eventsAfter(t, p, before, api.EventFilter{})), len(all)-1)
	checkClean(t, p)
}

func TestNewNamespaceHasNoEventsOfItsPredecessor(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	revision := accept(t, p, putClaim(testClaim("a", 1, ""), 0))[0].Index
	accept(t, p, state.ClaimCommand{Cid: testCid(1), Expect: revision, Delete: []state.ClaimRef{{Namespace: "a"}}},
		state.RemoveNamespaceCommand{Name: "a"}, createNamespace("a"))
	accept(t, p, putClaim(testClaim("a", 2, ""), 0))
	if got := eventsAfter(t, p, api.EventID{}, api.EventFilter{Namespace: "a"}); len(got) != 1 || got[0].Cid.Cid != testCid(2) {
		t.Errorf("the new namespace sees %+v", got)
	}
}
