package show

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// column is a column of the peer table.
type column struct {
	name string
	wide bool // shown only with --wide
	of   func(api.ID) string
}

// The ID comes first, for scripts. Notes come last, because they can be long.
var peerColumns = []column{
	{name: "ID", of: func(id api.ID) string { return id.ID.String() }},
	{name: "NAME", of: func(id api.ID) string { return Name(id.PeerName) }},
	{name: "ROLE", of: func(id api.ID) string { return Name(id.Role) }},
	{name: "STATE", of: func(id api.ID) string { return Name(string(id.State)) }},
	{name: "FREE", of: func(id api.ID) string { return formatOptional(id.FreeBytes, humanize.IBytes) }},
	{name: "USED", of: func(id api.ID) string { return formatOptional(id.RepoBytes, humanize.IBytes) }},
	{name: "QUEUE", of: func(id api.ID) string {
		return formatOptional(id.PinQueue, func(n uint64) string { return humanize.Comma(int64(n)) })
	}},
	{name: "UPTIME", of: func(id api.ID) string { return formatOptional(id.UptimeSeconds, shortDuration) }},
	{name: "LATENCY", wide: true, of: func(id api.ID) string { return formatOptional(id.LatencySeconds, milliseconds) }},
	{name: "SKEW", wide: true, of: func(id api.ID) string { return formatOptional(id.ClockSkewSeconds, milliseconds) }},
	{name: "BEHIND", wide: true, of: func(id api.ID) string {
		return formatOptional(id.Lag, func(lag api.Lag) string { return humanize.Comma(int64(lag.Entries)) })
	}},
	{name: "VERSION", wide: true, of: func(id api.ID) string { return Version(api.Version{Version: id.Version, Commit: id.Commit}) }},
	{name: "TAGS", wide: true, of: func(id api.ID) string { return Tags(id.Tags) }},
	{name: "NOTES", of: peerNotes},
}

// Version formats a release with its commit, where that is known.
func Version(v api.Version) string {
	if v.Version == "" || v.Commit == "" || v.Commit == "unknown" {
		return Name(v.Version)
	}
	return Name(v.Version) + " (" + Name(v.Commit) + ")"
}

// Peers writes a table of the peers.
func Peers(w io.Writer, ids []api.ID, wide bool) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(cell func(column) string) {
		var cells []string
		for _, c := range peerColumns {
			if wide || !c.wide {
				cells = append(cells, cell(c))
			}
		}
		fmt.Fprintln(table, strings.TrimRight(strings.Join(cells, "\t"), "\t")) // Flush returns write errors
	}
	row(func(c column) string { return c.name })
	for _, id := range ids {
		row(func(c column) string {
			if c.name == "NOTES" {
				return c.of(id)
			}
			return cmp.Or(c.of(id), "-")
		})
	}
	return table.Flush()
}

// formatOptional formats *value, or returns "" if value is nil.
func formatOptional[T any](value *T, text func(T) string) string {
	if value == nil {
		return ""
	}
	return text(*value)
}

func milliseconds(seconds float64) string {
	return fmt.Sprintf("%.1fms", math.Round(10_000*seconds)/10+0) // +0 avoids negative zero
}

// shortDuration formats a duration in its two largest units: 3d4h, 4h5m, 5m6s.
func shortDuration(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch day := 24 * time.Hour; {
	case d >= day:
		return fmt.Sprintf("%dd%dh", d/day, d%day/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	case d >= time.Minute:
		return fmt.Sprintf("%dm%ds", d/time.Minute, d%time.Minute/time.Second)
	}
	return d.Truncate(time.Second).String()
}

// peerNotes describes anything unusual about a peer.
func peerNotes(id api.ID) string { return strings.Join(peerNoteList(id, "peers"), "; ") }

// peerNoteList returns the notes one by one. onePeer is the noun after the number 1: piped output has a
// fixed layout, and always says "peers".
func peerNoteList(id api.ID, onePeer string) []string {
	var out []string
	add := func(holds bool, format string, args ...any) {
		if holds {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	add(id.Role == "leader" && id.Term > 0, "term %d", id.Term)
	if id.Sick != nil {
		add(true, "SICK: %s", Sentence(id.Sick.Detail))
	}
	add(id.Error != "" && (id.Sick == nil || id.Sick.Cause != api.CauseSickDisk), "ERROR: %s", Sentence(id.Error)) // otherwise it was not asked
	add(id.IPFS.Error != "", "IPFS ERROR: %s", Sentence(id.IPFS.Error))
	if id.HeardSeconds != nil {
		add(true, "last seen %.1fs ago", *id.HeardSeconds)
	}
	if id.DrainPinsLeft != nil {
		add(true, "draining, %s left", pins(*id.DrainPinsLeft))
	}
	add(id.Wish != "", "requested role: %s", Name(string(id.Wish)))
	if unseen := countUnreachable(id); id.Error == "" {
		add(unseen == 1, "cannot reach 1 other %s", onePeer)
		add(unseen > 1, "cannot reach %d other peers", unseen)
	}
	return append(out, alertNotes(id.Alerts)...)
}

// splitAlerts separates the alerts about a peer from those about the cluster, which the leader reports with its own.
func splitAlerts(names []string) (own, cluster []string) {
	for _, name := range names {
		if api.RaisedByLeader(name) {
			cluster = append(cluster, name)
		} else {
			own = append(own, name)
		}
	}
	return own, cluster
}

// alertNotes lists the alerts that a peer reports, in up to two notes.
func alertNotes(names []string) (notes []string) {
	own, cluster := splitAlerts(names)
	if len(own) > 0 {
		notes = append(notes, "ALERTS: "+strings.Join(own, ", "))
	}
	if len(cluster) > 0 {
		notes = append(notes, "CLUSTER ALERTS: "+strings.Join(cluster, ", "))
	}
	return notes
}

// countUnreachable returns the number of other members that a peer cannot reach.
func countUnreachable(id api.ID) int {
	if id.Reachable == nil { // not reported
		return 0
	}
	n := 0
	for _, other := range id.ClusterPeers {
		if other != id.ID && !slices.Contains(id.Reachable, other) {
			n++
		}
	}
	return n
}
