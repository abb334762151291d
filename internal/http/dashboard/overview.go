package dashboard

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Limits that keep the overview of a large cluster short.
const (
	maxOverviewProblems = 20
	maxOverviewPeers    = 12
)

type overviewData struct {
	api.Overview
	Up, Unknown  int // peers in these states
	Leader       string
	States       []segment
	Charts       []chart
	Day          bool // the charts cover a day instead of an hour
	Moves        []move
	MoreProblems int // left out of Health.Problems
	Members      int // Peers lists at most maxOverviewPeers of them
}

// segment is a part of a stacked bar.
type segment struct {
	Label        string
	Count        uint64
	Tone         tone
	Start, Width float64 // in percent
	Filter       string  // the status that finds its pins
}

// move is the progress of moving replicas for one reason.
type move struct {
	api.RepairSource
	Label    string
	Progress meter
}

// overview shows the cluster, or to a token without the metrics scope its namespace.
func (v *request) overview() error {
	ctx, cancel := v.context()
	defer cancel()
	if !v.may(api.ScopeMetrics) {
		return v.namespaceOverview(ctx)
	}
	history := api.HistoryHour
	if v.query.Get("range") == string(api.HistoryDay) {
		history = api.HistoryDay
	}
	o, err := v.client.Overview(ctx, history)
	if err != nil {
		return err
	}
	data := overviewData{Overview: o, States: replicaSegments(o.Replicas), Charts: historyCharts(o.History),
		Day: history == api.HistoryDay, Moves: movesOf(o.Repair), Members: len(o.Peers)}
	var attention, rest []api.PeerOverview
	for _, p := range o.Peers {
		switch p.State {
		case api.PeerUp:
			data.Up++
		case api.PeerUnknown:
			data.Unknown++
		}
		if p.Role == "leader" {
			data.Leader = p.Name
		}
		if p.State != api.PeerUp || p.DrainPinsLeft != nil {
			attention = append(attention, p)
		} else {
			rest = append(rest, p)
		}
	}
	data.Peers = slices.Concat(attention, rest)[:min(len(o.Peers), maxOverviewPeers)]
	if data.MoreProblems = max(0, len(o.Health.Problems)-maxOverviewProblems); data.MoreProblems > 0 {
		data.Health.Problems = o.Health.Problems[:maxOverviewProblems]
	}
	data.Health.TenantProblems = o.Health.TenantProblems[:min(len(o.Health.TenantProblems), maxOverviewProblems)]
	return render(v, view{Template: "overview", Title: "Overview", Section: "overview", Live: true}, data)
}

func replicaSegments(r api.ReplicaCounts) []segment {
	segments := []segment{
		{Label: "Pinned", Count: r.Pinned, Tone: toneGood, Filter: "pinned"},
		{Label: "Pinning", Count: r.Pinning, Tone: toneInfo, Filter: "pinning"},
		{Label: "Queued", Count: r.Queued, Tone: toneNeutral, Filter: "queued"},
		{Label: "Failed", Count: r.Failed, Tone: toneBad, Filter: "pin_error"},
		{Label: "Unavailable", Count: r.Unavailable, Tone: toneWarn, Filter: "cluster_error"},
	}
	const minShare = 0.01 // keeps one failure among millions visible
	total, sum := float64(r.Pinned+r.Pinning+r.Queued+r.Failed+r.Unavailable), 0.0
	for i, s := range segments {
		if s.Count > 0 {
			segments[i].Start, segments[i].Width = sum, max(minShare, float64(s.Count)/total)
			sum += segments[i].Width
		}
	}
	for i, s := range segments {
		if s.Count > 0 {
			segments[i].Start, segments[i].Width = 100*s.Start/sum, 100*s.Width/sum
		}
	}
	return segments
}

// movesOf returns the reasons for which replicas are waiting or moving.
func movesOf(repair *api.Repair) (moves []move) {
	if repair == nil {
		return nil
	}
	for _, source := range repair.Sources {
		left := source.UnderWay
		if source.PinsLeft != nil {
			left = max(left, *source.PinsLeft)
		}
		if left == 0 {
			continue
		}
		progress := newMeter(source.PinsMoved, source.PinsMoved+left)
		progress.Tone = toneInfo
		moves = append(moves, move{source, repairLabel(source.Reason), progress})
	}
	return moves
}

func repairLabel(reason api.RepairReason) string {
	label, known := map[api.RepairReason]string{
		api.RepairLost: "Lost peers", api.RepairShort: "Too few copies", api.RepairDoubt: "Unproven copies",
		api.RepairDrain: "Draining peers", api.RepairWishes: "Tag constraints", api.RepairPolicy: "New defaults",
		api.RepairBalance: "Overfull peers", api.RepairSpare: "Too many copies"}[reason]
	if !known {
		return string(reason)
	}
	return label
}

// recentRecords is how many audit records the overview of a namespace shows.
const recentRecords = 8

type homeData struct {
	Namespace api.Namespace
	Pins      uint64
	Recent    part[[]api.AuditRecord]
}

func (v *request) namespaceOverview(ctx context.Context) (err error) {
	how := view{Template: "home", Title: "Overview", Section: "overview", Live: true}
	data := homeData{Namespace: api.Namespace{Name: v.caller.In()}}
	if !v.may(api.ScopeRead) {
		return render(v, how, data)
	}
	if data.Namespace, err = v.client.Namespace(ctx, v.caller.In()); err != nil {
		return err
	}
	if data.Pins, err = v.client.Count(ctx, api.PinFilter{}); err != nil { // the usage counts claims, and a pin can have several
		return err
	}
	var done sync.WaitGroup
	data.Recent.load(ctx, &done, func(ctx context.Context) ([]api.AuditRecord, error) {
		last, err := v.appliedIndex(ctx)
		if err != nil {
			return nil, err
		}
		// The hour bounds the scan, which each refresh repeats.
		records, err := v.newestRecords(ctx, api.AuditQuery{Since: time.Now().Add(-time.Hour)}, last, recentRecords)
		return records[:min(len(records), recentRecords)], err
	})
	done.Wait()
	return render(v, how, data)
}
