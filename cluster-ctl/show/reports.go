package show

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The results in this file are text with one list in it. CSV has only that list.

// report is a result with one list in it.
type report[T, R any] struct {
	text func(io.Writer, T) // all of it, for a pipe or file
	rows []R
	list Listing[R]
	// above and below write the text around the table on a terminal. Either may be nil.
	above, below func(io.Writer, T)
}

func (r report[T, R]) write(s *Screen, value T) error {
	switch {
	case s.CSV:
		return Slice(s, r.rows, r.list)
	case s.Width() == 0 || len(r.list.Columns) == 0:
		return One(s, value, r.text)
	}
	around := func(text func(io.Writer, T)) {
		if text != nil {
			writeWrapped(s.Out, s.Width(), func(w io.Writer) { text(w, value) })
		}
	}
	around(r.above)
	err := Slice(s, r.rows, r.list)
	around(r.below)
	return err
}

// UsageTable writes the usage per peer.
func UsageTable(s *Screen, u api.Usage) error {
	counted := func(amount func(api.Amount) uint64, format func(uint64) string) func(api.PeerUsage) string {
		return func(p api.PeerUsage) string {
			if p.Error != "" {
				return ""
			}
			return format(amount(p.Copies))
		}
	}
	pins := func(a api.Amount) uint64 { return a.Pins }
	blocks := func(a api.Amount) uint64 { return a.Blocks }
	bytes := func(a api.Amount) uint64 { return a.Bytes }
	rows := u.Peers
	if !s.CSV {
		rows = slices.Concat(rows, []api.PeerUsage{{PeerName: "all copies", Copies: u.Copies}, {PeerName: "each pin once", Copies: u.Content}})
	}
	return report[api.Usage, api.PeerUsage]{text: Usage, below: writeUsageNotes, rows: rows, list: Listing[api.PeerUsage]{
		Columns: []Column[api.PeerUsage]{
			{Name: "PEER", Fit: Wrapped, Cell: func(p api.PeerUsage) string { return peerLabel(p.PeerName, p.Peer.String()) }},
			{Name: "PINS", Right: true, Cell: counted(pins, comma)},
			{Name: "BLOCKS", Right: true, Cell: counted(blocks, comma)},
			{Name: "SIZE", Right: true, Cell: counted(bytes, humanize.IBytes)},
			{Name: "ON DISK", Right: true, Cell: func(p api.PeerUsage) string { return formatOptional(p.RepoBytes, humanize.IBytes) }},
		},
		Fields: []Field[api.PeerUsage]{
			{"peer", func(p api.PeerUsage) string { return p.Peer.String() }},
			{"peername", func(p api.PeerUsage) string { return p.PeerName }},
			{"pins", counted(pins, Number)},
			{"blocks", counted(blocks, Number)},
			{"bytes", counted(bytes, Number)},
			{"repo_bytes", func(p api.PeerUsage) string { return optionalNumber(p.RepoBytes) }},
			{"error", func(p api.PeerUsage) string { return p.Error }},
		}}}.write(s, u)
}

// ScrubListing describes each peer's progress in verifying its stored blocks.
func ScrubListing() Listing[api.Scrub] {
	last := func(value func(api.ScrubResult) string) func(api.Scrub) string {
		return func(s api.Scrub) string { return formatOptional(s.Last, value) }
	}
	known := func(s api.Scrub, n uint64) string {
		if s.Error != "" {
			return ""
		}
		return Number(n)
	}
	state := func(s api.Scrub) string { return string(s.State) }
	return Listing[api.Scrub]{Text: func(w io.Writer, s api.Scrub) { Scrubs(w, []api.Scrub{s}) },
		Columns: []Column[api.Scrub]{
			{Name: "PEER", Fit: Wrapped, Cell: func(s api.Scrub) string { return peerLabel(s.PeerName, s.Peer.String()) }},
			{Name: "STATE", Cell: state},
			{Name: "UNTIL (UTC)", Cell: func(s api.Scrub) string { return formatOptional(s.Next, minute) }},
			{Name: "CHECKED", Fit: Wrapped, Cell: scrubProgress},
		},
		Notes: func(s api.Scrub) []string {
			return append([]string{labelled("ERROR: ", s.Error), scrubRemaining(s), lastScrub(s)}, scrubProblems(s)...)
		},
		Fields: []Field[api.Scrub]{
			{"peer", func(s api.Scrub) string { return s.Peer.String() }},
			{"peername", func(s api.Scrub) string { return s.PeerName }},
			{"state", state},
			{"began", func(s api.Scrub) string { return optionalTime(s.Began) }},
			{"next", func(s api.Scrub) string { return optionalTime(s.Next) }},
			{"read_pins", func(s api.Scrub) string { return known(s, s.Read.Pins) }},
			{"read_bytes", func(s api.Scrub) string { return known(s, s.Read.Bytes) }},
			{"held_pins", func(s api.Scrub) string { return known(s, s.Held.Pins) }},
			{"held_bytes", func(s api.Scrub) string { return known(s, s.Held.Bytes) }},
			{"pins_lost", func(s api.Scrub) string { return known(s, s.PinsLost) }},
			{"pins_unmended", func(s api.Scrub) string { return known(s, s.PinsUnmended) }},
			{"last_ended", last(func(r api.ScrubResult) string { return Timestamp(r.Ended) })},
			{"last_pins_lost", last(func(r api.ScrubResult) string { return Number(r.PinsLost) })},
			{"error", func(s api.Scrub) string { return s.Error }},
		}}
}

