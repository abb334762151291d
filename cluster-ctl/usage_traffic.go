package main

import (
	"fmt"
	"io"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// printUsageWithTraffic is like show.UsageReport, and adds the totals of storage and traffic.
func printUsageWithTraffic(w io.Writer, r api.UsageReport) {
	switch r.Namespace {
	case api.Unattributed:
		fmt.Fprintln(w, api.Unattributed+" | traffic that belongs to no namespace")
	case api.DefaultNamespace:
		fmt.Fprintln(w, api.DefaultNamespace+" | the operator's own traffic")
	default:
		show.UsageReport(w, r)
		fmt.Fprintf(w, "    total: %s GB-months\n", api.FormatGBMonths(r.GBMonths))
	}
	printServed(w, r.Served)
}

func printServed(w io.Writer, served api.Traffic) {
	fmt.Fprintf(w, "    served: %d bytes (downloads %s, links %s, sites %s)\n", served.Bytes,
		humanize.IBytes(served.Downloads), humanize.IBytes(served.Links), humanize.IBytes(served.Sites))
}
