package show

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// AlertListing describes the active alerts. On a terminal each message is below its row.
func AlertListing() Listing[api.Alert] {
	return Listing[api.Alert]{Text: Alert, Empty: "no active alerts",
		Columns: []Column[api.Alert]{
			{Name: "PEER", Fit: Wrapped, Cell: func(a api.Alert) string { return peerLabel(a.PeerName, a.Peer.String()) }},
			{Name: "ALERT", Cell: func(a api.Alert) string { return a.Name }},
			{Name: "SINCE (UTC)", Cell: func(a api.Alert) string { return timeOr(a.TriggeredAt, "") }},
		},
		Notes: func(a api.Alert) []string {
			if a.Name != api.AlertBackup {
				return []string{a.Message}
			}
			return []string{a.Message, "last good backup: " + cmp.Or(optionalTime(a.LastGood), "never")}
		},
		Fields: []Field[api.Alert]{
			{"peer", func(a api.Alert) string { return a.Peer.String() }},
			{"peername", func(a api.Alert) string { return a.PeerName }},
			{"name", func(a api.Alert) string { return a.Name }},
			{"subject", func(a api.Alert) string { return a.Subject }},
			{"message", func(a api.Alert) string { return a.Message }},
			{"triggered_at", func(a api.Alert) string { return Timestamp(a.TriggeredAt) }},
		}}
}

// AlertHistoryListing describes past and active alerts.
func AlertHistoryListing() Listing[api.AlertRecord] {
	active := AlertListing()
	l := Listing[api.AlertRecord]{Empty: "no alerts",
		Text:  func(w io.Writer, r api.AlertRecord) { AlertHistory(w, []api.AlertRecord{r}) },
		Notes: func(r api.AlertRecord) []string { return active.Notes(r.Alert) }}
	for _, c := range active.Columns {
		l.Columns = append(l.Columns, Column[api.AlertRecord]{Name: c.Name, Fit: c.Fit, Cell: func(r api.AlertRecord) string { return c.Cell(r.Alert) }})
	}
	for _, f := range active.Fields {
		l.Fields = append(l.Fields, Field[api.AlertRecord]{f.Name, func(r api.AlertRecord) string { return f.Value(r.Alert) }})
	}
	l.Columns = append(l.Columns, Column[api.AlertRecord]{Name: "LASTED", Cell: func(r api.AlertRecord) string {
		if r.EndedAt == nil {
			return "still active"
		}
		return shortDuration(r.EndedAt.Sub(r.TriggeredAt).Seconds())
	}})
	l.Fields = append(l.Fields, Field[api.AlertRecord]{"ended_at", func(r api.AlertRecord) string { return optionalTime(r.EndedAt) }})
	return l
}

// MetricNameListing describes the names of the metrics.
func MetricNameListing() Listing[string] {
	return Listing[string]{Text: func(w io.Writer, name string) { fmt.Fprintln(w, Name(name)) },
		Fields: []Field[string]{{"name", func(name string) string { return name }}}}
}

// MetricListing describes the values of a metric.
func MetricListing() Listing[api.Metric] {
	return Listing[api.Metric]{Empty: "no peer reports this metric; 'cluster-ctl health metrics' lists the names",
		Text: func(w io.Writer, m api.Metric) { Metrics(w, []api.Metric{m}) },
		Columns: []Column[api.Metric]{
			{Name: "PEER", Cell: func(m api.Metric) string { return peerLabel("", m.Peer.String()) }},
			{Name: "VALUE", Fit: Wrapped, Cell: func(m api.Metric) string {
				if m.Name == "freespace" && m.Weight > 0 {
					return humanize.IBytes(uint64(m.Weight))
				}
				return Name(m.Value)
			}},
			{Name: "EXPIRES", Cell: func(m api.Metric) string { return humanize.Time(time.Unix(0, m.Expire)) }},
		},
		Fields: []Field[api.Metric]{
			{"peer", func(m api.Metric) string { return m.Peer.String() }},
			{"name", func(m api.Metric) string { return m.Name }},
			{"value", func(m api.Metric) string { return m.Value }},
			{"expires_at", func(m api.Metric) string { return Timestamp(time.Unix(0, m.Expire)) }},
		}}
}

// BandwidthTable writes the traffic of each protocol.
func BandwidthTable(s *Screen, all map[string]api.Bandwidth) error {
	if s.Width() == 0 && !s.CSV {
		return One(s, all, Bandwidth)
	}
	return Slice(s, slices.Sorted(maps.Keys(all)), Listing[string]{Empty: "no traffic yet",
		Columns: []Column[string]{
			{Name: "PROTOCOL", Fit: Wrapped, Cell: func(p string) string { return cmp.Or(p, "(no protocol)") }},
			{Name: "IN", Right: true, Cell: func(p string) string { return humanize.IBytes(uint64(all[p].TotalIn)) }},
			{Name: "OUT", Right: true, Cell: func(p string) string { return humanize.IBytes(uint64(all[p].TotalOut)) }},
			{Name: "RATE IN", Right: true, Cell: func(p string) string { return humanize.IBytes(uint64(all[p].RateIn)) + "/s" }},
			{Name: "RATE OUT", Right: true, Cell: func(p string) string { return humanize.IBytes(uint64(all[p].RateOut)) + "/s" }},
		},
		Fields: []Field[string]{
			{"protocol", func(p string) string { return p }},
			{"total_in", func(p string) string { return Number(all[p].TotalIn) }},
			{"total_out", func(p string) string { return Number(all[p].TotalOut) }},
			{"rate_in", func(p string) string { return decimal(all[p].RateIn) }},
			{"rate_out", func(p string) string { return decimal(all[p].RateOut) }},
		}})
}
