package model

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// pinKinds are the steps that pin, unpin and convert by CID.
func pinKinds() []kind {
	return []kind{
		{name: "pin", weight: 5, routes: []string{"POST /pins/{cid}"}, draw: drawPin, perform: (*run).pin},
		{name: "unpin", weight: 8, routes: []string{"DELETE /pins/{cid}"}, draw: drawUnpin, possible: isPinned, perform: (*run).unpinItem},
		{name: "convert", feature: forms, weight: 4, routes: []string{"POST /pins/{cid}/convert"},
			draw: func(g generator, s *Step) { s.Form = g.form() }, possible: isPinned, perform: (*run).convertItem},
		{name: "bulk", feature: apis, weight: 2, routes: []string{"POST /pins"}, perform: (*run).bulk,
			draw:     func(g generator, s *Step) { drawPin(g, s); s.Old = oneOf(g.rng, g.Items...) },
			possible: func(_ *run, s Step) bool { return s.Old != s.Item }},
		{name: "ipfs pin add", feature: apis, weight: 1, routes: []string{"proxy POST /api/v0/pin/add"}, perform: (*run).proxyPin,
			possible: func(r *run, s Step) bool { return r.covers(s.Item) && !r.denied[s.Item] && !r.minimumNeedsPeers(s) }},
		{name: "ipfs pin rm", feature: apis, weight: 1, routes: []string{"proxy POST /api/v0/pin/rm"}, possible: mayUnpinAll, perform: (*run).proxyUnpin},
		{name: "ipfs pin update", feature: apis, weight: 3, routes: []string{"proxy POST /api/v0/pin/update"},
			draw: func(g generator, s *Step) { s.Old = oneOf(g.rng, g.Items...) }, possible: mayUpdate, perform: (*run).proxyUpdate},
	}
}

func drawPin(g generator, s *Step) {
	g.options(s)
	g.origin(s)
	s.Direct = g.has(lifetimes) && s.Form == "" && g.chance(25)
	s.Amend = g.chance(70)
}

func drawUnpin(g generator, s *Step) {
	if s.Force = g.has(lifetimes) && g.chance(50); g.has(lifetimes) && s.By != operator && g.chance(10) {
		s.By = uploader
	}
}

func isPinned(r *run, s Step) bool { return r.exists(pinsOf(s.Namespace, s.Item)) }

// id returns the ordinary pin of a step.
func (s Step) id() claimID { return claimID{namespace: s.Namespace, item: s.Item} }

// smallestShard is the least that the operator can ask for.
const smallestShard = 64 << 10

// prepare returns the options of a step, and its request for the model.
func (r *run) prepare(s Step) (api.PinOptions, request) {
	req := request{claimID: s.id(), want: claimOf(s, r.now()), namesCopies: s.Max != 0 || s.code() != "",
		mayUnpin: s.By != uploader, force: s.Force, offered: s.Outside, calm: !r.shaken && len(r.dead)+len(r.draining)+r.losses == 0}
	o := api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: s.Min, ReplicationFactorMax: s.Max, Protect: s.Protect,
		ExpireAt: req.want.until, Shard: s.Form == "shards", Erasure: s.code()}
	req.amends = s.Amend
	req.bare = s.Max == 0 && s.Form == "" && s.For == 0 && !s.Protect && !s.Direct && !s.Outside && !s.Everywhere
	if s.Direct {
		o.Mode = api.ModeDirect
	}
	if s.Everywhere {
		o.ReplicationFactorMin, o.ReplicationFactorMax = api.Everywhere, api.Everywhere
	}
	if s.Form != "" && s.By == operator {
		o.ShardSize = smallestShard
	}
	if s.Outside {
		r.offered[s.Item] = true
		o.Origins = r.offer()
	}
	return o, req
}

