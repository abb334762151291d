package show

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Events describes a list of events. namespaces adds their namespaces on a terminal, and live prints each
// event as it arrives.
func Events(namespaces, live bool) Listing[api.Event] {
	columns := []Column[api.Event]{
		{Name: "TIME", Cell: func(e api.Event) string { return e.Time.Local().Format(time.DateTime) }},
		{Name: "TYPE", Width: len(api.EventRepairFinished), Cell: func(e api.Event) string { return string(e.Type) }},
		{Name: "DETAILS", Fit: Wrapped, Width: 24, Cell: func(e api.Event) string { return eventDetails(e, func(s string) string { return s }) }},
		{Name: "CID", Fit: OwnLine, Width: 59, Cell: func(e api.Event) string { return e.Cid.String() }},
	}
	if namespaces {
		columns = slices.Insert(columns, 2, Column[api.Event]{Name: "NAMESPACE", Width: 12, Cell: func(e api.Event) string { return e.Namespace }})
	}
	return Listing[api.Event]{Text: writeEvent, Columns: columns, Fields: eventFields(), Live: live, Empty: "no events",
		Notes: func(e api.Event) []string { return []string{e.Message} }}
}

// writeEvent writes one line: ID, time, type, namespace, CID, details and message.
func writeEvent(w io.Writer, e api.Event) {
	fmt.Fprintf(w, "%s | %s | %s | %s | %s | %s", e.ID, utc(e.Time), Name(string(e.Type)), Name(cmp.Or(e.Namespace, "-")),
		cmp.Or(e.Cid.String(), "-"), cmp.Or(eventDetails(e, cell), "-"))
	if e.Message != "" {
		fmt.Fprintf(w, " | %s", Sentence(e.Message))
	}
	fmt.Fprintln(w)
}

// eventDetails summarizes the fields that depend on the event's type, each passed through escape.
func eventDetails(e api.Event, escape func(string) string) string {
	parts := []string{e.Name, e.Alert, cmp.Or(e.PeerName, e.Peer.String()), e.Subject, e.Reason}
	switch {
	case e.Type == api.EventPinPinned && e.Bytes > 0:
		parts = append(parts, humanize.IBytes(e.Bytes))
	case e.Type == api.EventPeerState:
		parts = append(parts, fmt.Sprintf("%s (was %s)", e.State, e.Previous))
	case e.Type == api.EventRepairFinished:
		parts = append(parts, english.Plural(int(e.Pins), "pin", "")+" moved")
	case e.Quota != "" && e.Limit == 0:
		parts = append(parts, e.Quota, "no limit")
	case e.Quota == "max_bytes":
		parts = append(parts, e.Quota, humanize.IBytes(e.Used)+" of "+humanize.IBytes(e.Limit))
	case e.Quota != "":
		parts = append(parts, e.Quota, fmt.Sprintf("%d of %d", e.Used, e.Limit))
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	for i, part := range parts {
		parts[i] = escape(part)
	}
	return strings.Join(parts, ", ")
}

func eventFields() []Field[api.Event] {
	return []Field[api.Event]{
		{"id", func(e api.Event) string { return e.ID.String() }},
		{"time", func(e api.Event) string { return Timestamp(e.Time) }},
		{"type", func(e api.Event) string { return string(e.Type) }},
		{"namespace", func(e api.Event) string { return e.Namespace }},
		{"cid", func(e api.Event) string { return e.Cid.String() }},
		{"name", func(e api.Event) string { return e.Name }},
		{"requestid", func(e api.Event) string { return e.RequestID }},
		{"bytes", func(e api.Event) string { return numberIf(e.Type == api.EventPinPinned, e.Bytes) }},
		{"quota", func(e api.Event) string { return e.Quota }},
		{"used", func(e api.Event) string { return numberIf(e.Quota != "", e.Used) }},
		{"limit", func(e api.Event) string { return numberIf(e.Quota != "", e.Limit) }},
		{"peer", func(e api.Event) string { return e.Peer.String() }},
		{"peername", func(e api.Event) string { return e.PeerName }},
		{"state", func(e api.Event) string { return string(e.State) }},
		{"previous_state", func(e api.Event) string { return string(e.Previous) }},
		{"alert", func(e api.Event) string { return e.Alert }},
		{"subject", func(e api.Event) string { return e.Subject }},
		{"pins", func(e api.Event) string { return numberIf(e.Type == api.EventRepairFinished, e.Pins) }},
		{"reason", func(e api.Event) string { return e.Reason }},
		{"message", func(e api.Event) string { return e.Message }},
	}
}
