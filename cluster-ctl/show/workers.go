package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// workerRow is one worker, or a peer that did not answer.
type workerRow struct {
	api.Worker
	of *api.PeerWorkers
}

// workerUnknown is the state in the row of a peer that did not answer.
const workerUnknown api.WorkerState = "unknown"

// Workers writes a row for each worker, and for each peer that did not answer.
func Workers(s *Screen, peers []api.PeerWorkers) error {
	if s.JSON {
		return JSON(s.Out, peers)
	}
	var rows []workerRow
	for _, p := range peers {
		if p.Error != "" {
			rows = append(rows, workerRow{api.Worker{State: workerUnknown, LastError: p.Error}, &p})
		}
		for _, w := range p.Workers {
			rows = append(rows, workerRow{w, &p})
		}
	}
	return Slice(s, rows, workerListing())
}

func (r workerRow) peer() string { return peerLabel(r.of.PeerName, r.of.Peer.String()) }

func (r workerRow) state() string { return string(r.State) }

// ago returns the age of t by the peer's own clock.
func (r workerRow) ago(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return shortDuration(max(0, r.of.Time.Sub(t).Seconds())) + " ago"
}

// known returns value, or "" for a peer that did not answer.
func (r workerRow) known(value string) string {
	if r.State == workerUnknown {
		return ""
	}
	return value
}

func workerListing() Listing[workerRow] {
	return Listing[workerRow]{Empty: "no worker is failing", // every peer has workers, so only a filtered list is empty
		Text: func(w io.Writer, r workerRow) {
			fmt.Fprintf(w, "%s | %s | %s | last success: %s | last error: %s\n", r.peer(), cmp.Or(Name(r.Name), "-"), Name(r.state()),
				cmp.Or(Timestamp(r.LastSuccess), "-"), cmp.Or(joinSet(" ", Timestamp(r.LastFailure), Sentence(r.LastError)), "-"))
		},
		Columns: []Column[workerRow]{
			{Name: "PEER", Fit: Wrapped, Cell: workerRow.peer},
			{Name: "WORKER", Cell: func(r workerRow) string {
				if r.LeaderOnly {
					return r.Name + " (leader)"
				}
				return r.Name
			}},
			{Name: "STATE", Cell: workerRow.state},
			{Name: "LAST SUCCESS", Cell: func(r workerRow) string { return r.ago(r.LastSuccess) }},
			{Name: "LAST ERROR", Cell: func(r workerRow) string { return r.ago(r.LastFailure) }},
		},
		Notes: func(r workerRow) []string { return []string{r.LastError} },
		Fields: []Field[workerRow]{
			{"peer", func(r workerRow) string { return r.of.Peer.String() }},
			{"peername", func(r workerRow) string { return r.of.PeerName }},
			{"worker", func(r workerRow) string { return r.Name }},
			{"leader_only", func(r workerRow) string { return r.known(strconv.FormatBool(r.LeaderOnly)) }},
			{"state", workerRow.state},
			{"successes", func(r workerRow) string { return r.known(Number(r.Successes)) }},
			{"failures", func(r workerRow) string { return r.known(Number(r.Failures)) }},
			{"last_success", func(r workerRow) string { return Timestamp(r.LastSuccess) }},
			{"last_failure", func(r workerRow) string { return Timestamp(r.LastFailure) }},
			{"last_error", func(r workerRow) string { return r.LastError }},
		}}
}
