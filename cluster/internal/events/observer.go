package events

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	observeInterval = 500 * time.Millisecond
	// settleTime is how long a new leader waits before it ends an alert or a repair that it has not seen
	// itself. By then every peer has reported to it or is down.
	settleTime = 10 * time.Second
	// leaderAlertTime is how long one of the leader's own alerts must be absent to end without proof that its
	// cause is gone. Some are raised only after a scan of the pinset, or after a holder's attempt has failed.
	leaderAlertTime = 90 * time.Second
	// resolveInterval is the least time between two searches for that proof.
	resolveInterval = 2 * time.Second
	// nodeStartTime is how long an IPFS node may take to open before that is recorded as an alert.
	nodeStartTime = 10 * time.Second
	// repairPause is how long no pin must have moved before a repair counts as finished.
	repairPause = 3 * time.Second
)

// Repair is the leader's progress with the moves for one reason.
type Repair struct {
	Reason  api.RepairReason
	Moved   uint64 // pins that this process has moved
	Waiting bool   // more pins are known to need a move
	Moving  bool   // moves are being attempted
}

// maxObserved is the most events in one command. With the longest texts they fit in a log entry of 512 KiB.
const maxObserved = 128

// Observer records the changes of peers, alerts and repairs during one leadership term. It compares what it
// sees with the last recorded event about each, so a change of leader neither loses nor repeats one. The
// caller sets all exported fields.
type Observer struct {
	Self    peer.ID
	State   *state.Pinset
	Log     Log
	Views   func() []api.PeerView
	Alerts  func() []api.Alert
	Repairs func() []Repair
	Wall    func() time.Time
	Logger  *slog.Logger
	// Resolved reports whether the cause of one of the leader's alerts is known to be gone.
	Resolved func(ctx context.Context, alert string) bool

	elected time.Time
	active  map[alertID]time.Time // the alerts at the last look, and when each appeared
	absent  map[alertID]absence   // the recorded alerts that were not active at the last look
	repairs map[api.RepairReason]*repairState
}

// alertID identifies an alert for as long as it is active.
type alertID struct {
	peer           peer.ID
	alert, subject string
}

// absence is what the observer remembers of a recorded alert that is no longer active.
type absence struct {
	since, nextCheck time.Time
	wasActive        bool // this leader has seen the alert
}

// repairState is what the observer remembers of the moves for one reason.
type repairState struct {
	reported, moved uint64    // Repair.Moved at the last repair.finished event, and at the last look
	active          time.Time // when pins last moved or waited
	inherited       bool      // an earlier leader started the repair, and this one has not worked on it
}

// Run observes the cluster until ctx is cancelled. It writes to the log only when something has changed.
func (o *Observer) Run(ctx context.Context) {
	o.elected, o.repairs = time.Now(), map[api.RepairReason]*repairState{}
	for _, r := range o.Repairs() {
		o.repairs[r.Reason] = &repairState{reported: r.Moved, moved: r.Moved, inherited: true}
	}
	for backoff.Sleep(ctx, observeInterval) {
		err := o.round(ctx)
		worker.Report(ctx, err)
		if err != nil {
			o.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot record the cluster's events; will retry", "err", err)
		}
	}
}

func (o *Observer) round(ctx context.Context) error {
	if o.State.Version() < api.EventsSince {
		return nil
	}
	ongoing, err := o.State.Ongoing()
	if err != nil {
		return err
	}
	members, err := o.State.Members()
	if err != nil {
		return err
	}
	recorded := map[string][]api.Event{}
	for _, event := range ongoing {
		recorded[event.Type.Group()] = append(recorded[event.Type.Group()], event)
	}
	events := o.peerEvents(members, recorded["peer"])
	events = append(events, o.alertEvents(ctx, recorded["alert"])...)
	events = append(events, o.repairEvents(recorded["repair"])...)
	if len(events) == 0 || ctx.Err() != nil { // a leader that steps down drops its alerts
		return nil
	}
	events = events[:min(len(events), maxObserved)] // the next round finds the rest again
	for i, now := 0, o.Wall(); i < len(events); i++ {
		events[i].Time = now
	}
	if _, err := o.Log.Propose(ctx, state.RecordEventsCommand{Events: events}); err != nil {
		return err
	}
	for _, event := range events {
		if event.Type == api.EventRepairFinished {
			o.repairs[api.RepairReason(event.Reason)].reported += event.Pins
		}
	}
	return nil
}

