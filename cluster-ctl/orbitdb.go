package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

func orbitDBCommand(p *program) *cli.Command {
	return group("orbitdb", "Keep OrbitDB databases", orbitDBPinCommand(p), orbitDBHeadsCommand(p), orbitDBLsCommand(p), orbitDBUnpinCommand(p))
}

func orbitDBPinCommand(p *program) *cli.Command {
	options := []string{"replication_factor_min", "replication_factor_max", "origins", "priority", "protect", "require", "avoid", "spread_by"}
	return &cli.Command{
		Name:      "pin",
		Usage:     "Verify and pin the log of a database, or add new heads to it",
		ArgsUsage: "ADDRESS",
		Description: "The peer fetches the heads and their ancestors, verifies signatures and writers, and pins an index of all " +
			"blocks. The command returns once the index has its minimum number of replicas; the writer can then go offline.\n\n" +
			"Run it again with new heads after each write, or periodically. Only new entries are fetched, earlier heads are never " +
			"lost, and options that you omit stay as they are.\n\n" +
			"Example:\n  cluster-ctl orbitdb pin /orbitdb/zdpu… --head zdpu… --replication 3",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringSliceFlag{Name: "head", Usage: "keep the entry `CID` and its ancestors; repeat for each head of the log"},
			&cli.StringSliceFlag{Name: "access-head", Usage: "a head `CID` of the access controller's database, if its type is orbitdb"},
		}, optionFlags(func(o *api.Option) bool { return slices.Contains(options, o.Key) })),
		Action: func(c *cli.Context) error {
			request, err := p.parseOrbitDBRequest(c)
			if err != nil {
				return err
			}
			db, err := p.cluster.PinOrbitDB(c.Context, request)
			return printResult(&p.Screen, db, err, show.PinnedOrbitDB)
		},
	}
}

func (p *program) parseOrbitDBRequest(c *cli.Context) (request api.OrbitDBRequest, err error) {
	if request.Manifest, err = orbitDBArg(c); err != nil {
		return request, err
	}
	if request.Heads, err = orbitDBHeadsFlag(c, "head"); err != nil {
		return request, err
	}
	if request.AccessHeads, err = orbitDBHeadsFlag(c, "access-head"); err != nil {
		return request, err
	}
	if request.Options, err = p.pinOptions(c); err != nil {
		return request, err
	}
	if err := request.Validate(); err != nil {
		return request, usagef("%v", err)
	}
	return request, nil
}

// orbitDBArg parses the command's only argument as an address, and returns the manifest's CID.
func orbitDBArg(c *cli.Context) (api.Cid, error) {
	text, err := oneArg(c, "OrbitDB address")
	if err != nil {
		return api.Cid{}, err
	}
	manifest, err := api.ParseOrbitDBAddress(syntax.Trim(text))
	if err != nil {
		return manifest, usagef("%v", err)
	}
	return manifest, nil
}

func orbitDBHeadsFlag(c *cli.Context, name string) (heads []api.Cid, err error) {
	for _, text := range c.StringSlice(name) {
		head, err := reported.Cid(text)
		if err != nil {
			return nil, usagef("--%s: %v", name, err)
		}
		heads = append(heads, head)
	}
	return heads, nil
}

func orbitDBHeadsCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "heads",
		Usage:     "Print the heads of a pinned database, one per line",
		ArgsUsage: "ADDRESS",
		Description: "A client restores the database by joining these entries into its log; the cluster's IPFS nodes serve all blocks.\n\n" +
			"Example:\n  cluster-ctl orbitdb heads /orbitdb/zdpu…",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "access", Usage: "print the heads of the access controller's database instead"}},
		Action: func(c *cli.Context) error {
			manifest, err := orbitDBArg(c)
			if err != nil {
				return err
			}
			db, err := p.cluster.OrbitDB(c.Context, api.OrbitDBAddress(manifest))
			log := &db.OrbitDBLog
			if err == nil && c.Bool("access") {
				if log = db.Access; log == nil {
					return usagef("the access controller of %s is not a database, so it has no heads; omit --access", api.OrbitDBAddress(manifest))
				}
			}
			if problem := show.OrbitDBProblem(db); problem != "" {
				p.Notef("%s", problem)
			}
			return printResult(&p.Screen, *log, err, show.OrbitDBHeads)
		},
	}
}

func orbitDBLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "ls",
		Usage:       "List the pinned databases",
		Description: "The index is an ordinary pin, so 'cluster-ctl status INDEX' shows its replicas.",
		Action: func(c *cli.Context) error {
			return show.List(&p.Screen, p.cluster.OrbitDBs(c.Context), show.OrbitDBs())
		},
	})
}

func orbitDBUnpinCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "unpin",
		Usage:       "Unpin a database",
		ArgsUsage:   "ADDRESS",
		Description: "The cluster forgets its heads, and garbage collection removes its blocks.\n\nExample:\n  cluster-ctl orbitdb unpin /orbitdb/zdpu…",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "force", Usage: "unpin even if the database is protected"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "confirm a mass unpin without prompting"},
		},
		Action: func(c *cli.Context) error {
			manifest, err := orbitDBArg(c)
			if err != nil {
				return err
			}
			address, options := api.OrbitDBAddress(manifest), client.UnpinOptions{Force: c.Bool("force")}
			err = p.cluster.UnpinOrbitDB(c.Context, address, options)
			if refusal := api.AsError(err); errors.Is(err, api.ErrUnconfirmed) {
				if err := p.confirmPrompt(c)(refusal); err != nil {
					return err
				}
				options.Confirm = refusal.Confirm
				err = p.cluster.UnpinOrbitDB(c.Context, address, options)
			}
			return printResult(&p.Screen, map[string]string{"unpinned": address}, err, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "unpinned %s\n", address)
			})
		},
	}
}
