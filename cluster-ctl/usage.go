package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func usageCommand(p *program) *cli.Command {
	isPaging := func(f cli.Flag) bool { return slices.Contains([]string{"after", "limit", "count"}, f.Names()[0]) }
	return p.withCSV(&cli.Command{
		Name:  "usage",
		Usage: "Show storage by peer, or the storage and traffic of a namespace",
		Description: "Covers one namespace, unless --all-namespaces is set.\n\n" +
			"SIZE counts a block that several pins share once for each pin. Within a pin, each block counts once. " +
			"Pins that are not complete yet are not counted. " +
			"ON DISK counts each block once and includes unpinned blocks; it is shown only with the totals for all pins of the " +
			"cluster.\n\n" +
			"Those totals are a few seconds old. With a filter, a peer down or incomplete pins, the peers are queried, which takes " +
			"longer.\n\n" +
			"With --namespace or the token of a namespace, and no filter, shows that namespace's usage and quota, and for each day " +
			"(UTC) its byte-hours: the size of its pins multiplied by the hours for which they were stored. Replicas are not " +
			"counted. The default namespace has no such report.\n\n" +
			"Examples:\n  cluster-ctl usage --name-prefix backups/\n  cluster-ctl usage --namespace acme --since 30d\n" +
			"  cluster-ctl usage --all-namespaces --month 2030-01 --traffic --csv\n  cluster-ctl usage --all-namespaces --by-peer",
		Flags: append(slices.DeleteFunc(filterFlags(), isPaging),
			allNamespacesFlag("report on every namespace but the default one; with --by-peer, count the pins of all"),
			&cli.BoolFlag{Name: "by-peer", Usage: "show the totals per peer instead of the daily report"},
			&cli.StringFlag{Name: "since", Usage: "start the report with the day of `TIME`: a date, or a duration before now such as 30d"},
			&cli.StringFlag{Name: "month", Usage: "report on one calendar `MONTH` (UTC), such as 2030-01"},
			&cli.BoolFlag{Name: "traffic", Usage: "add GB-months and the bytes served; with --all-namespaces, also the traffic that no customer pays for"},
			&cli.BoolFlag{Name: "gb-months", Usage: "add the column gb_months to CSV, or the total to piped text; a terminal and JSON always have it"},
			&cli.BoolFlag{Name: "csv", Usage: "print the report as CSV with the columns namespace, day and byte_hours"}),
		Action: p.usage,
	})
}

func (p *program) usage(c *cli.Context) error {
	filter, err := p.parseFilter(c)
	if err != nil {
		return err
	}
	if _, err := p.applyAllNamespaces(c); err != nil {
		return err
	}
	needsReport := c.Bool("csv") || c.IsSet("since") || c.Bool("gb-months") || c.IsSet("month") || c.Bool("traffic")
	if filter.SelectsAll() && !c.Bool("by-peer") {
		namespace, err := p.reportedNamespace(c)
		if err != nil {
			return err
		}
		if namespace != api.DefaultNamespace {
			return p.printUsageReports(c, namespace)
		}
		if needsReport {
			return usagef("the default namespace has no daily report; use --traffic, --month, --gb-months, --csv and --since with --namespace NAME or --all-namespaces")
		}
	} else if needsReport {
		return usagef("--traffic, --month, --gb-months, --csv and --since apply to the daily report, which covers an entire namespace; remove --by-peer and the filter flags")
	}
	usage, err := p.cluster.Usage(c.Context, filter)
	return printWith(&p.Screen, usage, err, show.UsageTable)
}

// reportedNamespace returns the namespace that the flags name, or else that of the API token.
func (p *program) reportedNamespace(c *cli.Context) (string, error) {
	if c.Bool("all-namespaces") {
		return api.AllNamespaces, nil
	}
	if name := c.String("namespace"); name != "" {
		return name, nil
	}
	if !p.hasAPIToken {
		return api.DefaultNamespace, nil
	}
	// A token sees only its own namespace. One that sees several is an admin token, and those belong to
	// the default namespace.
	var visible []string
	for namespace, err := range p.cluster.Namespaces(c.Context) {
		if err != nil {
			return "", err
		}
		if visible = append(visible, namespace.Name); len(visible) > 1 {
			break
		}
	}
	if len(visible) != 1 {
		return api.DefaultNamespace, nil
	}
	return visible[0], nil
}

// printUsageReports prints the daily report of a namespace, or of api.AllNamespaces.
func (p *program) printUsageReports(c *cli.Context, namespace string) error {
	since, err := sinceFlag(c)
	if err != nil {
		return err
	}
	if c.Bool("csv") && p.JSON {
		return usagef("specify either --csv or --enc json, not both")
	}
	if err := ops.CheckMonth(c.String("month")); err != nil && c.IsSet("month") {
		return usagef("--month: %v", err)
	}
	if c.IsSet("month") && c.IsSet("since") {
		return usagef("specify either --month or --since, not both")
	}
	reports := p.cluster.QueryUsage(c.Context, api.UsageQuery{Namespace: namespace, Since: since, Month: c.String("month"), Traffic: c.Bool("traffic")})
	switch csv := c.Bool("csv") || p.CSV; {
	case csv && c.Bool("traffic"):
		return api.WriteTrafficCSV(p.Out, reports)
	case c.Bool("traffic"):
		return show.All(&p.Screen, reports, printUsageWithTraffic)
	case csv && c.Bool("gb-months"):
		return api.WriteGBMonthsCSV(p.Out, reports)
	case csv:
		return api.WriteUsageCSV(p.Out, reports)
	case c.Bool("gb-months") || p.Width() > 0:
		return show.All(&p.Screen, reports, func(w io.Writer, r api.UsageReport) {
			show.UsageReport(w, r)
			fmt.Fprintf(w, "    total: %s GB-months\n", api.FormatGBMonths(r.GBMonths))
			if p.Width() > 0 && r.Served.Bytes > 0 {
				printServed(w, r.Served)
			}
		})
	}
	return show.All(&p.Screen, reports, show.UsageReport)
}