// offer has the outside node serve the offered items, and the target of the feed.
func (r *run) offer() []multiaddr.Multiaddr {
	var content []blocks.Block
	for _, name := range append(slices.Sorted(maps.Keys(r.offered)), r.sites.feed.target) {
		if name != "" {
			content = append(content, r.pool[name].blocks...)
		}
	}
	r.striking.Wait()
	return r.driver.Offer(content)
}

// record applies an acknowledged request to the model.
func (r *run) record(req request) {
	req.peers = len(r.live)
	r.promises.write(req, r.began)
}

// writeClaim is write for a request that makes a claim, which no denied item may get.
func (r *run) writeClaim(req *request, do func(context.Context) error) bool {
	accepted := r.write(func(ctx context.Context) error {
		err := do(ctx)
		if err != nil && !r.isRefusal(err) && r.drainBreaksMinimum(req.claimID) {
			r.cancelDrain()
		}
		return err
	}, func() { r.record(*req) })
	if accepted && r.denied[req.item] {
		r.fail(Permitted, req.claimID, "%s is denied, and was pinned", req.item)
	}
	return accepted
}

func (r *run) warns(warning string) bool {
	if warning != "" {
		r.notef("  warning: %s", warning)
	}
	return warning != ""
}

func (r *run) pin(s Step) {
	options, req := r.prepare(s)
	r.writeClaim(&req, func(ctx context.Context) error {
		result, err := r.rest(s).Repin(ctx, r.pool[s.Item].cid().String(), options, api.Reset{All: !s.Amend}, s.Force)
		req.warned = err != nil || r.warns(result.Warning)
		return err
	})
}

func (r *run) unpinItem(s Step) {
	r.write(func(ctx context.Context) error {
		return ignore(r.rest(s).UnpinPath(ctx, r.pool[s.Item].cid().String(), client.UnpinOptions{Force: s.Force}))
	}, func() { r.unpinClaims(s) })
}

// unpinClaims removes the claims that the caller of an unpin may remove.
func (r *run) unpinClaims(s Step) {
	for _, id := range r.ids(pinsOf(s.Namespace, s.Item)) {
		switch c := r.claims[id]; {
		case s.By == uploader, c.protected && !s.Force && !c.doubt, id.is(byName):
		case id.is(byFollow), id.is(byKeeping) && r.sites.followers[s.Namespace]: // the next check pins it again
			c.doubt = true
			c.takeForms(c.forms|whole, true)
			r.claims[id] = c
		default:
			r.unpin(id, r.began)
		}
	}
}

func (r *run) convertItem(s Step) {
	id, size := r.pool[s.Item].cid(), uint64(0)
	if s.By == operator && r.Property != SameInEveryForm { // shards cannot get another size
		size = smallestShard
	}
	uncoded := false // the pin may still be pending, and gets its namespace's code with its size
	r.write(func(ctx context.Context) error {
		switch s.Form {
		case "whole":
			pin, err := r.rest(s).Unshard(ctx, id)
			uncoded = pin.Sharding == nil && r.coded[s.Namespace]
			return err
		case "shards":
			return ignore(r.rest(s).Shard(ctx, id, size))
		}
		return ignore(r.rest(s).ErasureCode(ctx, id, s.code(), size))
	}, func() {
		own := pinsOf(s.Namespace, s.Item)
		due := r.formsOf(own) & formNamed(string(defaultCode))
		if r.convert(s); uncoded {
			r.allowForms(own, due)
		}
	})
}

