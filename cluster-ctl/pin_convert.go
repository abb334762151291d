package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

func pinConvertCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "convert",
		Usage:     "Convert a pin to shards, to an erasure code or to whole copies",
		ArgsUsage: "CID",
		Description: "The pin keeps its CID and options, and stays readable. The old form stays until the new one is complete, " +
			"so the cluster needs space for both. To cancel a conversion, convert the pin back.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "the new `FORM`: shards, erasure or whole"},
			&cli.StringFlag{Name: "erasure", Value: "4+2", Usage: "`K+M` data and parity shards in each stripe (implies --to erasure)"},
			&cli.StringFlag{Name: "shard-size", DefaultText: "128MiB", Usage: "with --to shards or erasure, the `BYTES` in each shard"},
			&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait until the pin has the new form, unless another namespace needs the present one"},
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
	form, err := parseForm(c)
	var pin api.Pin
	switch {
	case err != nil:
	case form.To == ops.ToShards:
		pin, err = p.cluster.Shard(c.Context, id, form.ShardSize)
	case form.To == ops.ToErasure:
		var result api.PinResult
		result, err = p.cluster.ConvertToErasure(c.Context, id, form.Erasure, form.ShardSize)
		pin = result.Pin
		p.warn(result.Warning)
	default:
		pin, err = p.cluster.Unshard(c.Context, id)
	}
	if err == nil && pin.Mode.MaxDepth() < 0 && !leadsTo(pin.Sharding.Target(), form) { // there is no conversion to wait for
		if form.To != ops.ToErasure { // only that call returns the cluster's warning
			p.warn(fmt.Sprintf("The request is recorded, but %s keeps another form while a different namespace or a repair needs that.", id))
		}
	} else if err == nil && wait.wait {
		pin, err = p.awaitConversion(c.Context, id, form, wait)
	}
	if err != nil {
		return err
	}
	return p.afterChange(c.Context, pin, wait)
}

// parseForm returns the form that the flags ask for.
func parseForm(c *cli.Context) (form ops.ConvertRequest, err error) {
	if form.To = c.String("to"); form.To == "" && c.IsSet("erasure") {
		form.To = ops.ToErasure
	}
	switch form.ShardSize, err = syntax.Size(cmp.Or(c.String("shard-size"), "0")); {
	case err != nil:
		return form, usagef("--shard-size: %v", err)
	case form.To == ops.ToErasure:
		if form.Erasure, err = api.ParseErasure(c.String("erasure")); err != nil {
			return form, usagef("--erasure: %v", err)
		}
	case form.To != ops.ToShards && form.To != ops.ToWhole:
		return form, usagef("give --to shards, --to erasure or --to whole")
	case c.IsSet("erasure"):
		return form, usagef("--to %s stores no parity; remove it or --erasure", form.To)
	case form.To == ops.ToWhole && c.IsSet("shard-size"):
		return form, usagef("whole copies have no --shard-size")
	}
	return form, nil
}

// leadsTo reports whether a pin with a target layout, which may be nil, has a form or is being converted to it.
func leadsTo(target *api.Sharding, form ops.ConvertRequest) bool {
	if target == nil || target.State == api.ShardsJoining {
		return form.To == ops.ToWhole
	}
	return form.To != ops.ToWhole && target.Erasure == form.Erasure
}

// awaitConversion returns a pin once it has only the form that was asked for.
func (p *program) awaitConversion(ctx context.Context, id api.Cid, form ops.ConvertRequest, w waitOptions) (api.Pin, error) {
	limited, cancel := w.limitTime(ctx)
	defer cancel()
	live, began, answered, problem := p.Live(), time.Now(), time.Now(), ""
	defer live.Clear()
	for {
		pin, err := p.cluster.Allocation(limited, id)
		switch code, now := api.CodeOf(err), pin.Sharding.Target(); {
		case limited.Err() != nil:
			return pin, cmp.Or[error](ctx.Err(), &waitTimeoutError{fmt.Sprintf("%s is not converted yet; the conversion continues in the background", id)})
		case (code == api.CodeUnavailable || code == api.CodeNoLeader) && time.Since(answered) < drainRetryTimeout:
		case code == api.CodeForbidden:
			return pin, cannotWait(err)
		case err != nil:
			return pin, err
		case !leadsTo(now, form):
			return pin, api.Errorf(api.CodeConflict, "another request has converted %s back, or to another form", id)
		case now == nil || pin.RootOnly() && pin.Sharding.Next == nil: // from here on, the status of the pin shows the progress
			return pin, nil
		default:
			if answered = time.Now(); now.Problem != problem {
				problem = now.Problem
				live.Clear()
				p.warn(problem)
			}
			live.Set(fmt.Sprintf("%s (%s)", show.Sentence(copies.DescribeSharding(now)), time.Since(began).Truncate(time.Second)), nil)
		}
		backoff.Sleep(limited, waitInterval)
	}
}
