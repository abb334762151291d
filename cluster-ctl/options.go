package main

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

// pinFlags returns the flags for pin options, except the names in taken, which the command uses otherwise.
func pinFlags(taken ...string) []cli.Flag {
	return optionFlags(func(*api.Option) bool { return true }, taken...)
}

func optionFlags(which func(*api.Option) bool, taken ...string) []cli.Flag {
	var out []cli.Flag
	for _, option := range api.Options {
		for _, p := range option.Params {
			if p.Flag == "" || !which(option) || slices.Contains(taken, p.Flag) {
				continue
			}
			short := slices.DeleteFunc(slices.Clone(p.Short), func(name string) bool { return slices.Contains(taken, name) })
			switch {
			case p.Keyed():
				out = append(out, &cli.StringSliceFlag{Name: p.Flag, Aliases: short, Usage: p.Help})
			case p.Kind == api.Number:
				out = append(out, &cli.IntFlag{Name: p.Flag, Aliases: short, Usage: p.Help, DefaultText: p.Default})
			case p.Kind == api.Duration:
				out = append(out, &cli.DurationFlag{Name: p.Flag, Aliases: short, Usage: p.Help})
			case p.Kind == api.Switch:
				out = append(out, &cli.BoolFlag{Name: p.Flag, Aliases: short, Usage: p.Help})
			default:
				out = append(out, &cli.StringFlag{Name: p.Flag, Aliases: short, Usage: p.Help, Value: p.Default})
			}
		}
	}
	return out
}

// pinOptions parses and validates the flags of pinFlags.
func pinOptions(c *cli.Context) (api.PinOptions, error) {
	if c.IsSet("replication") && (c.IsSet("replication-min") || c.IsSet("replication-max")) {
		return api.PinOptions{}, usagef("--replication sets both the minimum and the maximum; remove --replication-min and --replication-max")
	}
	q := url.Values{}
	for _, option := range api.Options {
		for _, p := range option.Params {
			if p.Flag == "" || !c.IsSet(p.Flag) {
				continue
			}
			if !p.Keyed() {
				q.Set(p.Name, fmt.Sprint(c.Value(p.Flag)))
				continue
			}
			pairs, err := keyValues(c.StringSlice(p.Flag))
			if err != nil {
				return api.PinOptions{}, err
			}
			for key, value := range pairs {
				q.Set(strings.TrimSuffix(p.Name, "KEY")+key, value)
			}
		}
	}
	o, err := api.ReadPinOptions(q, time.Now())
	var paramErr *api.ParamError
	if errors.As(err, &paramErr) {
		return o, usagef("--%s: %v", paramErr.Param.Flag, paramErr.Err)
	}
	if err != nil {
		return o, usagef("%v", err)
	}
	return o, nil
}