// bulk pins one item and unpins another in one request.
func (r *run) bulk(s Step) {
	options, req := r.prepare(s)
	lines := []api.BulkLine{{Line: 1, Cid: r.pool[s.Item].cid(), Options: options, Reset: api.Reset{All: !s.Amend}, Force: s.Force},
		{Line: 2, Cid: r.pool[s.Old].cid(), Unpin: true, Force: s.Force}}
	refused := map[int]bool{}
	unsure, err := r.send(func(ctx context.Context) error {
		for result, err := range r.rest(s).Bulk(ctx, slices.Values(lines), fmt.Sprint("step-", s.Seed)) {
			if err != nil {
				return err
			}
			req.warned = req.warned || r.warns(result.Warning())
			if refused[result.Line] = result.Err != nil; result.Err != nil && !r.isRefusal(result.Err) {
				return result.Err
			} else if result.Err != nil {
				r.answers.refusals = append(r.answers.refusals, fmt.Sprint(api.CodeOf(result.Err), " in line ", result.Line))
			}
		}
		return nil
	})
	old := s
	old.Item = s.Old
	r.expire(r.now())
	for i, apply := range []func(){func() { r.record(req) }, func() { r.unpinClaims(old) }} {
		switch {
		case unsure: // the lines may have been applied in another order
			r.maybe(apply)
		case err == nil && !refused[i+1]:
			apply()
			r.result.Reached[stepPrefix+s.Kind]++
		}
	}
}

// The proxy reports a refusal like any other error, so its steps send only what must succeed.

// minimumNeedsPeers reports whether a namespace's own code may stay below its minimum until a lost peer is replaced.
// A write that brings no blocks must then not be acknowledged (INV-COPIES).
func (r *run) minimumNeedsPeers(s Step) bool {
	return r.exists(func(id claimID, c claim) bool {
		return pinsOf(s.Namespace, s.Item)(id, c) && max(c.needs, s.Min) > 1 && r.lacksPeersFor(c.forms)
	})
}

func (r *run) proxyPin(s Step) {
	_, req := r.prepare(s)
	req.merges, req.stores = true, 1
	r.writeClaim(&req, func(ctx context.Context) error {
		return ignore(r.ipfs(ctx, r.endpoint(), s, "pin/add", url.Values{"arg": {r.pool[s.Item].cid().String()}}, nil))
	})
}

// mayUnpinAll reports whether the step's item has only an ordinary pin, which is certain, lasting and unprotected.
func mayUnpinAll(r *run, s Step) bool {
	c, exists := r.claims[s.id()]
	return exists && !c.doubt && !c.protected && !c.loose && !c.direct && c.until.IsZero() && len(r.ids(pinsOf(s.Namespace, s.Item))) == 1
}

// once sends a command that fails if it is repeated after it has taken effect.
func (r *run) once(do func(context.Context) error, apply func()) {
	err := attempt(do)
	if r.expire(r.now()); err == nil {
		apply()
		r.result.Reached[stepPrefix+r.step.Kind]++
		return
	}
	r.notef("  %v", err)
	r.answers.refusals = append(r.answers.refusals, string(api.CodeOf(err)))
	r.maybe(apply)
	r.heal()
	time.Sleep(5 * time.Second) // until the cluster has decided
}

func (r *run) proxyUnpin(s Step) {
	r.once(func(ctx context.Context) error {
		return ignore(r.ipfs(ctx, r.endpoint(), s, "pin/rm", url.Values{"arg": {r.pool[s.Item].cid().String()}}, nil))
	}, func() { r.unpinClaims(s) })
}

func mayUpdate(r *run, s Step) bool {
	old := s
	old.Item = s.Old
	return mayUnpinAll(r, old) && !isPinned(r, s) && r.covers(s.Item) && !r.denied[s.Item]
}

func (r *run) proxyUpdate(s Step) {
	_, req := r.prepare(s)
	oldID := claimID{namespace: s.Namespace, item: s.Old}
	old := r.claims[oldID]
	req.want.copies, req.want.minimum, req.want.needs, req.want.forms, req.stores = old.copies, old.minimum, old.needs, old.forms, 1
	req.want.forms |= r.formsOf(entriesOf(s.Namespace, s.Item)) // an update names no form, so that of the trash stays
	r.once(func(ctx context.Context) error {
		args := url.Values{"arg": {r.pool[s.Old].cid().String(), r.pool[s.Item].cid().String()}}
		return ignore(r.ipfs(ctx, r.endpoint(), s, "pin/update", args, nil))
	}, func() {
		r.record(req)
		r.replace(oldID, req.claimID, r.began)
	})
}
