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
	"github.com/holdfast-ipfs/holdfast/internal/admin"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
)

func leaveCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "leave",
		Usage: "have the running peer give its pins to others and leave the cluster",
		Description: "Returns when others have all that the peer holds, and it is a member no more: stop it then. It goes on when\n" +
			"it is asked again. Refused when pins would find no other place, or the other voters could decide nothing.\n" +
			"'cluster-ctl peers drain --cancel' on any peer ends it.\n" +
			"With --if-scaled-down it is what a pod of Kubernetes does before it stops: nothing, unless its StatefulSet was\n" +
			"scaled down. Then it waits for as long as it takes, also where it is refused, for the pod is stopped afterwards\n" +
			"in any case. It asks Kubernetes with the variables POD_NAME, KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.",
		Flags: []cli.Flag{
			dirFlag(),
			&cli.DurationFlag{Name: "timeout", Usage: "how much `TIME` to wait (0: for ever); the peer goes on giving its pins away"},
			&cli.BoolFlag{Name: "if-scaled-down", Usage: "stay unless this is a pod whose StatefulSet was scaled down"},
			&cli.StringFlag{Name: "service-account", Usage: "`FOLDER` of the pod's token, namespace and ca.crt", Value: kube.Account},
		},
		Action: func(c *cli.Context) error {
			if err := noArguments(c); err != nil {
				return err
			}
			var in *kube.Pod
			if c.Bool("if-scaled-down") {
				in = p.pod(c.String("service-account"))
			}
			return p.leave(c, in)
		},
	}
}

// pod is the one that this process runs in.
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
	show, last, told, at := p.progress("others do not have"), api.Drain{}, "", time.Time{}
	stays, err := admin.AskLeave(ctx, c.String("dir"), in, func(now api.Drain) {
		for _, text := range now.Warnings {
			fmt.Fprintln(p.err, "warning:", text)
		}
		last = now
		show(now.PinsLeft, false)
		var waits strings.Builder
		for _, problem := range now.Problems {
			fmt.Fprintln(&waits, "it waits:", problem)
		}
		if text := waits.String(); text != "" && text != told && time.Since(at) >= time.Minute { // large pins take their time
			told, at = text, time.Now()
			fmt.Fprint(p.err, text)
		}
	})
	show(last.PinsLeft, true)
	switch over := errors.Is(err, context.DeadlineExceeded) && c.Context.Err() == nil; {
	case over && last.Draining:
		return fmt.Errorf("the peer has not left its cluster within %s: others do not have %d of its pins yet. It goes on giving them away; ask again", c.Duration("timeout"), last.PinsLeft)
	case over:
		return fmt.Errorf("the peer has not begun to leave its cluster within %s; ask again", c.Duration("timeout"))
	case err != nil:
		return err
	case stays != "":
		_, err = fmt.Fprintln(p.out, "this peer stays in its cluster:", stays)
	default:
		_, err = fmt.Fprintln(p.out, "this peer has left its cluster, and others have all that it held. Stop it now")
	}
	return err
}
