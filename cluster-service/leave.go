package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
)

func leaveCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "leave",
		Usage: "Drain the running peer and remove it from the cluster",
		Description: "Returns when other peers have all of this peer's pins and it is no longer a member; then stop the peer. If the " +
			"command is interrupted, run it again. Fails if the other peers cannot take the pins or the remaining voters would " +
			"have no quorum. To cancel, run 'cluster-ctl peers drain --cancel PEER-ID' against any peer.\n\n" +
			"--if-scaled-down is for a Kubernetes preStop hook: the command does nothing unless the pod's StatefulSet was scaled " +
			"down. In that case it keeps waiting even if the drain is refused, because the pod stops as soon as the hook returns. " +
			"It needs the variables POD_NAME, KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.",
		Flags: []cli.Flag{
			dirFlag(),
			&cli.DurationFlag{Name: "timeout", Usage: "stop waiting after `DURATION` (0: no limit); the drain continues"},
			&cli.BoolFlag{Name: "if-scaled-down", Usage: "leave only if this is a Kubernetes pod whose StatefulSet was scaled down"},
			&cli.StringFlag{Name: "service-account", Usage: "`DIR` with the pod's token, namespace and ca.crt", Value: kube.Account},
		},
		Action: func(c *cli.Context) error {
			var in *kube.Pod
			if c.Bool("if-scaled-down") {
				in = p.pod(c.String("service-account"))
			} else if text := cliutil.Unused(c, "without --if-scaled-down", "service-account"); text != "" {
				fmt.Fprintln(p.err, "warning:", text)
			}
			return p.leave(c, in)
		},
	}
}

// pod describes the Kubernetes pod that this process runs in.
func (e environment) pod(account string) *kube.Pod {
	name, _ := e.lookup("POD_NAME")
	out := &kube.Pod{Name: name, Account: account}
	host, _ := e.lookup("KUBERNETES_SERVICE_HOST")
	if port, ok := e.lookup("KUBERNETES_SERVICE_PORT"); ok && host != "" {
		out.API = net.JoinHostPort(host, port)
	}
	return out
}

func (p program) leave(c *cli.Context, in *kube.Pod) error {
	ctx := c.Context
	if limit := c.Duration("timeout"); limit > 0 {
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		ctx = limited
	}
	show, last, reported, at := p.progress("left to move:"), api.Drain{}, "", time.Time{}
	stays, err := admin.Leave(ctx, c.String("dir"), in, func(now api.Drain) {
		for _, text := range now.Warnings {
			fmt.Fprintln(p.err, "warning:", text)
		}
		last = now
		show(now.PinsLeft, false)
		var waits strings.Builder
		for _, problem := range now.Problems {
			fmt.Fprintln(&waits, "waiting for:", problem)
		}
		if text := waits.String(); text != "" && text != reported && time.Since(at) >= time.Minute { // at most once a minute: large pins are slow
			reported, at = text, time.Now()
			fmt.Fprint(p.err, text)
		}
	})
	show(last.PinsLeft, true)
	switch timedOut := errors.Is(err, context.DeadlineExceeded) && c.Context.Err() == nil; {
	case timedOut && last.Draining:
		return fmt.Errorf("the peer has not left the cluster within %s: %d of its pins still have to move; "+
			"the drain continues, so run the command again", c.Duration("timeout"), last.PinsLeft)
	case timedOut:
		return fmt.Errorf("the peer has not started to leave the cluster within %s; run the command again", c.Duration("timeout"))
	case err != nil:
		return err
	case stays != "":
		_, err = fmt.Fprintln(p.out, "this peer stays in its cluster:", stays)
	default:
		_, err = fmt.Fprintln(p.out, "this peer has left its cluster, and other peers have all its pins. Stop it now")
	}
	return err
}
