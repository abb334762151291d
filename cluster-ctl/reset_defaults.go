package main

import (
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

// readOptionReset is readReset, and also clears the pin options whose flags name the default, such as --replication 0.
// given has the values of those flags.
func readOptionReset(c *cli.Context, given api.PinOptions) (api.Reset, error) {
	reset, err := readReset(c)
	for _, option := range api.Options {
		for _, param := range option.Params {
			if param.Flag != "" && option.Update != api.OfRequest && c.IsSet(param.Flag) && !option.Given(&given) {
				reset.Clear = append(reset.Clear, param.Flag)
			}
		}
	}
	return reset, err
}
