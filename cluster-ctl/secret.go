package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	rotationWait = 30 * time.Second
	rotationPoll = 250 * time.Millisecond
)

func secretCommand(p *program) *cli.Command {
	return group("secret", "Replace the secret that the peers share",
		&cli.Command{
			Name:  "rotate",
			Usage: "Replace the cluster secret while the peers run",
			Description: "Every member receives the new secret, so first remove those that you do not trust. " +
				"A peer that is down receives it when it returns.\n\n" +
				"Join tokens, access tokens and dashboard sessions end. Passwords, API tokens and links keep working.\n\n" +
				"Example:\n  cluster-ctl secret rotate",
			Flags: []cli.Flag{&cli.StringFlag{Name: "file",
				Usage: "if peers join with CLUSTER_SECRET, read its new value from `FILE`; - is standard input"}},
			Action: p.rotateSecret,
		},
		&cli.Command{
			Name:        "status",
			Usage:       "Show which peers have the current secret",
			Description: "In a private IPFS swarm, it also shows a fingerprint of each peer's swarm.key.",
			Action: func(c *cli.Context) error {
				status, err := p.cluster.SecretStatus(c.Context)
				if err != nil {
					return err
				}
				return printSecretStatus(&p.Screen, status)
			},
		})
}

func (p *program) rotateSecret(c *cli.Context) (err error) {
	var deployment string
	if c.IsSet("file") {
		if deployment, err = p.readSecret(c.String("file")); err != nil {
			return err
		}
	}
	status, err := p.cluster.RotateSecret(c.Context, deployment)
	if err != nil {
		return err
	}
	if deployment != "" {
		p.Notef("Now give the new value to every peer as CLUSTER_SECRET. No restart is needed.")
	}
	status, unconfirmed := p.awaitSecret(c.Context, status)
	if err := printSecretStatus(&p.Screen, status); err != nil || unconfirmed == nil {
		return err
	}
	return fmt.Errorf("the secret was replaced, but not all running peers have confirmed it; "+
		"see 'cluster-ctl secret status' and 'cluster-ctl workers': %w", unconfirmed)
}

// awaitSecret waits until the peers that are up have the current secret, and returns the last status.
func (p *program) awaitSecret(ctx context.Context, status api.SecretStatus) (api.SecretStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, rotationWait)
	defer cancel()
	for slices.ContainsFunc(status.Peers, func(s api.PeerSecret) bool { return s.Up && !s.Current }) {
		backoff.Sleep(ctx, rotationPoll)
		next, err := p.cluster.SecretStatus(ctx)
		if err != nil {
			return status, err
		}
		status = next
	}
	return status, nil
}

// readSecret returns the text of a small file. Its errors omit the path, which may be the secret itself.
func (p *program) readSecret(path string) (string, error) {
	in := p.in
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return "", usagef("--file: cannot open the file: %v", errors.Unwrap(err))
		}
		defer file.Close()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(in), ops.MaxSecretBytes+1))
	if err != nil {
		return "", usagef("--file: %v", err)
	}
	text := strings.TrimSpace(string(data))
	if text == "" || len(data) > ops.MaxSecretBytes {
		return "", usagef("--file must contain 64 hexadecimal digits; generate them with 'openssl rand -hex 32'")
	}
	return text, nil
}
