package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func nameCommand(p *program) *cli.Command {
	return group("name", "Manage IPNS names, the permanent addresses of sites",
		nameCreateCommand(p), namePublishCommand(p), nameLsCommand(p), nameRenameCommand(p),
		nameImportCommand(p), nameAdoptCommand(p), nameExportCommand(p), nameRmCommand(p))
}

func onlyNameFlag() cli.Flag {
	return &cli.BoolFlag{Name: "quieter", Aliases: []string{"Q"}, Usage: "print only the IPNS name"}
}

func (p *program) printOwnedName(c *cli.Context, name api.OwnedName, err error) error {
	if c.Bool("quieter") {
		return printResult(&p.Screen, name, err, func(w io.Writer, n api.OwnedName) { fmt.Fprintln(w, show.Name(n.Name)) })
	}
	return printResult(&p.Screen, name, err, show.OwnedName)
}

// labelAnd returns a command's two arguments, of which what describes the second.
func labelAnd(c *cli.Context, what string) (label, second string, _ error) {
	if c.NArg() != 2 {
		return "", "", usagef("%s takes a label and %s, got %d arguments", c.Command.HelpName, what, c.NArg())
	}
	return c.Args().Get(0), c.Args().Get(1), nil
}

func nameCreateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "create",
		Usage:     "Create an IPNS name with a random key",
		ArgsUsage: "LABEL",
		Description: "Every peer stores the key, and a backup has it only with --recipient; or save it with 'cluster-ctl name export'.\n\n" +
			"Example:\n  cluster-ctl name create site",
		Flags: []cli.Flag{onlyNameFlag()},
		Action: func(c *cli.Context) error {
			label, err := oneArg(c, "label")
			if err != nil {
				return err
			}
			if err := api.ValidateNameLabel(label); err != nil {
				return usagef("%v", err)
			}
			name, err := p.cluster.CreateOwnedName(c.Context, label)
			return p.printOwnedName(c, name, err)
		},
	}
}

func nameTargetFlags() []cli.Flag {
	return []cli.Flag{
		&cli.DurationFlag{Name: "ttl", DefaultText: "as before, at first 1m", Usage: "let resolvers cache the record for `DURATION`"},
		&cli.DurationFlag{Name: "lifetime", DefaultText: "as before, at first 48h", Usage: "make each record valid for `DURATION`"},
		&cli.BoolFlag{Name: "no-pin", DefaultText: "as before, at first false", Usage: "do not pin the target; --no-pin=false pins it"},
		onlyNameFlag(),
	}
}

// parseNameTarget reads nameTargetFlags. It refuses values that a request would take for an absent flag.
func parseNameTarget(c *cli.Context, path string) (api.NameTarget, error) {
	for _, flag := range []string{"ttl", "lifetime"} {
		if c.IsSet(flag) && c.Duration(flag) == 0 {
			return api.NameTarget{}, usagef("--%s must be positive", flag)
		}
	}
	for _, flag := range []string{"path", "previous"} {
		if c.IsSet(flag) && c.String(flag) == "" {
			return api.NameTarget{}, usagef("--%s is empty; give it a value or omit it", flag)
		}
	}
	return api.NameTarget{Path: api.Path(path), TTL: c.Duration("ttl"), Lifetime: c.Duration("lifetime"),
		NoPin: c.Bool("no-pin"), Pin: c.IsSet("no-pin") && !c.Bool("no-pin")}, nil
}

// clearNameOptions gives the options that are cleared, and have no flag, the values of a new name.
func clearNameOptions(c *cli.Context, t *api.NameTarget) error {
	options := []string{"ttl", "lifetime", "no-pin"}
	reset, err := readReset(c)
	if reset.All {
		reset.Clear = append(reset.Clear, options...)
	}
	for _, option := range reset.Clear {
		switch option {
		case "ttl":
			t.TTL = cmp.Or(t.TTL, min(api.DefaultNameTTL, cmp.Or(t.Lifetime, api.DefaultNameTTL)))
		case "lifetime":
			t.Lifetime = cmp.Or(t.Lifetime, api.DefaultNameLifetime)
		case "no-pin":
			t.Pin = !t.NoPin
		default:
			return usagef("--clear: a name has no option %q; use %s", option, strings.Join(options, ", "))
		}
	}
	return err
}

func namePublishCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "publish",
		Usage:     "Point a name to a CID or path",
		ArgsUsage: "LABEL PATH",
		Description: "The root CID of PATH stays pinned while a valid record may point to it. The command does not wait for the content. " +
			"The name keeps the options ttl, lifetime and no-pin.\n\n" +
			"Example:\n  cluster-ctl name publish site CID --ttl 30s",
		Flags: append(slices.Concat(nameTargetFlags(), resetFlags()),
			&cli.StringFlag{Name: "previous", Usage: "fail unless the name points to `PATH` now; none means that it has no target"}),
		Action: func(c *cli.Context) error {
			label, path, err := labelAnd(c, "a CID or path")
			if err != nil {
				return err
			}
			req := api.NamePublish{Label: label, Previous: api.Path(p.storedPath(c.Context, c.String("previous")))}
			if req.NameTarget, err = parseNameTarget(c, p.storedPath(c.Context, path)); err != nil {
				return err
			}
			if err := clearNameOptions(c, &req.NameTarget); err != nil {
				return err
			}
			if err := req.Validate(); err != nil {
				return usagef("%v", err)
			}
			name, err := p.cluster.PublishOwnedName(c.Context, req)
			return p.printOwnedName(c, name, err)
		},
	}
}

func nameLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "ls",
		Usage:       "List the names, with their targets and errors",
		ArgsUsage:   "[LABEL]",
		Description: "With a label, also shows the name's record.\n\nExample:\n  cluster-ctl name ls site",
		Flags:       []cli.Flag{allNamespacesFlag("list those of all namespaces; needs the scope admin")},
		Action: func(c *cli.Context) error {
			all, err := p.applyAllNamespaces(c)
			switch {
			case err != nil:
				return err
			case !c.Args().Present():
				return show.List(&p.Screen, p.cluster.OwnedNames(c.Context), show.OwnedNames())
			case all:
				return usagef("--all-namespaces lists every name; omit the label, or use --namespace")
			}
			label, err := oneArg(c, "label")
			if err != nil {
				return err
			}
			name, err := p.cluster.OwnedName(c.Context, label)
			if p.CSV {
				return printSlice(&p.Screen, []api.OwnedName{name}, err, show.OwnedNames())
			}
			return p.printOwnedName(c, name, err)
		},
	})
}

func nameRenameCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "rename",
		Usage:       "Change the label of a name",
		ArgsUsage:   "LABEL NEW",
		Description: "The IPNS name stays the same.\n\nExample:\n  cluster-ctl name rename site blog",
		Action: func(c *cli.Context) error {
			label, to, err := labelAnd(c, "a new one")
			if err != nil {
				return err
			}
			name, err := p.cluster.RenameOwnedName(c.Context, label, to)
			return p.printOwnedName(c, name, err)
		},
	}
}

func nameRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "rm",
		Usage:     "Delete the key of a name",
		ArgsUsage: "LABEL",
		Description: "The name resolves, and its target stays pinned, until its record expires. Only an exported key can bring it back.\n\n" +
			"Example:\n  cluster-ctl name rm site --yes",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "confirm without prompting"}},
		Action: func(c *cli.Context) error {
			label, err := oneArg(c, "label")
			switch warning := fmt.Sprintf("the name %q is lost for good unless you have exported its key", label); {
			case err != nil:
				return err
			case c.Bool("yes"):
			case !p.interactive:
				return usagef("%s; add --yes to confirm without a prompt", warning)
			case !p.askToContinue(warning):
				return usagef("not confirmed; nothing was removed")
			}
			err = p.cluster.RemoveOwnedName(c.Context, label)
			return printResult(&p.Screen, map[string]string{"removed": label}, err, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "removed the name %s; its targets stay pinned until their records expire\n", label)
			})
		},
	}
}