// MaintenanceTable writes the maintenance windows.
func MaintenanceTable(s *Screen, all []api.Maintenance) error {
	if s.Width() == 0 && !s.CSV {
		return One(s, all, Maintenance)
	}
	return Slice(s, all, Listing[api.Maintenance]{Empty: "no maintenance",
		Columns: []Column[api.Maintenance]{
			{Name: "PEER", Fit: Wrapped, Cell: func(m api.Maintenance) string { return cmp.Or(peerLabel(m.PeerName, m.Peer.String()), "all peers") }},
			{Name: "MAINTENANCE", Cell: func(m api.Maintenance) string {
				if m.On {
					return "on"
				}
				return "expired"
			}},
			{Name: "SINCE (UTC)", Cell: func(m api.Maintenance) string { return minute(m.Since) }},
			{Name: "UNTIL (UTC)", Cell: func(m api.Maintenance) string { return minute(m.Until) }},
		},
		Notes: func(m api.Maintenance) []string { return []string{m.Note} },
		Fields: []Field[api.Maintenance]{
			{"peer", func(m api.Maintenance) string { return m.Peer.String() }},
			{"peername", func(m api.Maintenance) string { return m.PeerName }},
			{"on", func(m api.Maintenance) string { return strconv.FormatBool(m.On) }},
			{"since", func(m api.Maintenance) string { return Timestamp(m.Since) }},
			{"until", func(m api.Maintenance) string { return Timestamp(m.Until) }},
			{"note", func(m api.Maintenance) string { return m.Note }},
		}})
}

// RepairReport writes the repair progress. CSV has a record for each reason for moving replicas.
func RepairReport(s *Screen, r api.Repair) error {
	return report[api.Repair, api.RepairSource]{text: Repair, rows: r.Sources, list: Listing[api.RepairSource]{Fields: []Field[api.RepairSource]{
		{"reason", func(s api.RepairSource) string { return string(s.Reason) }},
		{"pins_left", func(s api.RepairSource) string { return optionalNumber(s.PinsLeft) }},
		{"bytes_left", func(s api.RepairSource) string { return optionalNumber(s.BytesLeft) }},
		{"under_way", func(s api.RepairSource) string { return Number(s.UnderWay) }},
		{"pins_moved", func(s api.RepairSource) string { return Number(s.PinsMoved) }},
		{"bytes_moved", func(s api.RepairSource) string { return Number(s.BytesMoved) }},
		{"failed", func(s api.RepairSource) string { return Number(s.Failed) }},
		{"seconds_left", func(s api.RepairSource) string { return formatOptional(s.SecondsLeft, decimal) }},
		{"blocked", func(s api.RepairSource) string { return strings.Join(s.Blocked, "; ") }},
	}}}.write(s, r)
}

