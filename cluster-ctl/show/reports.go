package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The results in this file are text with one list in it. CSV has only that list.

// report writes value like One, or with CSV its rows.
func report[T, R any](s *Screen, value T, text func(io.Writer, T), rows []R, fields []Field[R]) error {
	if s.CSV {
		return writeCSV(s.Out, Values(rows...), fields, false)
	}
	return One(s, value, text)
}

// UsageTable writes the usage per peer.
func UsageTable(s *Screen, u api.Usage) error {
	text := Usage
	if width := s.Width(); width > 0 {
		text = func(w io.Writer, u api.Usage) { writeUsageTable(w, width, u) }
	}
	counted := func(p api.PeerUsage, amount uint64) string {
		if p.Error != "" {
			return ""
		}
		return Number(amount)
	}
	return report(s, u, text, u.Peers, []Field[api.PeerUsage]{
		{"peer", func(p api.PeerUsage) string { return p.Peer.String() }},
		{"peername", func(p api.PeerUsage) string { return p.PeerName }},
		{"pins", func(p api.PeerUsage) string { return counted(p, p.Copies.Pins) }},
		{"blocks", func(p api.PeerUsage) string { return counted(p, p.Copies.Blocks) }},
		{"bytes", func(p api.PeerUsage) string { return counted(p, p.Copies.Bytes) }},
		{"repo_bytes", func(p api.PeerUsage) string { return optionalNumber(p.RepoBytes) }},
		{"error", func(p api.PeerUsage) string { return p.Error }},
	})
}

func writeUsageTable(w io.Writer, width int, u api.Usage) {
	t := table[api.PeerUsage]{width: width, columns: []Column[api.PeerUsage]{
		{Name: "PEER", Fit: Wrapped, Cell: func(p api.PeerUsage) string { return peerLabel(p.PeerName, p.Peer.String()) }},
		{Name: "PINS", Right: true, Cell: func(p api.PeerUsage) string { return comma(p.Copies.Pins) }},
		{Name: "BLOCKS", Right: true, Cell: func(p api.PeerUsage) string { return comma(p.Copies.Blocks) }},
		{Name: "SIZE", Right: true, Cell: func(p api.PeerUsage) string { return humanize.IBytes(p.Copies.Bytes) }},
		{Name: "ON DISK", Right: true, Cell: func(p api.PeerUsage) string { return formatOptional(p.RepoBytes, humanize.IBytes) }},
	}}
	totals := []api.PeerUsage{{PeerName: "all copies", Copies: u.Copies}, {PeerName: "each pin once", Copies: u.Content}}
	_ = t.write(w, append(u.Peers[:len(u.Peers):len(u.Peers)], totals...), false) // write errors are ignored, as for all text output
	writeUsageNotes(w, u)
}

// ScrubListing describes each peer's progress in verifying its stored blocks.
func ScrubListing() Listing[api.Scrub] {
	last := func(value func(api.ScrubResult) string) func(api.Scrub) string {
		return func(s api.Scrub) string { return formatOptional(s.Last, value) }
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
			{"read_pins", func(s api.Scrub) string { return Number(s.Read.Pins) }},
			{"read_bytes", func(s api.Scrub) string { return Number(s.Read.Bytes) }},
			{"held_pins", func(s api.Scrub) string { return Number(s.Held.Pins) }},
			{"held_bytes", func(s api.Scrub) string { return Number(s.Held.Bytes) }},
			{"pins_lost", func(s api.Scrub) string { return Number(s.PinsLost) }},
			{"pins_unmended", func(s api.Scrub) string { return Number(s.PinsUnmended) }},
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
	return report(s, r, Repair, r.Sources, []Field[api.RepairSource]{
		{"reason", func(s api.RepairSource) string { return string(s.Reason) }},
		{"pins_left", func(s api.RepairSource) string { return optionalNumber(s.PinsLeft) }},
		{"bytes_left", func(s api.RepairSource) string { return optionalNumber(s.BytesLeft) }},
		{"under_way", func(s api.RepairSource) string { return Number(s.UnderWay) }},
		{"pins_moved", func(s api.RepairSource) string { return Number(s.PinsMoved) }},
		{"bytes_moved", func(s api.RepairSource) string { return Number(s.BytesMoved) }},
		{"failed", func(s api.RepairSource) string { return Number(s.Failed) }},
		{"seconds_left", func(s api.RepairSource) string { return formatOptional(s.SecondsLeft, decimal) }},
		{"blocked", func(s api.RepairSource) string { return strings.Join(s.Blocked, "; ") }},
	})
}

// RebalanceReport writes the progress or the plan of a rebalance. CSV has a record for each peer.
func RebalanceReport(s *Screen, r api.Rebalance) error {
	return report(s, r, Rebalance, r.Peers, []Field[api.PeerLevel]{
		{"peer", func(p api.PeerLevel) string { return p.Peer.String() }},
		{"peername", func(p api.PeerLevel) string { return p.PeerName }},
		{"used_bytes", func(p api.PeerLevel) string { return Number(p.UsedBytes) }},
		{"capacity_bytes", func(p api.PeerLevel) string { return Number(p.CapacityBytes) }},
		{"planned_bytes", func(p api.PeerLevel) string { return optionalNumber(p.PlannedBytes) }},
	})
}

// PolicyDiffReport writes what applying the defaults would change. CSV has a record for each peer.
func PolicyDiffReport(s *Screen, c api.PolicyChange) error {
	return report(s, c, PolicyDiff, c.Peers, []Field[api.PolicyPeer]{
		{"peer", func(p api.PolicyPeer) string { return p.Peer.String() }},
		{"peername", func(p api.PolicyPeer) string { return p.PeerName }},
		{"gets", func(p api.PolicyPeer) string { return Number(p.Gets) }},
		{"get_bytes", func(p api.PolicyPeer) string { return Number(p.GetBytes) }},
		{"loses", func(p api.PolicyPeer) string { return Number(p.Loses) }},
	})
}

// ExplanationReport writes why a pin is allocated as it is. CSV has a record for each peer.
func ExplanationReport(s *Screen, e api.Explanation) error {
	text := Explanation
	if width := s.Width(); width > 0 {
		text = func(w io.Writer, e api.Explanation) {
			_ = writeProperties(w, width, pinProperties(e.Pin)) // write errors are ignored, as for all text output
			fmt.Fprintln(w)
			writeReasons(w, e)
		}
	}
	return report(s, e, text, e.Peers, []Field[api.PeerReason]{
		{"peer", func(p api.PeerReason) string { return p.Peer.String() }},
		{"peername", func(p api.PeerReason) string { return p.PeerName }},
		{"allocated", func(p api.PeerReason) string { return strconv.FormatBool(p.Allocated) }},
		{"chosen", func(p api.PeerReason) string { return strconv.FormatBool(p.Chosen) }},
		{"score", func(p api.PeerReason) string { return Number(p.Score) }},
		{"tags", func(p api.PeerReason) string { return jsonObject(p.Tags) }},
		{"why", func(p api.PeerReason) string { return p.Why }},
		{"does", func(p api.PeerReason) string { return p.Does }},
	})
}
