package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

func denyRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "rm",
		Usage:     "Remove the rule that denies a CID, URL, name, domain or path",
		ArgsUsage: "ADDRESS",
		Description: "Content that is still stored is served again. Removed pins do not return. For a name, a domain or a path below one, " +
			"it removes the rules that were added for that address, even if the site has changed.\n\nExample:\n  cluster-ctl deny rm CID",
		Action: withAddress(func(c *cli.Context, address reported.Address) error {
			if p.deniedAsSite(c.Context, address) {
				address = reported.Address{Path: address.Site}
			}
			if isMutable(address.Path) {
				return p.allowSite(c, address)
			}
			target, err := p.denyTarget(c, address)
			if err != nil {
				return err
			}
			if isMutable(target.Path) { // a download link for a name
				return p.allowSite(c, reported.Address{Path: target.Path})
			}
			return p.allowDirectory(c.Context, target.Cid)
		}),
	}
}

// deniedAsSite reports whether a URL that looks like a gateway's was denied as the page of a site.
func (p *program) deniedAsSite(ctx context.Context, address reported.Address) bool {
	if address.Site == "" {
		return false
	}
	for rule, err := range p.cluster.DenyRules(ctx) {
		if err != nil || addedFor(rule, address.Site) {
			return true // allowSite reports the error
		}
	}
	return false
}

// allowSite removes the rules that were added for a mutable address, whatever it points to now.
func (p *program) allowSite(c *cli.Context, address reported.Address) error {
	var rules []api.DenyRule
	var nameHash string
	if name := address.Name(); name != "" {
		nameHash = string(reported.RuleCid(name).Hash())
	}
	for rule, err := range p.cluster.DenyRules(c.Context) {
		if err != nil {
			return err
		}
		if string(rule.Cid.Hash()) == nameHash || addedFor(rule, address.Path) || addedFor(rule, address.Literal) {
			rules = append(rules, rule)
		}
	}
	for _, rule := range rules {
		if err := p.removeDenyRule(c.Context, rule); err != nil {
			return err
		}
	}
	if target, err := p.cluster.DenyTarget(c.Context, c.Args().First()); err == nil { // it may no longer resolve
		if found, err := p.cluster.Claimants(c.Context, target.Cid); err == nil && found.Rule != nil && !addedFor(*found.Rule, target.Path) {
			p.Notef("its current content stays denied (%s); to allow that too, run: cluster-ctl deny rm %s", show.Name(found.Rule.Reason), target.Cid)
		}
	}
	if len(rules) == 0 {
		return api.Errorf(api.CodeNotFound, "no rule was added only for %q; find the CID with 'cluster-ctl deny ls'", address.Path)
	}
	return nil
}

func (p *program) removeDenyRule(ctx context.Context, rule api.DenyRule) error {
	err := p.cluster.RemoveDenyRule(ctx, rule.Cid)
	return printResult(&p.Screen, map[string]api.Cid{"removed": rule.Cid}, err, func(w io.Writer, _ map[string]api.Cid) {
		fmt.Fprintf(w, "removed the deny rule for %s\n", cmp.Or(show.Name(rule.Name), rule.Cid.String()))
	})
}
