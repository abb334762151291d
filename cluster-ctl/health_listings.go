package main

import (
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func (p *program) listAlerts(c *cli.Context) error {
	if c.Bool("history") {
		records, err := p.cluster.AlertHistory(c.Context)
		return printSlice(&p.Screen, records, err, show.AlertHistoryListing())
	}
	listing := show.AlertListing()
	if p.compat {
		listing.Text = show.Expired
	}
	alerts, err := p.cluster.Alerts(c.Context)
	return printSlice(&p.Screen, alerts, err, listing)
}

func (p *program) listMetrics(c *cli.Context) error {
	if c.Args().Len() > 1 {
		return usagef("expected at most one metric name; 'cluster-ctl health metrics' lists the names")
	}
	if !c.Args().Present() {
		names, err := p.cluster.Observe().MetricNames(c.Context)
		return printSlice(&p.Screen, names, err, show.MetricNameListing())
	}
	metrics, err := p.cluster.Observe().Metrics(c.Context, c.Args().First())
	return printSlice(&p.Screen, metrics, err, show.MetricListing())
}

func (p *program) listBandwidth(c *cli.Context) error {
	bandwidth, err := p.cluster.Observe().Bandwidth(c.Context)
	return printWith(&p.Screen, bandwidth, err, show.BandwidthTable)
}
