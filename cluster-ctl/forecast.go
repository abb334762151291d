package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/allocator/forecast"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// barWidth is the width of the bar of a full peer, in characters.
const barWidth = 40

// printForecast prints the result of a simulation. CSV has only the peers.
func (p *program) printForecast(r forecast.Result) error {
	if p.Width() == 0 && !p.CSV {
		return show.One(&p.Screen, r, writeForecast)
	}
	if !p.CSV {
		if err := show.One(&p.Screen, r, writeForecastSummary); err != nil {
			return err
		}
	}
	return show.Slice(&p.Screen, r.Peers, show.Listing[forecast.Filled]{
		Columns: []show.Column[forecast.Filled]{
			{Name: "PEER", Fit: show.Wrapped, Cell: func(p forecast.Filled) string { return show.Name(p.Name) }},
			{Name: "CAPACITY", Right: true, Cell: func(p forecast.Filled) string { return humanize.Bytes(p.Capacity) }},
			{Name: "FULL", Cell: func(p forecast.Filled) string {
				return fmt.Sprintf("%s %5.1f %%", fillBar(p.Fill, barWidth/2), 100*p.Fill)
			}},
			{Name: "TAGS", Fit: show.Wrapped, Cell: func(p forecast.Filled) string { return show.Tags(p.Tags) }},
		},
		Fields: []show.Field[forecast.Filled]{
			{Name: "name", Value: func(p forecast.Filled) string { return p.Name }},
			{Name: "capacity", Value: func(p forecast.Filled) string { return show.Number(p.Capacity) }},
			{Name: "fill", Value: func(p forecast.Filled) string { return strconv.FormatFloat(p.Fill, 'f', 4, 64) }},
		}})
}

func fillBar(fill float64, width int) string {
	full := min(int(fill*float64(width)+0.5), width)
	return strings.Repeat("█", full) + strings.Repeat("░", width-full)
}

func writeForecast(w io.Writer, r forecast.Result) {
	writeForecastSummary(w, r)
	width := 0
	for _, p := range r.Peers {
		width = max(width, len(show.Name(p.Name)))
	}
	for _, p := range r.Peers {
		fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("%-*s %8s %s %5.1f %% %s", width, show.Name(p.Name), humanize.Bytes(p.Capacity),
			fillBar(p.Fill, barWidth), 100*p.Fill, show.Tags(p.Tags)), " "))
	}
}

func writeForecastSummary(w io.Writer, r forecast.Result) {
	fmt.Fprintf(w, "%d pins, %s each, %s in total, on %d peers: %.1f %% full\n",
		r.Pins, english.Plural(r.Replicas, "replica", ""), humanize.Bytes(r.Bytes), len(r.Peers), 100*r.Mean)
	if r.Unplaced > 0 {
		fmt.Fprintf(w, "NO SPACE for %s: fewer than %d peers had free space\n", english.Plural(r.Unplaced, "pin", ""), r.Replicas)
	}
	if r.Unplaced == 0 && r.Highest >= 1 {
		fmt.Fprintln(w, "NO SPACE for all the data: some peers are full")
	}
	fmt.Fprintf(w, "balance: from %.1f to %.1f %% full, at most %.1f %% off the mean\n", 100*r.Lowest, 100*r.Highest, 100*r.Apart)
	for _, tag := range slices.Sorted(maps.Keys(r.Domains)) {
		text := "no pin has two replicas in the same one"
		if n := r.Together[tag]; n > 0 {
			text = fmt.Sprintf("%s have two replicas in the same one", english.Plural(n, "pin", ""))
		}
		fmt.Fprintf(w, "%s: %d; %s\n", show.Name(tag), r.Domains[tag], text)
	}
	for _, m := range r.Moves {
		if m.Added {
			fmt.Fprintf(w, "adding %s: no data has to move; its share would be %s, %.1f %% of the total, "+
				"and a rebalance would move %.2f times that\n",
				show.Name(m.Peer), humanize.Bytes(m.Ideal), 100*m.Share, m.Ratio)
			continue
		}
		fmt.Fprintf(w, "losing %s: repair copies %s, %.1f %% of the total, %.2f times what it held; the fullest peer is then %.1f %% full\n",
			show.Name(m.Peer), humanize.Bytes(m.Bytes), 100*m.Share, m.Ratio, 100*m.Highest)
		if m.Unplaced > 0 {
			fmt.Fprintf(w, "    > NO SPACE for the replicas of %s\n", english.Plural(m.Unplaced, "pin", ""))
		}
	}
}
