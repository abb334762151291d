package main

import (
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

// applyCidProfile applies --cid-profile to params, which has the values of the other flags. Those that were given win.
func applyCidProfile(c *cli.Context, params *api.AddParams) error {
	if !c.IsSet("cid-profile") {
		return nil
	}
	if params.Format == "car" {
		return usagef("the blocks of a CAR archive already have CIDs; remove --cid-profile or --format car")
	}
	given := *params
	if err := params.UseCidProfile(c.String("cid-profile")); err != nil {
		return usagef("invalid --cid-profile: %v", err)
	}
	overrideIfSet(c, "layout", &params.Layout, given.Layout)
	overrideIfSet(c, "chunker", &params.Chunker, given.Chunker)
	overrideIfSet(c, "raw-leaves", &params.RawLeaves, given.RawLeaves)
	overrideIfSet(c, "cid-version", &params.CidVersion, given.CidVersion)
	overrideIfSet(c, "hash", &params.HashFun, given.HashFun)
	return nil
}

func overrideIfSet[T string | bool | int](c *cli.Context, flag string, field *T, value T) {
	if c.IsSet(flag) {
		*field = value
	}
}
