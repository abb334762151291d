package main

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func healthCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "health",
		Usage: "Check the cluster's health, alerts and metrics",
		Description: "Without a subcommand, checks whether the peer can accept writes, like 'health ready'. Prints \"ready\", or the " +
			"reasons why not. The exit code is 2 if the peer is not ready and 1 if it is unreachable. " +
			"'health check' covers the entire cluster.",
		Subcommands: []*cli.Command{checkCommand(p), readyCommand(p), aliveCommand(p), alertsCommand(p),
			metricsCommand(p), bandwidthCommand(p), graphCommand(p)},
		Action: func(c *cli.Context) error {
			if c.Args().Present() {
				return unknownCommand(c)
			}
			return p.checkReady(c)
		},
	}
}

func readyCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "ready",
		Usage:       "Check whether the peer can accept writes",
		Description: "Exit codes: 0 ready; 1 unreachable; 2 not ready (the reasons are printed).",
		Action:      p.checkReady,
	}
}

func (p *program) checkReady(c *cli.Context) error {
	err := p.cluster.Ready(c.Context)
	return printResult(&p.Screen, readyJSON{true}, err, func(w io.Writer, _ readyJSON) { fmt.Fprintln(w, "ready") })
}

type readyJSON struct {
	Ready bool `json:"ready"`
}

type aliveJSON struct {
	Alive bool `json:"alive"`
}

func aliveCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "alive",
		Usage:       "Check whether the peer's process responds",
		Description: "Exit codes: 0 the peer responds, even if it is starting or has no leader; 1 unreachable.",
		Action: func(c *cli.Context) error {
			err := p.cluster.Health(c.Context)
			return printResult(&p.Screen, aliveJSON{true}, err, func(w io.Writer, _ aliveJSON) { fmt.Fprintln(w, "alive") })
		},
	}
}

func alertsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "alerts",
		Usage: "List active alerts and how to fix them",
		Description: "Lists the newest alert first. Piped output is empty if there is none. The exit code is 0 either way. " +
			"docs/operations/monitoring.md explains each alert.",
		Flags:  []cli.Flag{&cli.BoolFlag{Name: "history", Usage: "include resolved alerts: the last 1,000 that the contacted peer has seen"}},
		Action: p.listAlerts,
	})
}

func metricsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "metrics",
		Usage:       "Show the latest metrics reported by peers: free space, queue length, pin count, tags",
		ArgsUsage:   "[NAME]",
		Description: "Without NAME, lists the metric names.",
		Action:      p.listMetrics,
	})
}

func bandwidthCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "bandwidth",
		Usage:       "Show the peer's cluster traffic by protocol",
		Description: "Shows the totals since the peer started and the current rates. Traffic of its IPFS node is not included.",
		Action:      p.listBandwidth,
	})
}

func graphCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "graph",
		Usage:       "Print the connections between peers and IPFS nodes as a Graphviz graph",
		Description: "The output is in the DOT language, regardless of --enc.\n\nExample:\n  cluster-ctl health graph | dot -T svg > graph.svg",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "file", Aliases: []string{"f"}, Usage: "write the graph to `FILE`"},
			&cli.BoolFlag{Name: "all-ipfs-peers", Usage: "include IPFS nodes outside the cluster"},
		},
		Action: func(c *cli.Context) error {
			graph, err := p.cluster.Observe().ConnectGraph(c.Context)
			if err != nil {
				return err
			}
			var out bytes.Buffer
			show.Graph(&out, graph, c.Bool("all-ipfs-peers"))
			if file := c.String("file"); file != "" {
				return os.WriteFile(file, out.Bytes(), 0o644)
			}
			_, err = p.Out.Write(out.Bytes())
			return err
		},
	}
}
