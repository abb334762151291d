package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

func pinAddCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "Pin a CID, IPFS path or gateway URL",
		ArgsUsage: "CID|PATH",
		Description: "Returns once a majority of the voters has stored the pin. The allocated peers then fetch the content in the " +
			"background; use --wait to wait for them.\n\n" +
			"Pinning a CID again changes only the options that you give, and ends an expiry that you do not repeat. " +
			"Without any option, it also makes a direct or depth-limited pin recursive. " +
			"If the CID was uploaded under several names, --name selects one.\n\n" +
			"With --from, each line of the file is one pin. A CSV row or JSON object can set its own options, such as " +
			"{\"cid\": \"bafy…\", \"name\": \"a\", \"replication_factor_min\": 2}; other options come from the flags. " +
			"--wait then waits for every pin of the file.\n\n" +
			"Examples:\n  cluster-ctl pin add --name photos --replication 3 --wait CID\n  cluster-ctl pin add --from cids.txt",
		Flags: slices.Concat([]cli.Flag{
			&cli.BoolFlag{Name: "force", Usage: "for an existing pin: allow a smaller depth and, despite protection, fewer copies, " +
				"an earlier expiry or --clear protect; alone, remove the protection"},
		}, resetFlags(), pinFlags(), waitFlags(), fromFlags()),
		Action: func(c *cli.Context) error {
			if c.IsSet("from") {
				return p.pinFrom(c)
			}
			p.warnOfUnusedListFlags(c)
			if _, err := pathArg(c); err != nil {
				return err
			}
			options, reset, err := p.pinChanges(c)
			if err != nil {
				return err
			}
			return p.changePin(c, api.StatusPinned, func() (api.PinResult, error) {
				return p.pinLink(c.Context, c.Args().First(), options, reset, c.Bool("force"))
			})
		},
	}
}

// pinChanges returns what the flags of 'pin add' set and reset.
func (p *program) pinChanges(c *cli.Context) (api.PinOptions, api.Reset, error) {
	reset, err := readReset(c)
	if err != nil {
		return api.PinOptions{}, reset, err
	}
	if err := reset.Validate(); err != nil {
		return api.PinOptions{}, reset, usagef("--clear: %v", err)
	}
	options, err := p.pinOptions(c)
	if !c.IsSet("mode") && !c.IsSet("max-depth") {
		options.Mode = "" // an existing pin or a line of the list decides
	}
	return options, reset, err
}

// pinFrom pins every entry of the --from file.
func (p *program) pinFrom(c *cli.Context) error {
	options, reset, err := p.pinChanges(c)
	if err != nil {
		return err
	}
	p.warnOfUnused(c, "with --from", "no-status")
	run, input, err := p.newBulkRun(c, api.StatusPinned)
	if err != nil {
		return err
	}
	defer input.Close()
	run.options, run.reset, run.force = options, reset, c.Bool("force")
	return run.run(c)
}

func pinUpdateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "update",
		Usage:     "Pin a new CID with the options and holders of an existing pin",
		ArgsUsage: "EXISTING-CID NEW-CID|PATH",
		Description: "Use this for a new version of pinned content, whose holders already have most of the blocks. Options not set by " +
			"flags are copied from the existing pin; --metadata replaces all of its metadata. If the existing pin has an expiry, " +
			"the new pin gets the same lifetime, starting now.\n\n" +
			"The existing pin is kept; remove it with 'cluster-ctl pin rm'.",
		Flags: slices.Concat([]cli.Flag{pinSelector{&cli.StringFlag{Name: "from-name",
			Usage: "use the pin named `NAME` instead of EXISTING-CID; fails if several pins have that name"}}},
			optionFlags(func(o *api.Option) bool { return o.Update == api.Asked }), waitFlags()),
		Action: func(c *cli.Context) error {
			from, path, err := p.updateArgs(c)
			if err != nil {
				return err
			}
			options, err := p.pinOptions(c)
			if err != nil {
				return err
			}
			options.PinUpdate = from
			return p.changePin(c, api.StatusPinned, func() (api.PinResult, error) { return p.pinLink(c.Context, path, options, api.Reset{}, false) })
		},
	}
}

// updateArgs returns the existing pin and the new CID or path of 'pin update'.
func (p *program) updateArgs(c *cli.Context) (from api.Cid, path string, err error) {
	switch {
	case c.IsSet("from-name") && c.NArg() == 1:
		from, err = findPin(c.Context, p.upToDate(), c.String("from-name"))
	case c.IsSet("from-name"):
		err = usagef("with --from-name, %s takes only the new CID or path, got %d arguments", c.Command.HelpName, c.NArg())
	case c.NArg() == 2:
		from, err = parseCid(c.Args().First())
	default:
		err = usagef("%s takes the existing CID and the new CID or path; --from-name can replace the first", c.Command.HelpName)
	}
	if err != nil {
		return from, "", err
	}
	path = c.Args().Get(c.NArg() - 1)
	_, err = parsePath(path)
	return from, path, err
}
