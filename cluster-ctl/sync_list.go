package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func (p *program) listSyncVersions(c *cli.Context) error {
	name := c.String("name")
	if name == "" {
		return usagef("--list needs --name; 'cluster-ctl pin ls' shows the names")
	}
	if c.NArg() > 0 || slices.ContainsFunc(syncFlags(), func(f cli.Flag) bool { return c.IsSet(f.Names()[0]) }) {
		return usagef("--list takes only --name; remove the other arguments")
	}
	versions, err := p.cluster.SyncVersions(c.Context, name)
	if err != nil {
		return err
	}
	type version = api.SyncVersion
	pins := len(versions)
	versions = slices.DeleteFunc(versions, func(v version) bool { return v.Part })
	if len(versions) < pins && !p.JSON {
		p.warn("an upload of this name is unfinished; its parts count toward the quota until a sync succeeds or they expire")
	}
	if options, err := p.cluster.SyncOptions(c.Context, name); err == nil && !p.JSON && !p.CSV && len(versions) > 0 { // an older peer has none
		defer p.Notef("options: %s", syncFlagsOf(options))
	}
	number := func(v version) string { return show.Number(v.Number) }
	cid := func(v version) string { return v.Cid.String() }
	created := func(v version) string { return show.Timestamp(v.Created) }
	state := func(v version) string { return syncState(v, v.Cid == versions[0].Cid) }
	return show.List(&p.Screen, show.Values(versions...), show.Listing[version]{
		Empty: "No versions of " + show.Name(name) + ".",
		Text: func(w io.Writer, v version) {
			fmt.Fprintf(w, "%s | %s | %s | %s\n", cid(v), number(v), created(v), state(v))
		},
		Columns: []show.Column[version]{{Name: "CID", Cell: cid}, {Name: "#", Right: true, Cell: number},
			{Name: "UPLOADED", Fit: show.Optional, Cell: created}, {Name: "STATE", Cell: state}},
		Fields: []show.Field[version]{{Name: "cid", Value: cid}, {Name: "number", Value: number}, {Name: "created", Value: created}, {Name: "state", Value: state}},
	})
}

func syncState(v api.SyncVersion, newest bool) string {
	state := "kept"
	if v.Retired {
		state = "retired"
	} else if newest {
		state = "newest"
	}
	if v.Protected {
		state += ", protected"
	}
	return state
}
