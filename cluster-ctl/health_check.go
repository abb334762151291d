package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func checkCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "Give one verdict on the entire cluster, with reasons and remedies",
		Description: "The contacted peer calls all others and answers within three seconds, also without a leader. The verdict is " +
			"healthy, degraded, critical or unknown. It is followed by each problem with its remedy, and by what the cluster is doing. " +
			"Failures that only tenants can fix, such as pins over quota, are listed apart and leave the cluster healthy. " +
			"With several zones, it also says what the loss of each would do. " +
			"For each public peer, it says whether outside nodes can reach it and how much of its content is announced.\n\n" +
			"A healthy cluster may still be fetching pins. --stored checks those instead, and names the first 100 that lack copies.\n\n" +
			"Exit codes: 0 healthy, or stored; 1 unreachable; 2 not so, or the request was refused.",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "stored",
			Usage: "check that every pin of every namespace has two complete copies wherever two are possible, and its minimum; asks for all statuses, and needs the scope admin"}},
		Action: func(c *cli.Context) error {
			if c.Bool("stored") {
				return p.checkStored(c.Context)
			}
			verdict, err := p.cluster.CheckHealth(c.Context)
			if err := printResult(&p.Screen, verdict, err, writeVerdict); err != nil || verdict.Healthy() {
				return err
			}
			return errUnhealthy
		},
	}
}

// errUnhealthy sets the exit code of a health check whose verdict has been printed. It is not reported.
var errUnhealthy = api.Errorf(api.CodeUnavailable, "the cluster is not healthy")

func writeVerdict(w io.Writer, verdict api.Verdict) {
	fmt.Fprintln(w, show.Sentence(verdict.Summary))
	for _, problem := range verdict.Problems {
		writeProblem(w, string(problem.Status), problem)
	}
	for _, problem := range verdict.TenantProblems {
		writeProblem(w, "tenants", problem)
	}
	for _, notice := range verdict.Notices {
		writeProblem(w, "notice", notice)
	}
	writeZones(w, verdict.Zones)
	writePublic(w, verdict)
	if len(verdict.Activities) > 0 {
		fmt.Fprintln(w, "\nIn progress:")
	}
	for _, activity := range verdict.Activities {
		fmt.Fprintf(w, "  %s\n", show.Sentence(activity.Summary))
		for _, note := range activity.Waiting {
			fmt.Fprintf(w, "    > %s\n", show.Sentence(note))
		}
	}
}

func writeProblem(w io.Writer, label string, problem api.HealthProblem) {
	fmt.Fprintf(w, "\n%s: %s\n", show.Sentence(label), show.Sentence(problem.Summary))
	fmt.Fprintf(w, "  Reason: %s\n", show.Sentence(problem.Message))
	fmt.Fprintf(w, "  Remedy: %s\n", show.Sentence(problem.Remedy))
}

func writeZones(w io.Writer, zones []api.ZoneLoss) {
	if len(zones) > 0 {
		fmt.Fprintln(w, "\nIf a zone is lost:")
	}
	for _, zone := range zones {
		writes, pins := "writes stop", "not counted yet"
		if zone.WritesContinue {
			writes = "writes continue"
		}
		if zone.UnreadablePins != nil {
			pins = fmt.Sprint(*zone.UnreadablePins)
		}
		fmt.Fprintf(w, "  %s: %s; unreadable pins: %s\n", show.Sentence(zone.Zone), writes, pins)
		if zone.Remedy != "" {
			fmt.Fprintf(w, "    > %s\n", show.Sentence(zone.Remedy))
		}
	}
}

func writePublic(w io.Writer, verdict api.Verdict) {
	if len(verdict.Public) > 0 {
		fmt.Fprintln(w, "\nPublic network:")
	}
	for _, p := range verdict.Public {
		fmt.Fprintf(w, "  %s: %s", show.Sentence(cmp.Or(p.PeerName, p.Peer.String())), show.Sentence(string(p.Reachability)))
		if a := p.Announcements; a != nil {
			fmt.Fprintf(w, "; announced CIDs: %d of %d", a.Current, a.Total)
		}
		fmt.Fprintln(w)
		if slices.ContainsFunc(verdict.Notices, func(n api.HealthProblem) bool { return n.Peer == p.Peer && n.Message == p.Detail }) {
			continue // printed above
		}
		for _, note := range []string{p.Detail, p.Remedy} {
			if note != "" {
				fmt.Fprintf(w, "    > %s\n", show.Sentence(note))
			}
		}
	}
}
