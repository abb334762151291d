package model

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// takedownKinds are the operator's answers to an abuse report. Each step undoes its change.
func takedownKinds() []kind {
	drawName := func(g generator, s *Step) { s.Name = oneOf(g.rng, "prod", "stage") }
	mayPublish := func(r *run, s Step) bool { return s.Namespace != api.DefaultNamespace && r.covers(s.Item) }
	return []kind{
		{name: "sites offline", feature: names, weight: 1, routes: []string{"POST /namespaces/{name}/suspend-sites"},
			draw: drawName, possible: mayPublish, perform: (*run).suspendSites},
		{name: "deny name", feature: names, weight: 1, routes: []string{"POST /deny-name"},
			draw: drawName, possible: mayPublish, perform: (*run).denyName},
		{name: "find block", feature: denials, weight: 2, perform: (*run).findBlock,
			possible: func(r *run, s Step) bool {
				return r.isReadable(s.id()) && !r.claims[s.id()].direct && len(r.pool[s.Item].blocks) > 1
			}},
	}
}

// publishedSite publishes the step's item, and returns the name if that has succeeded.
func (r *run) publishedSite(s Step) (name string, published bool) {
	if r.publish(s); r.sites.names[s.nameID()] == "" {
		return "", false
	}
	return r.createName(s).Name, true
}

// awaitSite waits until a gateway refuses a name itself, or no longer does. Its content may be denied or lost.
func (r *run) awaitSite(s Step, name string, refused bool) {
	r.await(func() *Failure {
		var page []byte
		err := attempt(func(ctx context.Context) (err error) {
			page, err = Gateway(ctx, r.endpoint(), name+"?format=raw")
			return err
		})
		if refused == (api.CodeOf(err) == api.CodeGone && strings.Contains(string(page), name)) {
			return nil
		}
		if r.heal(); refused {
			return r.failure(Permitted, s.id(), "a gateway does not refuse %s: %v", name, err)
		}
		return r.failure(Unreadable, s.id(), "a gateway still refuses %s: %v", name, err)
	})
}

func (r *run) suspendSites(s Step) {
	name, published := r.publishedSite(s)
	if !published {
		return
	}
	var export []byte
	if !r.faulty { // an export needs the latest pinset, and the fault should meet the suspension
		r.catchUp()
		export = ask(r, func(ctx context.Context) ([]byte, error) { return r.driver.Export(ctx, r.live[0]) })
	}
	r.insist(func(ctx context.Context) error { return ignore(r.admin("").SuspendSites(ctx, s.Namespace, "phishing")) })
	r.awaitSite(s, name, true)
	if export != nil {
		r.checkReplaceLeavesOffline(s, export)
	}
	r.insist(func(ctx context.Context) error { return ignore(r.admin("").ResumeNamespace(ctx, s.Namespace)) })
	r.awaitLeader() // a peer that is cut off would go on refusing the tokens
	r.awaitSite(s, name, false)
	time.Sleep(time.Second) // until every peer accepts the tokens
}

// checkReplaceLeavesOffline plans an import with --replace of an export from just before the suspension. A plan
// may be refused, for example if the cluster has too few peers for a saved erasure code.
func (r *run) checkReplaceLeavesOffline(s Step, export []byte) {
	var removed int
	err := attempt(func(ctx context.Context) (err error) {
		removed, err = r.driver.PlanReplace(ctx, r.live[0], export)
		return err
	})
	if r.notef("  plan of --replace: %v", err); err == nil && removed > 0 {
		r.fail(Permitted, s.id(), "an import with --replace would remove %d records of the suspension", removed)
	}
}

func (r *run) denyName(s Step) {
	name, published := r.publishedSite(s)
	if !published {
		return
	}
	rule := ask(r, func(ctx context.Context) (api.DenyRule, error) { return r.admin("").DenyName(ctx, name, "phishing") })
	r.awaitSite(s, name, true)
	r.insist(func(ctx context.Context) error { return absent(r.admin("").RemoveDenyRule(ctx, rule.Cid)) })
	r.awaitSite(s, name, false)
}

// findBlock checks that the search for a block of a readable claim finds that claim, whatever its form.
func (r *run) findBlock(s Step) {
	item := r.pool[s.Item]
	block := api.NewCid(oneOf(r.rng, item.blocks[1:]...).Cid())
	isClaim := func(c api.Claimant) bool { return c.Namespace == s.Namespace && c.Cid == item.cid() }
	r.awaitRead(s.id(), "a search", func(ctx context.Context) error {
		for report, err := range r.reader("").SearchClaims(ctx, block, api.Cid{}) {
			if err != nil || slices.ContainsFunc(report.Claims, isClaim) {
				return err
			}
		}
		return api.Errorf(api.CodeNotFound, "it does not find the block %s", block)
	})
	r.result.Reached[stepPrefix+s.Kind]++
}
