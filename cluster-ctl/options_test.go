package main

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
)

// Every option that has a flag can be set with it.
func TestEveryOptionHasItsFlag(t *testing.T) {
	every := apitest.EveryOption(t)
	args, want := []string{"test"}, api.PinOptions{Mode: api.ModeRecursive}
	for _, option := range api.Options {
		for _, p := range option.Params {
			if p.Flag == "" || p.Example == "" {
				continue
			}
			if p.Help == "" {
				t.Errorf("--%s has no help", p.Flag)
			}
			value := p.Example
			if p.Keyed() {
				value = "KEY=" + value
			}
			if p.Flag == "erasure" { // see TestErasureFlag
				continue
			}
			if p.Flag == "shard" { // it excludes other options
				value = "false"
			}
			args = append(args, "--"+p.Flag+"="+value)
			option.Copy(&want, &every)
		}
	}
	app := &cli.App{Name: "test", Flags: pinFlags(), Action: func(c *cli.Context) error {
		got, err := (&program{}).pinOptions(c)
		if err != nil || !got.Same(want) {
			t.Errorf("%s: %v\ngot  %+v\nwant %+v", strings.Join(args, " "), err, got, want)
		}
		return nil
	}}
	if err := app.Run(args); err != nil {
		t.Fatal(err)
	}
}
