package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/allocator/forecast"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// barWidth is the width of the bar of a full peer, in characters.
const barWidth = 40

func writeForecast(w io.Writer, r forecast.Result) {
	fmt.Fprintf(w, "%d pins, %s each, %s in total, on %d peers: %.1f %% full\n", r.Pins, english.Plural(r.Replicas, "replica", ""), humanize.Bytes(r.Bytes), len(r.Peers), 100*r.Mean)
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
			fmt.Fprintf(w, "adding %s: no data has to move; its share would be %s, %.1f %% of the total, and a rebalance would move %.2f times that\n",
				show.Name(m.Peer), humanize.Bytes(m.Ideal), 100*m.Share, m.Ratio)
			continue
		}
		fmt.Fprintf(w, "losing %s: repair copies %s, %.1f %% of the total, %.2f times what it held; the fullest peer is then %.1f %% full\n",
			show.Name(m.Peer), humanize.Bytes(m.Bytes), 100*m.Share, m.Ratio, 100*m.Highest)
		if m.Unplaced > 0 {
			fmt.Fprintf(w, "    > NO SPACE for the replicas of %s\n", english.Plural(m.Unplaced, "pin", ""))
		}
	}
	width := 0
	for _, p := range r.Peers {
		width = max(width, len(show.Name(p.Name)))
	}
	for _, p := range r.Peers {
		full := int(p.Fill*barWidth + 0.5)
		fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("%-*s %8s %s%s %5.1f %% %s", width, show.Name(p.Name), humanize.Bytes(p.Capacity),
			strings.Repeat("█", full), strings.Repeat("░", barWidth-full), 100*p.Fill, show.Tags(p.Tags)), " "))
	}
}
