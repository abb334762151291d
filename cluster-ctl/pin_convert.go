package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

func pinConvertCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "convert",
		Usage:     "Divide a pin into shards, or make whole copies of a sharded pin",
		ArgsUsage: "CID",
		Description: "The pin keeps its CID and options, and stays readable. The old form stays until the new one is complete, " +
			"so the cluster needs space for both. To cancel a conversion, convert the pin back.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "the new `FORM`: shards or whole"},
			&cli.StringFlag{Name: "shard-size", DefaultText: "128MiB", Usage: "with --to shards, the `BYTES` in each shard"},
			&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait until the pin has the new form"},
			waitTimeoutFlag(),
		},
		Action: p.convertPin,
	}
}

func (p *program) convertPin(c *cli.Context) error {
	id, err := cidArg(c)
	if err != nil {
		return err
	}
	wait, err := parseWait(c, api.StatusPinned)
	if err != nil {
		return err
	}
	size, err := syntax.Size(cmp.Or(c.String("shard-size"), "0"))
	var pin api.Pin
	switch to := c.String("to"); {
	case err != nil:
		return usagef("--shard-size: %v", err)
	case to == ops.ToShards:
		pin, err = p.cluster.Shard(c.Context, id, size)
	case to != ops.ToWhole:
		return usagef("give --to shards or --to whole")
	case c.IsSet("shard-size"):
		return usagef("whole copies have no --shard-size")
	default:
		pin, err = p.cluster.Unshard(c.Context, id)
	}
	if err == nil && wait.wait {
		err = p.awaitConversion(c.Context, id, c.String("to") == ops.ToWhole, wait)
	}
	if err != nil {
		return err
	}
	return p.afterChange(c.Context, pin, wait)
}

// awaitConversion returns once a pin has only the form that was asked for.
func (p *program) awaitConversion(ctx context.Context, id api.Cid, whole bool, w waitOptions) error {
	limited, cancel := w.limitTime(ctx)
	defer cancel()
	live, began, answered, problem := p.Live(), time.Now(), time.Now(), ""
	defer live.Clear()
	for {
		pin, err := p.cluster.Allocation(limited, id)
		switch code, now := api.CodeOf(err), pin.Sharding; {
		case limited.Err() != nil:
			return cmp.Or[error](ctx.Err(), &waitTimeoutError{fmt.Sprintf("%s is not converted yet; the conversion continues in the background", id)})
		case (code == api.CodeUnavailable || code == api.CodeNoLeader) && time.Since(answered) < drainRetryTimeout:
		case code == api.CodeForbidden:
			return cannotWait(err)
		case err != nil:
			return err
		case whole != (now == nil || now.State == api.ShardsJoining):
			return api.Errorf(api.CodeConflict, "another request has converted %s back", id)
		case now == nil || pin.RootOnly(): // from here on, the status of the pin shows the progress
			return nil
		default:
			if answered = time.Now(); now.Problem != problem {
				problem = now.Problem
				live.Clear()
				p.warn(problem)
			}
			live.Set(fmt.Sprintf("%s (%s)", now.State, time.Since(began).Truncate(time.Second)), nil)
		}
		backoff.Sleep(limited, waitInterval)
	}
}
