package model

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// takedownKinds are the operator's answers to an abuse report. Each step undoes its change, or removes the customer.
func takedownKinds() []kind {
	drawName := func(g generator, s *Step) { s.Name = oneOf(g.rng, "prod", "stage") }
	mayPublish := func(r *run, s Step) bool { return s.Namespace != api.DefaultNamespace && r.covers(s.Item) }
	return []kind{
		{name: "sites offline", feature: names, weight: 4, routes: []string{"POST /namespaces/{name}/suspend-sites"},
			draw: func(g generator, s *Step) { drawName(g, s); s.Force = g.chance(75) }, possible: mayPublish, perform: (*run).suspendSites},
		{name: "deny name", feature: names, weight: 3, routes: []string{"POST /deny-name"},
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

// refusesSite reports whether a gateway refuses a name or a path below one itself. err is the result of the read.
func refusesSite(e Endpoint, path string) (refused bool, err error) {
	var page []byte
	err = attempt(func(ctx context.Context) (err error) {
		page, err = Gateway(ctx, e, path+"?format=raw")
		return err
	})
	return api.CodeOf(err) == api.CodeGone && strings.Contains(string(page), path), err
}

// awaitSite waits until a gateway refuses a name or a path itself, or no longer does. Its content may be denied or lost.
func (r *run) awaitSite(s Step, name string, refused bool) {
	r.await(func() *Failure {
		refuses, err := refusesSite(r.endpoint(), name)
		if refuses == refused {
			return nil
		}
		if r.heal(); refused {
			return r.failure(Permitted, s.id(), "a gateway does not refuse %s: %v", name, err)
		}
		return r.failure(Unreadable, s.id(), "a gateway still refuses %s: %v", name, err)
	})
}

// suspendSites takes a customer's sites offline. With Force it then removes the customer instead of resuming it.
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
	if s.Force {
		r.recreateNamespace(s)
		r.checkStaysOffline(s, name)
		return
	}
	r.insist(func(ctx context.Context) error { return ignore(r.admin("").ResumeNamespace(ctx, s.Namespace)) })
	r.awaitLeader() // a peer that is cut off would go on refusing the tokens
	r.awaitSite(s, name, false)
	time.Sleep(time.Second) // until every peer accepts the tokens
}

// checkStaysOffline checks that every gateway refuses the name of a removed customer, although its last record is
// valid and a new customer has its namespace's name.
func (r *run) checkStaysOffline(s Step, name string) {
	r.awaitLeader() // a peer that has missed the removal would refuse it too
	for _, p := range r.live {
		r.await(func() *Failure {
			refused, err := refusesSite(r.driver.Endpoint(p), name)
			if err == nil {
				r.fail(Permitted, s.id(), "peer%d serves %s since its namespace was removed", p.Number, name)
			}
			if !refused {
				return r.failure(Permitted, s.id(), "peer%d no longer refuses %s: %v", p.Number, name, err)
			}
			return nil
		})
	}
	r.result.Reached[checkPrefix+"removed site"]++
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
	allow := r.denySite(name)
	r.awaitSite(s, name, true)
	allow()
	r.awaitSite(s, name, false)
	r.denyPath(s, name)
}

// denySite adds a rule for a name or a path below one, and returns a function that removes it.
func (r *run) denySite(path string) (allow func()) {
	rule := ask(r, func(ctx context.Context) (api.DenyRule, error) { return r.admin("").DenyName(ctx, path, "phishing") })
	return func() {
		r.insist(func(ctx context.Context) error { return absent(r.admin("").RemoveDenyRule(ctx, rule.Cid)) })
	}
}

// denyPath checks that a rule covers a path and all below it, also in the next version of the site, and nothing else.
// site1 and site2 have a file at that path, and the other items nothing.
func (r *run) denyPath(s Step, name string) {
	path := name + "/b"
	allow := r.denySite(path)
	r.awaitSite(s, path, true)
	if s.Item = oneOf(r.rng, r.Items...); r.covers(s.Item) && r.variant == nil { // variants may cover different items
		r.publish(s)
	}
	r.awaitLeader() // every peer then has the rule
	r.awaitSite(s, path, true)
	r.awaitSite(s, path+"/new.css", true)
	r.awaitSite(s, name, false)
	r.awaitSite(s, path+"c", false)
	allow()
	r.awaitSite(s, path, false)
	r.result.Reached[checkPrefix+"denied path"]++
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
