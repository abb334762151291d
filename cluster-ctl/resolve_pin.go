package main

import (
	"context"
	"iter"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/cidform"
)

// pinSelector is a flag whose value is the name of an existing pin. Shells complete it.
type pinSelector struct{ *cli.StringFlag }

// pinNameFlag returns the flag with which pinArg and pathArg accept a name instead of an argument.
func pinNameFlag() cli.Flag {
	return pinSelector{&cli.StringFlag{Name: "name", Aliases: []string{"n"},
		Usage: "use the pin named `NAME` instead of a CID; fails if several pins have that name"}}
}

// namesPin reports whether the command line has an argument or the flag of pinNameFlag.
func namesPin(c *cli.Context) bool { return c.Args().Present() || c.IsSet("name") }

// pinArg returns the CID that the command's only argument or --name identifies.
func (p *program) pinArg(c *cli.Context) (api.Cid, error) {
	if !c.IsSet("name") {
		return cidArg(c)
	}
	return namedPin(c, p.cluster)
}

// namedPin resolves a --name that replaces the command's argument.
func namedPin(c *cli.Context, cluster *client.Client) (api.Cid, error) {
	if c.Args().Present() {
		return api.Cid{}, errNameAndArg(c)
	}
	return findPin(c.Context, cluster, c.String("name"))
}

func errNameAndArg(c *cli.Context) error {
	return usagef("specify either --name or the argument %q, not both", c.Args().First())
}

// resolvePin returns the CID of the only pin of the namespace that has the name.
func (p *program) resolvePin(ctx context.Context, name string) (api.Cid, error) {
	return findPin(ctx, p.cluster, name)
}

// upToDate returns a client whose reads include every acknowledged write. A command that changes a pin
// uses it to resolve the name, because a peer that is behind can miss that the name is ambiguous.
func (p *program) upToDate() *client.Client {
	return p.cluster.Reading(api.ReadPoint{Consistent: true})
}

func findPin(ctx context.Context, cluster *client.Client, name string) (api.Cid, error) {
	return onlyPinNamed(name, "cluster-ctl pin ls", cluster.Allocations(ctx, api.PinFilter{Name: name, Limit: maxCandidates + 1}))
}

// onlyPinNamed returns the CID of the only result of a search for name. Errors recommend listCommand.
func onlyPinNamed(name, listCommand string, pins iter.Seq2[api.Pin, error]) (api.Cid, error) {
	if name == "" { // as from an unset shell variable; an empty filter would select every pin
		return api.Cid{}, usagef("the name of the pin is empty")
	}
	var found api.Cid
	var lines []string
	for pin, err := range pins {
		switch {
		case err != nil:
			return api.Cid{}, err
		case pin.Name != name:
			return api.Cid{}, api.Errorf(api.CodeUnsupported, "the peer cannot search pins by name; give the CID")
		case len(lines) < maxCandidates:
			found, lines = pin.Cid, append(lines, describePin(pin))
		case len(lines) == maxCandidates:
			lines = append(lines, "and more; '"+listCommand+"' lists them")
		}
	}
	switch len(lines) {
	case 0:
		return api.Cid{}, api.Errorf(api.CodeNotFound, "no pin is named %q; '%s' lists the pins", name, listCommand)
	case 1:
		return found, nil
	}
	return api.Cid{}, usagef("several pins are named %q; give the CID of one:\n%s", name, strings.Join(lines, "\n"))
}

func describePin(pin api.Pin) string {
	if pin.Timestamp.IsZero() {
		return pin.Cid.String()
	}
	return pin.Cid.String() + "  " + pin.Timestamp.UTC().Format(time.DateOnly+" 15:04Z")
}

// hintOtherForms warns of the CIDs on the command line that are pinned only under their other version.
// It checks the first few, because each costs a request.
func (p *program) hintOtherForms(ctx context.Context) {
	if p.cluster == nil || p.JSON {
		return
	}
	checked := 0
	for _, arg := range p.args {
		if c, err := reported.Cid(arg); err == nil && c.Defined() && checked < maxCandidates {
			checked++
			p.warn(cidform.Hint(ctx, p.cluster, c))
		}
	}
}
