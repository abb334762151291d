package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
)

const namespaceVariable = "CLUSTER_NAMESPACE"

// namespaceFlag parses the global --namespace. It returns "" if the flag is not set.
func namespaceFlag(c *cli.Context) (string, error) {
	name := c.String("namespace")
	if name == "" && !namespaceOnCommandLine(c) {
		return "", nil
	}
	// An empty flag, as from an unset shell variable, must not select the default namespace.
	if err := api.ValidateNamespace(name); err != nil {
		return "", usagef("--namespace: %v", err)
	}
	return name, nil
}

// namespaceOnCommandLine reports whether --namespace has a value that is not from the environment.
func namespaceOnCommandLine(c *cli.Context) bool {
	inherited, found := os.LookupEnv(namespaceVariable)
	return c.IsSet("namespace") && (!found || inherited != c.String("namespace"))
}

const allNamespacesHelp = "With --all-namespaces, a CID that several namespaces have pinned appears once, with options that satisfy " +
	"all of them. It is shown under the default namespace if that has it, and otherwise under the one that pinned it first. " +
	"Only pins of the default namespace have their names and metadata there."

func allNamespacesFlag(usage string) cli.Flag {
	return &cli.BoolFlag{Name: "all-namespaces", Aliases: []string{"A"}, Usage: usage}
}

// applyAllNamespaces makes the client read all namespaces if --all-namespaces is set, and reports
// whether it is.
func (p *program) applyAllNamespaces(c *cli.Context) (bool, error) {
	if !c.Bool("all-namespaces") {
		return false, nil
	}
	if namespaceOnCommandLine(c) {
		return false, usagef("specify either --namespace or --all-namespaces, not both")
	}
	p.cluster = p.cluster.In(api.AllNamespaces)
	return true, nil
}

func namespaceCommand(p *program) *cli.Command {
	return group("namespace", "Manage customers, each with its own pins, tokens and quota",
		namespaceCreateCommand(p), namespaceLsCommand(p), namespaceUpdateCommand(p),
		namespaceSuspendCommand(p), namespaceResumeCommand(p), namespaceRmCommand(p))
}

func namespaceCreateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "create",
		Usage:     "Create a namespace",
		ArgsUsage: "NAME",
		Description: "NAME has up to 63 lowercase letters, digits and hyphens. Without flags the namespace has no limits. Give access to " +
			"it with 'cluster-ctl token create'.\n\n" +
			"Example:\n  cluster-ctl namespace create acme --max-bytes 10GiB",
		Flags: namespaceSettingFlags(),
		Action: func(c *cli.Context) error {
			name, settings, err := parseNamespaceChange(c)
			if err != nil {
				return err
			}
			namespace, err := p.cluster.CreateNamespace(c.Context, name, settings)
			return p.printChangedNamespace(settings, namespace, err)
		},
	}
}

func namespaceUpdateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "update",
		Usage:     "Change the quota, the trash, the erasure codes or the unpin guard of a namespace",
		ArgsUsage: "NAME",
		Description: "Settings without a flag stay as they are. A limit below the current usage removes no pins; it only refuses new " +
			"ones. The namespace default has only --trash and the erasure flags.\n\nExamples:\n  cluster-ctl namespace update acme --max-bytes 1TiB\n" +
			"  cluster-ctl namespace update acme --max-pins 0 --unpin-guard=false\n  cluster-ctl namespace update default --trash 7d",
		Flags: namespaceSettingFlags(),
		Action: func(c *cli.Context) error {
			name, change, err := parseNamespaceChange(c)
			if err != nil {
				return err
			}
			if change == (api.NamespaceChange{}) {
				return usagef("nothing to change; give a flag such as --max-bytes 10GiB")
			}
			namespace, err := p.cluster.UpdateNamespace(c.Context, name, change)
			return p.printChangedNamespace(change, namespace, err)
		},
	}
}

func namespaceLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "ls",
		Usage:       "List namespaces with their usage and quota, or show one",
		ArgsUsage:   "[NAME]",
		Description: "A token without the scope admin sees only its own namespace.\n\nExample:\n  cluster-ctl namespace ls acme --enc json",
		Action: func(c *cli.Context) error {
			if c.NArg() == 0 {
				return show.List(&p.Screen, p.cluster.Namespaces(c.Context), show.NamespaceListing())
			}
			name, err := namespaceArg(c)
			if err != nil {
				return err
			}
			namespace, err := p.cluster.Namespace(c.Context, name)
			return p.printNamespace(namespace, err)
		},
	})
}

func (p *program) printChangedNamespace(change api.NamespaceChange, namespace api.Namespace, err error) error {
	if err == nil {
		p.warn(ops.NamespaceWarning(ops.NamespaceRequest{Change: change}, namespace))
	}
	return p.printNamespace(namespace, err)
}

func (p *program) printNamespace(namespace api.Namespace, err error) error {
	if err != nil {
		return err
	}
	return show.List(&p.Screen, show.Values(namespace), show.NamespaceListing())
}

func namespaceRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "rm",
		Usage:     "Remove a namespace with its tokens, webhooks and usage history",
		ArgsUsage: "NAME",
		Description: "Fails if the namespace has pins (also in its trash), follows or a publication, " +
			"unless --force is set. Content that other namespaces have pinned stays. If you " +
			"need the usage history for billing, first save the output of 'cluster-ctl usage --namespace NAME'.\n\n" +
			"Example:\n  cluster-ctl namespace rm acme --force",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "force", Usage: "first unpin everything in the namespace, including protected pins, and purge its trash"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "confirm --force without prompting"},
		},
		Action: func(c *cli.Context) error {
			name, err := namespaceArg(c)
			if err != nil {
				return err
			}
			if name == api.DefaultNamespace {
				return usagef("the default namespace cannot be removed")
			}
			if c.Bool("force") && !c.Bool("yes") {
				if err := p.confirmNamespaceRemoval(c, name); err != nil {
					return err
				}
			}
			before, _ := p.cluster.Namespace(c.Context, name) // the removal reports any error
			if err := p.cluster.RemoveNamespace(c.Context, name, c.Bool("force")); err != nil {
				return err
			}
			if before.Suspension.SitesOffline {
				p.warn("the content of its offline sites is served by CID, and by peers of release 0.5 also by name, until 'cluster-ctl ipfs gc' deletes it")
			}
			return show.One(&p.Screen, map[string]string{"removed": name}, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "removed namespace %s\n", name)
			})
		},
	}
}

// confirmNamespaceRemoval returns nil if the user agrees to unpin everything in a namespace.
func (p *program) confirmNamespaceRemoval(c *cli.Context, name string) error {
	namespace, err := p.cluster.Namespace(c.Context, name)
	if err != nil {
		return err
	}
	warning := fmt.Sprintf("--force unpins everything in the namespace %s (%s)", name, show.NamespaceContent(namespace.Usage))
	if namespace.Trash != (api.Trash{}) {
		warning += fmt.Sprintf(" and purges its trash (%s), so nothing can be restored", show.TrashContent(namespace.Trash.Pins, namespace.Trash.Bytes))
	}
	if !p.interactive {
		return usagef("%s; add --yes to confirm without a prompt", warning)
	}
	if !p.askToContinue(warning) {
		return usagef("not confirmed; nothing was removed")
	}
	return nil
}

func namespaceArg(c *cli.Context) (string, error) {
	name, err := oneArg(c, "namespace name")
	if err != nil {
		return "", err
	}
	if err := api.ValidateNamespace(name); err != nil {
		return "", usagef("%v", err)
	}
	return name, nil
}

func namespaceSettingFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "max-bytes", Usage: "limit the total `SIZE` of the pins, such as 10GiB, not counting replicas (0: no limit)"},
		&cli.StringFlag{Name: "max-pins", Usage: "limit the `NUMBER` of pins (0: no limit)"},
		&cli.StringFlag{Name: "max-pending", Usage: "limit the `NUMBER` of pins whose content is not complete yet (0: no limit)"},
		&cli.StringFlag{Name: "max-rate", Usage: "limit the `NUMBER` of requests per second on each peer (0: no limit)"},
		&cli.StringFlag{Name: "max-replication", Usage: "limit the replication `FACTOR` of a pin (0: no limit)"},
		&cli.BoolFlag{Name: "unpin-guard", Usage: "require confirmation of mass unpins; --unpin-guard=false turns that off"},
		&cli.StringFlag{Name: "trash", Usage: "keep unpinned pins for `DURATION`, such as 7d, for 'cluster-ctl trash restore' (0: no trash); " +
			"they count toward the quota, and those already in the trash keep their time"},
		&cli.StringFlag{Name: "erasure", Usage: "store large new pins in erasure code `K+M`, such as 4+2, unless they ask for a form, " +
			"replication or holders (off: in whole copies)"},
		&cli.StringFlag{Name: "erasure-min-size", DefaultText: "64MiB", Usage: "the `SIZE` from which --erasure applies"},
		&cli.StringFlag{Name: "erasure-allowed", DefaultText: "any", Usage: "the erasure `CODES` that tokens without the scope admin may ask " +
			"for besides that of --erasure, such as 4+2,8+3, or none or any; existing pins keep their code"},
	}
}

// parseNamespaceChange parses the NAME argument and the flags of namespaceSettingFlags.
func parseNamespaceChange(c *cli.Context) (name string, change api.NamespaceChange, err error) {
	if name, err = namespaceArg(c); err != nil {
		return "", change, err
	}
	if c.IsSet("erasure") {
		if change.Erasure, err = ops.ParseDefaultErasure(c.String("erasure")); err != nil {
			return "", change, usagef("--erasure: %v, or off", err)
		}
	}
	if c.IsSet("erasure-allowed") {
		codes, err := defaultcode.ParseAllowed(c.String("erasure-allowed"))
		if err != nil {
			return "", change, usagef("--erasure-allowed: %v", err)
		}
		change.ErasureAllowed = &codes
	}
	if c.IsSet("trash") {
		seconds, err := ops.ParseTrashRetention(c.String("trash"))
		if err != nil {
			return "", change, usagef("--trash: %v", err)
		}
		change.TrashSeconds = &seconds
	}
	if c.IsSet("unpin-guard") {
		change.UnpinGuard = new(c.Bool("unpin-guard"))
	}
	return name, change, cmp.Or(sizeSetting(c, "max-bytes", &change.MaxBytes), sizeSetting(c, "erasure-min-size", &change.ErasureMinSize),
		limitFlag(c, "max-pins", &change.MaxPins), limitFlag(c, "max-pending", &change.MaxPending),
		limitFlag(c, "max-rate", &change.MaxRate), limitFlag(c, "max-replication", &change.MaxReplication))
}

// sizeSetting parses a flag into setting, if it is set.
func sizeSetting(c *cli.Context, name string, setting **uint64) error {
	if !c.IsSet(name) {
		return nil
	}
	size, err := syntax.Size(c.String(name))
	if err != nil {
		return usagef("--%s: %v", name, err)
	}
	*setting = &size
	return nil
}

// limitFlag parses a flag into limit, if it is set.
func limitFlag[T uint32 | uint64](c *cli.Context, name string, limit **T) error {
	if !c.IsSet(name) {
		return nil
	}
	n, err := strconv.ParseUint(c.String(name), 10, 64)
	if err != nil || uint64(T(n)) != n {
		return usagef("--%s: %q is not a number from 1 to %d, or 0 for no limit", name, c.String(name), ^T(0))
	}
	*limit = new(T(n))
	return nil
}