// peerEvents returns the events that bring the recorded members and their states up to date.
func (o *Observer) peerEvents(members []api.Member, recorded []api.Event) (events []api.Event) {
	last, views := map[peer.ID]api.Event{}, map[peer.ID]api.PeerView{}
	for _, event := range recorded {
		last[event.Peer] = event
	}
	for _, view := range o.Views() {
		views[view.Report.Peer] = view
	}
	for _, member := range members {
		before, known := last[member.ID]
		delete(last, member.ID)
		event, view := api.Event{Type: api.EventPeerJoined, Peer: member.ID, PeerName: member.Name, State: api.PeerUp}, views[member.ID]
		switch {
		case !known:
			events = append(events, event)
		case view.State == "" || view.State == api.PeerUnknown || view.State == before.State:
		case view.State == api.PeerSuspect && view.Report.Version == "": // its first report is still due
		default:
			event.Type, event.State, event.Previous = api.EventPeerState, view.State, before.State
			events = append(events, event)
		}
	}
	for _, event := range recorded {
		if _, removed := last[event.Peer]; removed {
			events = append(events, api.Event{Type: api.EventPeerRemoved, Peer: event.Peer, PeerName: event.PeerName})
		}
	}
	return events
}

// alertEvents returns the events that bring the recorded alerts up to date. The alerts that a leader raises
// about the entire cluster name no peer, so that they continue under the next leader.
func (o *Observer) alertEvents(ctx context.Context, recorded []api.Event) (events []api.Event) {
	known, active, absent := map[alertID]bool{}, map[alertID]time.Time{}, map[alertID]absence{}
	for _, event := range recorded {
		known[alertID{event.Peer, event.Alert, event.Subject}] = true
	}
	for _, alert := range o.Alerts() {
		if api.RaisedByLeader(alert.Name) {
			if alert.Peer != o.Self {
				continue // from a former leader's last report
			}
			alert.Peer, alert.PeerName = "", ""
		}
		id := alertID{alert.Peer, alert.Name, shorten(alert.Subject)}
		since, seen := o.active[id]
		if !seen {
			since = time.Now()
		}
		if active[id] = since; !known[id] && (!nodeNotOpen(alert) || time.Since(since) >= nodeStartTime) {
			events = append(events, api.Event{Type: api.EventAlertStarted, Peer: id.peer, PeerName: alert.PeerName, Alert: id.alert,
				Subject: id.subject, Message: shorten(alert.Message)})
		}
		known[id] = true
	}
	for _, event := range recorded {
		id := alertID{event.Peer, event.Alert, event.Subject}
		if _, still := active[id]; still {
			continue
		}
		gone, before := o.absent[id]
		if !before {
			gone.since = time.Now()
			_, gone.wasActive = o.active[id]
		}
		if o.hasEnded(ctx, id.alert, id.subject, &gone) {
			event.Type, event.Message = api.EventAlertEnded, ""
			events = append(events, event)
		}
		absent[id] = gone
	}
	o.active, o.absent = active, absent
	return events
}

// nodeNotOpen reports whether an alert is one that every peer has while it starts or stops. Reports carry only
// the text of the node's error.
func nodeNotOpen(alert api.Alert) bool {
	return alert.Name == api.AlertIPFS && strings.Contains(alert.Message, "the IPFS node is not open")
}

// hasEnded reports whether a recorded alert that is not active is over, rather than not yet evaluated.
func (o *Observer) hasEnded(ctx context.Context, alert, subject string, gone *absence) bool {
	switch {
	case gone.wasActive && alert != api.AlertStuck: // stuck also disappears while a holder starts again
		return true
	case !api.RaisedByLeader(alert), alert == api.AlertElections, alert == api.AlertUnpins, alert == api.AlertMaintenance: // these need no scan
		return time.Since(o.elected) >= settleTime
	case time.Since(gone.since) >= leaderAlertTime:
		return true
	case subject == api.SubjectTenants: // Resolved disregards the tenants' pins
		return false
	case time.Since(o.elected) < resolveInterval, time.Now().Before(gone.nextCheck):
		return false
	}
	resolved := o.Resolved(ctx, alert)
	gone.nextCheck = time.Now().Add(resolveInterval)
	return resolved
}

// repairEvents returns the events that bring the recorded repairs up to date. Attempts that move nothing
// start no repair, so a cluster that lacks peers does not keep writing to the log.
func (o *Observer) repairEvents(recorded []api.Event) (events []api.Event) {
	running := map[api.RepairReason]bool{}
	for _, event := range recorded {
		running[api.RepairReason(event.Reason)] = true
	}
	for _, r := range o.Repairs() {
		s := o.repairs[r.Reason]
		if r.Waiting || r.Moved > s.moved || r.Moving && running[r.Reason] {
			s.moved, s.active, s.inherited = r.Moved, time.Now(), false
		}
		switch {
		case !running[r.Reason] && (r.Waiting || r.Moved > s.reported):
			events = append(events, api.Event{Type: api.EventRepairStarted, Reason: string(r.Reason)})
		case running[r.Reason] && time.Since(s.active) >= repairPause && (!s.inherited || time.Since(o.elected) >= settleTime):
			events = append(events, api.Event{Type: api.EventRepairFinished, Reason: string(r.Reason), Pins: r.Moved - s.reported})
		}
	}
	return events
}