// RebalanceReport writes the progress or the plan of a rebalance. CSV has a record for each peer.
func RebalanceReport(s *Screen, r api.Rebalance) error {
	columns := []Column[api.PeerLevel]{
		{Name: "PEER", Fit: Wrapped, Cell: func(p api.PeerLevel) string { return peerLabel(p.PeerName, p.Peer.String()) }},
		{Name: "USED", Right: true, Cell: func(p api.PeerLevel) string { return humanize.IBytes(p.UsedBytes) }},
		{Name: "CAPACITY", Right: true, Cell: func(p api.PeerLevel) string { return humanize.IBytes(p.CapacityBytes) }},
		{Name: "FULL", Right: true, Cell: func(p api.PeerLevel) string { return fill(p, p.UsedBytes) }},
	}
	if len(r.Peers) > 0 && r.Peers[0].PlannedBytes != nil {
		columns = append(columns, Column[api.PeerLevel]{Name: "THEN", Right: true, Cell: func(p api.PeerLevel) string {
			return formatOptional(p.PlannedBytes, func(bytes uint64) string { return fill(p, bytes) })
		}})
	}
	return report[api.Rebalance, api.PeerLevel]{text: Rebalance, above: writeRebalanceState, rows: r.Peers, list: Listing[api.PeerLevel]{
		Columns: columns,
		Fields: []Field[api.PeerLevel]{
			{"peer", func(p api.PeerLevel) string { return p.Peer.String() }},
			{"peername", func(p api.PeerLevel) string { return p.PeerName }},
			{"used_bytes", func(p api.PeerLevel) string { return Number(p.UsedBytes) }},
			{"capacity_bytes", func(p api.PeerLevel) string { return Number(p.CapacityBytes) }},
			{"planned_bytes", func(p api.PeerLevel) string { return optionalNumber(p.PlannedBytes) }},
		}}}.write(s, r)
}

// PolicyDiffReport writes what applying the defaults would change. CSV has a record for each peer.
func PolicyDiffReport(s *Screen, c api.PolicyChange) error {
	return report[api.PolicyChange, api.PolicyPeer]{text: PolicyDiff, above: writePolicyChanges, rows: c.Peers, list: Listing[api.PolicyPeer]{
		Columns: []Column[api.PolicyPeer]{
			{Name: "PEER", Fit: Wrapped, Cell: func(p api.PolicyPeer) string { return peerLabel(p.PeerName, p.Peer.String()) }},
			{Name: "GETS", Right: true, Cell: func(p api.PolicyPeer) string { return comma(p.Gets) }},
			{Name: "ABOUT", Right: true, Cell: func(p api.PolicyPeer) string { return humanize.IBytes(p.GetBytes) }},
			{Name: "LOSES", Right: true, Cell: func(p api.PolicyPeer) string { return comma(p.Loses) }},
		},
		Fields: []Field[api.PolicyPeer]{
			{"peer", func(p api.PolicyPeer) string { return p.Peer.String() }},
			{"peername", func(p api.PolicyPeer) string { return p.PeerName }},
			{"gets", func(p api.PolicyPeer) string { return Number(p.Gets) }},
			{"get_bytes", func(p api.PolicyPeer) string { return Number(p.GetBytes) }},
			{"loses", func(p api.PolicyPeer) string { return Number(p.Loses) }},
		}}}.write(s, c)
}

// ExplanationReport writes why a pin is allocated as it is. CSV has a record for each peer.
func ExplanationReport(s *Screen, e api.Explanation) error {
	above := func(w io.Writer, e api.Explanation) {
		_ = writeProperties(w, s.Width(), pinProperties(e.Pin)) // write errors are ignored, as for all text output
		fmt.Fprintf(w, "\n%s\n\n", Sentence(e.Summary))
	}
	return report[api.Explanation, api.PeerReason]{text: Explanation, above: above, below: writeFormerHolders, rows: e.Peers, list: Listing[api.PeerReason]{
		Columns: []Column[api.PeerReason]{
			{Name: "PEER", Fit: Wrapped, Cell: func(p api.PeerReason) string { return peerLabel(p.PeerName, p.Peer.String()) }},
			{Name: "HOLDER", Cell: func(p api.PeerReason) string {
				if p.Allocated {
					return "*"
				}
				return ""
			}},
			{Name: "SCORE", Right: true, Cell: func(p api.PeerReason) string { return Number(p.Score) }},
			{Name: "TAGS", Fit: Wrapped, Cell: func(p api.PeerReason) string { return Tags(p.Tags) }},
		},
		Notes: func(p api.PeerReason) []string { return []string{p.Why, p.Does} },
		Fields: []Field[api.PeerReason]{
			{"peer", func(p api.PeerReason) string { return p.Peer.String() }},
			{"peername", func(p api.PeerReason) string { return p.PeerName }},
			{"allocated", func(p api.PeerReason) string { return strconv.FormatBool(p.Allocated) }},
			{"chosen", func(p api.PeerReason) string { return strconv.FormatBool(p.Chosen) }},
			{"score", func(p api.PeerReason) string { return Number(p.Score) }},
			{"tags", func(p api.PeerReason) string { return jsonObject(p.Tags) }},
			{"why", func(p api.PeerReason) string { return p.Why }},
			{"does", func(p api.PeerReason) string { return p.Does }},
		}}}.write(s, e)
}
