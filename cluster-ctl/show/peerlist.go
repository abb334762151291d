package show

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Terminal widths from which the peer table has full IDs, and the columns of --wide.
const (
	fullIDWidth      = 120
	wideColumnsWidth = 180
)

// PeerTable writes the peers as a table or as CSV. What wide adds is below each row, unless the
// terminal has room for it.
func PeerTable(s *Screen, ids []api.ID, wide bool) error {
	width := s.Width()
	if width == 0 && !s.CSV {
		return Peers(s.Out, ids, wide)
	}
	if !s.CSV {
		ids = slices.SortedStableFunc(slices.Values(ids), func(a, b api.ID) int { return strings.Compare(a.PeerName, b.PeerName) })
	}
	columns := peerIdentityColumns(ids, width >= fullIDWidth)
	var below []column
	for _, c := range peerColumns {
		switch {
		case c.name == "ID" || c.name == "NAME" || c.name == "NOTES" || c.wide && !wide:
		case c.wide && width < wideColumnsWidth:
			below = append(below, c)
		case c.name == "TAGS":
			columns = append(columns, Column[api.ID]{Name: c.name, Cell: c.of, Fit: Wrapped})
		case c.name == "UPTIME" && !wide:
			columns = append(columns, Column[api.ID]{Name: c.name, Cell: c.of, Fit: Optional, Right: true})
		default:
			columns = append(columns, Column[api.ID]{Name: c.name, Cell: c.of, Right: !slices.Contains([]string{"ROLE", "STATE", "VERSION"}, c.name)})
		}
	}
	notes := func(id api.ID) (lines []string) {
		if wide && width < fullIDWidth {
			lines = append(lines, id.ID.String())
		}
		var details []string
		for _, c := range below {
			details = append(details, labelled(strings.ToLower(c.name)+" ", c.of(id)))
		}
		if !wide {
			id.Term = 0 // the leader's term is not unusual
		}
		id.Alerts, _ = splitAlerts(id.Alerts)
		lines = append(lines, joinSet(", ", details...))
		lines = append(lines, peerNoteList(id, "peer")...)
		return append(lines, labelled("in maintenance until ", optionalTime(id.MaintenanceUntil)))
	}
	if err := List(s, Values(ids...), Listing[api.ID]{Columns: columns, Notes: notes, Fields: peerFields()}); err != nil || s.CSV {
		return err
	}
	writeWrapped(s.Out, width, func(w io.Writer) { writeClusterAlerts(w, ids) })
	return nil
}

// writeClusterAlerts writes the alerts that concern no single peer, if there are any.
func writeClusterAlerts(w io.Writer, ids []api.ID) {
	var all []string
	for _, id := range ids {
		_, cluster := splitAlerts(id.Alerts)
		all = append(all, cluster...)
	}
	slices.Sort(all)
	for _, note := range alertNotes(slices.Compact(all)) {
		fmt.Fprintf(w, "\n%s\n", note)
	}
}

// peerIdentityColumns returns the columns of the name and the ID, which are what other commands take.
func peerIdentityColumns(ids []api.ID, fullIDs bool) []Column[api.ID] {
	const unwrappedName = 24 // optional columns are omitted before a name of this width is wrapped
	length, nameWidth := uniquePrefixLength(ids), 0
	for _, id := range ids {
		nameWidth = max(nameWidth, cells(Name(id.PeerName)))
	}
	return []Column[api.ID]{
		{Name: "NAME", Fit: Wrapped, Width: min(nameWidth, unwrappedName), Cell: func(id api.ID) string { return Name(id.PeerName) }},
		{Name: "ID", Cell: func(id api.ID) string {
			if text := id.ID.String(); !fullIDs && len(text) > length {
				return text[:length]
			}
			return id.ID.String()
		}},
	}
}

// uniquePrefixLength returns how many characters tell the IDs apart, but at least shortIDLength.
func uniquePrefixLength(ids []api.ID) int {
	var texts []string
	for _, id := range ids {
		texts = append(texts, id.ID.String())
	}
	slices.Sort(texts)
	length := shortIDLength
	for i := 1; i < len(texts); i++ {
		for length < len(texts[i]) && strings.HasPrefix(texts[i-1], texts[i][:length]) {
			length++
		}
	}
	return length
}

func peerFields() []Field[api.ID] {
	return []Field[api.ID]{
		{"id", func(id api.ID) string { return id.ID.String() }},
		{"peername", func(id api.ID) string { return id.PeerName }},
		{"role", func(id api.ID) string { return id.Role }},
		{"state", func(id api.ID) string { return string(id.State) }},
		{"free_bytes", func(id api.ID) string { return optionalNumber(id.FreeBytes) }},
		{"repo_bytes", func(id api.ID) string { return optionalNumber(id.RepoBytes) }},
		{"pin_queue", func(id api.ID) string { return optionalNumber(id.PinQueue) }},
		{"uptime_seconds", func(id api.ID) string { return formatOptional(id.UptimeSeconds, decimal) }},
		{"latency_seconds", func(id api.ID) string { return formatOptional(id.LatencySeconds, decimal) }},
		{"clock_skew_seconds", func(id api.ID) string { return formatOptional(id.ClockSkewSeconds, decimal) }},
		{"entries_behind", func(id api.ID) string {
			return formatOptional(id.Lag, func(lag api.Lag) string { return Number(lag.Entries) })
		}},
		{"version", func(id api.ID) string { return id.Version }},
		{"tags", func(id api.ID) string { return jsonObject(id.Tags) }},
		{"drain_pins_left", func(id api.ID) string { return optionalNumber(id.DrainPinsLeft) }},
		{"maintenance_until", func(id api.ID) string { return optionalTime(id.MaintenanceUntil) }},
		{"alerts", func(id api.ID) string { return strings.Join(id.Alerts, ",") }},
		{"error", func(id api.ID) string { return joinSet("; ", id.Error, id.IPFS.Error) }},
	}
}

// jsonObject formats a map for one cell of CSV, or returns "" if it is empty.
func jsonObject(pairs map[string]string) string {
	if len(pairs) == 0 {
		return ""
	}
	data, _ := json.Marshal(pairs) // strings can always be encoded
	return string(EscapeJSON(data))
}
