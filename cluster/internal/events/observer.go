package events

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	observeInterval = 500 * time.Millisecond
	// settleTime is how long a new leader waits before it ends a repair that it has not seen itself.
	settleTime = catalog.ReportDelay
	// resolveInterval is the least time between two searches for proof that an alert's cause is gone.
	resolveInterval = 2 * time.Second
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

	elected  time.Time
	tracker  alerts.Tracker
	searched map[string]time.Time // when Resolved last returned, by alert
	repairs  map[api.RepairReason]*repairState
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
	for backoff.Poll(ctx, observeInterval) {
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

// alertEvents returns the events that bring the recorded alerts up to date.
func (o *Observer) alertEvents(ctx context.Context, recorded []api.Event) (events []api.Event) {
	ofFormerLeader := func(a api.Alert) bool { return a.Peer != o.Self && api.RaisedByLeader(a.Name) }
	open, starts := alerts.Recorded(recorded)
	changes := o.tracker.Update(slices.DeleteFunc(slices.Clone(o.Alerts()), ofFormerLeader), open, func(gone alerts.Absence) alerts.Evidence {
		if o.resolved(ctx, gone) {
			return alerts.Resolved
		}
		return alerts.NoEvidence
	})
	for _, alert := range changes.Started {
		key := alerts.KeyOf(alert)
		if key.Peer == "" {
			alert.PeerName = ""
		}
		events = append(events, api.Event{Type: api.EventAlertStarted, Peer: key.Peer, PeerName: alert.PeerName, Alert: key.Name,
			Subject: key.Subject, Message: shorten(alert.Message)})
	}
	for _, gone := range changes.Ended {
		event := starts[gone.Key]
		event.Type, event.Message = api.EventAlertEnded, ""
		events = append(events, event)
	}
	return events
}

// resolved reports whether this leader knows that the cause of an absent alert is gone.
func (o *Observer) resolved(ctx context.Context, gone alerts.Absence) bool {
	switch kind := catalog.Of(gone.Name); {
	case gone.Seen && !kind.Intermittent:
		return true
	case !kind.Scanned, gone.Subject == api.SubjectTenants: // Resolved disregards the tenants' pins
		return false
	case time.Since(o.elected) < resolveInterval, time.Since(o.searched[gone.Name]) < resolveInterval:
		return false
	}
	if o.searched == nil {
		o.searched = map[string]time.Time{}
	}
	resolved := o.Resolved(ctx, gone.Name)
	o.searched[gone.Name] = time.Now()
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
