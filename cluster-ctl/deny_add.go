package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// denySearchTime is how long 'deny add' looks for further pins.
const denySearchTime = 5 * time.Second

func denyAddCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "Block a reported CID, URL, name, domain or path, and show who stores it",
		ArgsUsage: "ADDRESS",
		Description: "Every peer stops serving and pinning the file or directory at ADDRESS, under any CID with the same hash. A name or " +
			"domain, or a directory below one, is denied too, whatever it points to later. So is a directory's index.html, unless " +
			"ADDRESS is a CID. The URL is never requested. Existing pins stay until " +
			"'cluster-ctl deny unpin'. Adding a rule again changes its reason.\n\n" +
			"Example:\n  cluster-ctl deny add --reason phishing 'hxxps://shop[.]example/login.html'",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "reason", Usage: "record `TEXT` as the reason, for administrators only (required)"},
			&cli.BoolFlag{Name: "dry-run", Usage: "change nothing; show what would be denied, and who stores it"},
		},
		Action: withAddress(p.denyAddress),
	}
}

// denial is the result of 'deny add'. After a dry run it has no rules.
type denial struct {
	*api.DenyRule
	NameRule *api.DenyRule `json:"name_rule,omitempty"`
	directoryDenial
	Target     api.DenyTarget `json:"target"`
	Claims     []api.Claimant `json:"claims"`
	Namespaces []string       `json:"namespaces"`
	Complete   bool           `json:"complete"` // all pins were searched
}

func (p *program) denyAddress(c *cli.Context, address reported.Address) (err error) {
	dryRun := c.Bool("dry-run")
	if c.String("reason") == "" && !dryRun {
		return usagef("--reason is required, such as --reason 'complaint 1234'")
	}
	var d denial
	if d.Target, err = p.denyTarget(c, address); err != nil {
		return err
	}
	if !dryRun {
		if err := p.addDenyRules(c.Context, &d, c.String("reason")); err != nil {
			return err
		}
	}
	if !givenCid(c, address) {
		d.directoryDenial = p.inspectDirectory(c.Context, d.Target)
	}
	if !dryRun {
		if err := p.addDirectoryRules(c.Context, &d, c.String("reason")); err != nil {
			return err
		}
	}
	// A script that denies CIDs expects only the rule, and no delay even on a terminal.
	quick := givenCid(c, address) && !dryRun
	if quick && p.Width() == 0 {
		return show.One(&p.Screen, *d.DenyRule, show.DenyRule)
	}
	p.findCustomers(c.Context, &d, quick)
	return show.One(&p.Screen, d, func(w io.Writer, d denial) {
		d.writeRules(w)
		d.directoryDenial.write(w, dryRun)
		d.writeCustomers(w)
	})
}

func (p *program) addDenyRules(ctx context.Context, d *denial, reason string) error {
	if name := d.Target.Name; name != "" {
		switch rule, err := p.cluster.DenyName(ctx, name, reason); api.CodeOf(err) {
		case "":
			d.NameRule = &rule
		case api.CodeUnsupported: // a takedown cannot wait for the end of an upgrade
			p.Notef("only the current content of %s can be denied, not the name: %v", name, err)
		default:
			return err
		}
	}
	switch rule, err := p.cluster.Deny(ctx, d.Target.Cid, p.withOrigin(ctx, reason, d.Target)); {
	case err == nil:
		d.DenyRule = &rule
	case d.NameRule == nil:
		return err
	case api.CodeOf(err) == api.CodeInvalid: // the site is empty
		p.Notef("denied only the name: %v", err)
	default:
		return fmt.Errorf("denied the name %s, but not its content: %w", d.Target.Name, err)
	}
	return nil
}

// findCustomers cannot fail the command, because the rules are in effect.
func (p *program) findCustomers(ctx context.Context, d *denial, quick bool) {
	d.Claims, d.Namespaces = []api.Claimant{}, append([]string{}, d.Target.Owners...)
	if d.DenyRule == nil && d.NameRule != nil { // unrelated customers pin empty content
		d.Complete = true
		return
	}
	d.Complete = p.addClaims(ctx, d, claimSearch{p: p, target: d.Target, quick: quick, limit: denySearchTime})
	if d.Page.Defined() { // other customers may have the same page in another directory
		d.Complete = p.addClaims(ctx, d, claimSearch{p: p, target: api.DenyTarget{Cid: d.Page}, limit: denySearchTime}) && d.Complete
	}
	slices.Sort(d.Namespaces)
	d.Namespaces = slices.Compact(d.Namespaces)
}

// addClaims adds the claims that a search finds and d lacks. It reports whether all pins were searched.
func (p *program) addClaims(ctx context.Context, d *denial, search claimSearch) (complete bool) {
	listed := map[api.Claimant]bool{}
	for _, claim := range d.Claims {
		claim.Contains, claim.Created = false, time.Time{}
		listed[claim] = true
	}
	for claim, err := range search.claims(ctx) {
		if err != nil {
			p.Notef("cannot list all pins with this content: %v", err)
			break
		}
		key := claim
		if key.Contains, key.Created = false, (time.Time{}); !listed[key] {
			d.Claims, d.Namespaces = append(d.Claims, claim), append(d.Namespaces, claim.Namespace)
		}
	}
	return search.complete()
}

func (d denial) writeRules(w io.Writer) {
	if d.DenyRule == nil && d.NameRule == nil {
		fmt.Fprintf(w, "would deny %s\n", d.Target.Cid)
		if d.Target.Name != "" {
			fmt.Fprintf(w, "would deny %s\n", show.Name(d.Target.Name))
		}
		return
	}
	if d.DenyRule != nil {
		show.DenyRule(w, *d.DenyRule)
	}
	if d.NameRule != nil {
		show.DenyRule(w, *d.NameRule)
	}
}

func (d denial) writeCustomers(w io.Writer) {
	for _, owner := range d.Target.Owners {
		fmt.Fprintf(w, "%s | owns the reported name or link\n", show.Name(owner))
	}
	for _, claim := range d.Claims {
		show.Claimant(w, claim)
	}
	fmt.Fprintf(w, "customers: %s\n", cmp.Or(show.Name(strings.Join(d.Namespaces, ", ")), "none found"))
	if len(d.Namespaces) > 1 {
		fmt.Fprintln(w, "a rule blocks this content for all of them; check that it is not a harmless file that they share")
	}
	if !d.Complete {
		fmt.Fprintf(w, "not all pins were searched; for the others, run: cluster-ctl deny claims --search %s\n", cmp.Or(d.Page, d.Target.Cid))
	}
}
