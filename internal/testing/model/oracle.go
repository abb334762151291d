package model

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// checkKinds are the steps that only look, or let time pass.
func checkKinds() []kind {
	return []kind{
		{name: "audit", weight: 3, draw: clusterWide, perform: func(r *run, _ Step) { r.audit(r.rng.IntN(2) == 0) }},
		{name: "read", weight: 2, perform: func(r *run, s Step) { r.read(s.id()); r.result.Reached[stepPrefix+s.Kind]++ },
			possible: func(r *run, s Step) bool { return r.isReadable(s.id()) }},
		{name: "wait", weight: 2, perform: func(r *run, s Step) { time.Sleep(s.For); r.result.Reached[stepPrefix+s.Kind]++ },
			draw: func(g generator, s *Step) {
				clusterWide(g, s)
				s.For = oneOf(g.rng, time.Second, 3*time.Second, 12*time.Second)
			}},
	}
}

// audit checks every promise.
func (r *run) audit(collect bool) {
	if r.unnoticed && (collect || r.rng.IntN(2) == 0) { // a scrub may be a month away, and cannot repair from what GC removes until then
		time.Sleep(3 * time.Second)
		r.gc(r.step)
	}
	r.settle()
	if collect {
		r.collectGarbage()
	}
	for _, id := range r.ids(isStored) {
		r.read(id)
	}
	r.await(r.checkNames)
	r.await(r.checkSettings)
	r.checkTrees()
	r.checkDenied()
	r.checkZones()
	r.probe()
	r.result.Reached[stepPrefix+"audit"]++
}

// settle ends the faults, and waits until the cluster has repaired itself. It helps with nothing but a scrub,
// for which it would otherwise wait a month.
func (r *run) settle() {
	r.heal()
	if len(r.draining) > 0 {
		r.leave()
	}
	if r.unnoticed {
		r.scrub()
	}
	safety := map[claimID]int{}
	r.await(func() *Failure {
		clear(safety)
		for _, namespace := range r.Namespaces {
			if failure := r.checkNamespace(namespace); failure != nil {
				return failure
			}
		}
		return r.checkSafety(safety)
	})
	for id, survives := range safety {
		c := r.claims[id]
		c.source, c.spare, c.lost = complete, min(survives, c.survives), false
		r.claims[id] = c
	}
	r.losses, r.shaken = 0, false
	if len(r.offered) > 0 {
		clear(r.offered)
		r.update(func(_ claimID, c claim) bool { return c.source == outside }, func(c *claim) { c.source = nowhere })
		r.offer()
	}
}

// listing is what a namespace has at one time.
type listing struct {
	pins    []api.Pin
	entries []api.TrashEntry
	usage   api.NamespaceUsage
}

func (r *run) list(namespace string) listing {
	return ask(r, func(ctx context.Context) (l listing, err error) {
		c := r.reader(namespace)
		// A claim moves from the pins to the trash by itself, but not back.
		if l.pins, err = collect(c.Allocations(ctx, api.PinFilter{})); err != nil {
			return l, err
		}
		if l.entries, err = collect(r.admin(namespace).Trash(ctx, api.TrashQuery{})); err != nil {
			return l, err
		}
		n, err := r.admin("").Namespace(ctx, namespace)
		l.usage = n.Usage
		return l, err
	})
}

// has reports whether the pins or the trash have a CID, at least to the given depth.
func (l listing) has(c api.Cid, direct, trashed bool) bool {
	if trashed {
		return slices.ContainsFunc(l.entries, func(e api.TrashEntry) bool { return e.Cid == c && (direct || e.Options.Mode != api.ModeDirect) })
	}
	return slices.ContainsFunc(l.pins, func(p api.Pin) bool { return p.Cid == c && (direct || p.Mode != api.ModeDirect) })
}

// checkNamespace compares a namespace with the model. A missing claim ends the run. Whatever else differs may be
// on its way, and is returned.
func (r *run) checkNamespace(namespace string) *Failure {
	l := r.list(namespace)
	r.expire(r.now())
	for _, id := range r.ids(func(id claimID, _ claim) bool { return id.namespace == namespace && !id.is(byFiles) }) {
		c, root := r.claims[id], r.pool[id.item].cid()
		if !c.doubt && !l.has(root, c.direct, id.trashed) && !(c.replaced && l.has(root, c.direct, false)) {
			r.fail(Unpinned, id, "%s is not listed with its depth", id)
		}
		if !c.doubt && !id.trashed && id.is(bySync) {
			r.checkListedByName(id)
		}
	}
	r.resolveDoubts(namespace, l)
	for _, name := range itemNames {
		id, root := claimID{namespace: namespace, item: name}, r.pool[name].cid()
		if l.has(root, true, false) && !r.exists(r.staying(pinsOf(namespace, name))) {
			return r.failure(Surplus, id, "%s is pinned", id)
		}
		if l.has(root, true, true) && !r.exists(r.staying(entriesOf(namespace, name))) {
			return r.failure(Surplus, id.inTrash(true), "%s is listed", id.inTrash(true))
		}
	}
	if namespace == api.DefaultNamespace {
		return nil // it has no usage
	}
	return cmp.Or(r.checkOldTargets(namespace, l), r.checkUsage(namespace, l.usage))
}

// staying narrows a match to the claims that need not be gone yet.
func (r *run) staying(match func(claimID, claim) bool) func(claimID, claim) bool {
	return func(id claimID, c claim) bool {
		expired := !c.goneAt.IsZero() && r.now().After(c.goneAt)
		// The replacement of a pin on every peer waits for one that is down. So it does if both versions ask for
		// more copies than there are live peers: the old one may have one more copy, on that peer.
		waits := len(r.dead) > 0 && (r.pinsEverywhere(id.namespace, id.item) || r.pinsEverywhere(id.namespace, c.successor.item) ||
			r.outnumbersLive(id.item) && r.claims[c.successor].copies > len(r.live))
		return match(id, c) && !expired && (!r.claims[c.successor].stored() || r.lacksPeers(c.successor.item) || waits)
	}
}

// outnumbersLive reports whether a claim on an item asks for more copies than there are live peers.
func (r *run) outnumbersLive(item string) bool {
	return r.exists(func(id claimID, c claim) bool { return id.item == item && c.copies > len(r.live) })
}

// lacksPeers reports whether an item may have a code that needs destroyed peers. It then cannot get as many
// copies as a version that it replaces.
func (r *run) lacksPeers(item string) bool {
	return r.exists(func(id claimID, c claim) bool { return id.item == item && r.lacksPeersFor(c.forms) })
}

// resolveDoubts forgets the claims in doubt that the cluster does not have.
func (r *run) resolveDoubts(namespace string, l listing) {
	for _, id := range r.ids(func(id claimID, c claim) bool { return id.namespace == namespace && c.doubt && !id.is(byFiles) }) {
		root := r.pool[id.item].cid()
		if !l.has(root, true, false) && !(id.trashed && l.has(root, true, true)) && !r.mayReturn(id) {
			delete(r.claims, id)
		}
	}
	r.update(func(id claimID, c claim) bool {
		return id.namespace == namespace && c.replaced && !l.has(r.pool[id.item].cid(), true, false) && len(r.ids(entriesOf(namespace, id.item))) == 1
	}, func(c *claim) { c.replaced = false })
}

// checkUsage checks the bill of a customer. Without claims in doubt, its bounds are equal.
func (r *run) checkUsage(namespace string, usage api.NamespaceUsage) *Failure {
	least := r.bill(func(id claimID, c claim) bool { return id.namespace == namespace && !c.doubt && !c.replaced }, false)
	most := r.bill(r.staying(func(id claimID, _ claim) bool { return id.namespace == namespace }), true)
	if usage.Pins < least.Pins || usage.Pins > most.Pins || usage.Bytes < least.Bytes || usage.Bytes > most.Bytes {
		failure := r.failure(Misbilled, claimID{namespace: namespace}, "%s has %d pins and %d bytes; its claims are %d to %d, with %d to %d bytes: %v",
			namespace, usage.Pins, usage.Bytes, least.Pins, most.Pins, least.Bytes, most.Bytes,
			r.ids(func(id claimID, _ claim) bool { return id.namespace == namespace }))
		if usage.Pending > 0 && r.exists(func(id claimID, c claim) bool {
			return id.namespace == namespace && c.source != complete && r.lacksPeersFor(c.forms)
		}) {
			failure.grace = stripeWait
		}
		return failure
	}
	if least == most {
		r.result.Reached[checkPrefix+"exact usage"]++
	}
	return nil
}

// bill returns the most or the least that claims cost. The target of a name and the version of a follow cost
// nothing beside another claim, and a claim and its own entry in the trash cost as much as the larger.
func (m *promises) bill(match func(claimID, claim) bool, most bool) (usage api.NamespaceUsage) {
	targets, others := map[string]uint64{}, map[string]uint64{}
	paid := map[claimID]uint64{}
	for _, id := range m.ids(match) {
		c := m.claims[id]
		size := m.pool[id.item].size(c.direct && !(most && c.loose))
		if !most && !c.stored() {
			size = 0
		}
		if id.is(byName) || id.is(byFollow) || id.is(byKeeping) {
			targets[id.item] = max(targets[id.item], size)
		} else if pin := id.inTrash(false); size > paid[pin] {
			others[id.item] += size - paid[pin]
			paid[pin] = size
		}
		if !id.trashed {
			usage.Pins++
		}
	}
	for _, name := range itemNames {
		usage.Bytes += max(targets[name], others[name])
	}
	return usage
}

// report is what the cluster says about the safety of a claim.
type report struct {
	survives   int    // further failures of peers; -1 if it is incomplete
	width      int    // of its code, or of the one that it is getting
	form       string // see formNames
	converting bool
	pinned     bool // on every holder that is running
	text       string
}

func (r *run) report(id claimID) (rep report) {
	info := ask(r, func(ctx context.Context) (api.GlobalPinInfo, error) {
		return r.reader(id.namespace).Status(ctx, r.pool[id.item].cid(), false)
	})
	rep.survives, rep.pinned, rep.form = -1, true, "whole"
	fetches := false
	for _, p := range slices.Concat(r.live, r.dead) {
		holder, listed := info.PeerMap[p.ID.String()]
		if holder.Status == api.StatusPinned && holder.UnprovenSince == nil {
			rep.survives++
		}
		if fetches = fetches || holder.Status == api.StatusPinning; listed && holder.Status != api.StatusRemote {
			rep.text += fmt.Sprintf("peer%d %s %s; ", p.Number, holder.Status, holder.Error)
			rep.pinned = rep.pinned && (holder.Status == api.StatusPinned || slices.Contains(r.dead, p))
		}
	}
	if s := info.Sharding; s != nil {
		if s.State == api.ShardsJoining && s.Survives >= 0 && rep.survives < 0 && fetches && r.claims[id].source == complete {
			r.fail(Unrepaired, id, "the shards of %s are complete, and no holder shows it as pinned: %s", id, rep.text)
		}
		if !r.claims[id].direct { // the shards are for a deeper claim, and each holder has the root
			rep.survives = s.Survives
		}
		rep.width, rep.converting = s.Erasure.Width(), s.State != api.ShardsStored || s.Next != nil
		rep.form = cmp.Or(string(s.Erasure), "shards")
		if rep.text += fmt.Sprintf("%+v", *s); s.Next != nil {
			rep.width = max(rep.width, s.Next.Erasure.Width())
			rep.text += fmt.Sprintf(" %+v", *s.Next)
		}
	}
	return rep
}

// hasStatus reports whether the cluster shows a status for the claim alone.
func (m *promises) hasStatus(id claimID, c claim) bool {
	return !c.doubt && !id.trashed && !id.is(byFiles) &&
		!(c.direct && m.exists(func(other claimID, c claim) bool { return other.item == id.item && (!c.stored() || c.deepened) }))
}

// exceedsPeers reports whether a loss has left too few peers for the minimum of a claim.
func (r *run) exceedsPeers(c claim) bool { return c.needs > max(minPeers, len(r.live)) }

// stripeWait is how long unfinished stripes wait for their peers.
const stripeWait = time.Hour

// checkSafety checks that the stored claims survive what they ask for, as far as there are peers. It notes what the
// cluster says of each that it calls complete, which is promised from then on.
func (r *run) checkSafety(safety map[claimID]int) *Failure {
	for _, id := range r.ids(r.hasStatus) {
		rep := r.report(id)
		r.expire(r.now())
		c := r.claims[id]
		if c.doubt || !c.stored() && (rep.survives < 0 || rep.converting) {
			continue
		}
		want, tooWide := min(c.survives, len(r.live)-1), r.lacksPeersFor(c.forms)
		if tooWide {
			if code := api.Erasure(rep.form); (c.source == linked || c.direct) && c.forms.codes()&formNamed(rep.form) != 0 {
				want = min(want, len(r.live)-code.Data()) // the status of degraded stripes ignores other copies of their blocks
			}
			want = max(0, min(want, c.spare))
		}
		// INV-FORM: a new form must reach the pin's minimum.
		mayConvert := !r.exists(func(other claimID, c claim) bool { return other.item == id.item && r.exceedsPeers(c) })
		mayEnd := (rep.width <= len(r.live) || !r.lostPeer) && !tooWide && mayConvert
		if c.stored() && (rep.survives < want || rep.converting && mayEnd) {
			failure := r.failure(Unrepaired, id, "%s should survive %d failures, and survives %d: %s", id, want, rep.survives, rep.text)
			if tooWide && c.source != complete && rep.survives < 0 {
				failure.grace = stripeWait
			}
			return failure
		}
		if c.stored() && !c.direct && !rep.converting && mayConvert && !r.isLost(id.item) && !r.mayHaveForm(id.item, rep.form) {
			return r.failure(WrongForm, id, "%s asks for %q, and no claim explains the form %s: %s", id, c.forms.names(), rep.form, rep.text)
		}
		safety[id] = rep.survives
	}
	return nil
}

// scrub has the peers read all that they hold, and then reads the rotten blocks that no pin needs.
func (r *run) scrub() {
	began := r.now()
	time.Sleep(time.Second)
	r.insist(func(ctx context.Context) error { return ignore(r.admin("").Scrub(ctx, api.ScrubRequest{Start: true})) })
	r.await(func() *Failure {
		scrubs := ask(r, func(ctx context.Context) ([]api.Scrub, error) { return r.admin("").Scrub(ctx, api.ScrubRequest{}) })
		for _, p := range r.live {
			i := slices.IndexFunc(scrubs, func(s api.Scrub) bool { return s.Peer == p.ID })
			if i >= 0 && scrubs[i].Last != nil && scrubs[i].Last.Began.After(began) {
				continue
			}
			if i < 0 || scrubs[i].State != api.ScrubRunning { // it has missed the request
				_ = attempt(func(ctx context.Context) error {
					return ignore(r.admin("").Scrub(ctx, api.ScrubRequest{Peer: p.ID, Start: true}))
				})
			}
			return r.failure(Unavailable, claimID{}, "the scrub of peer%d does not end: %+v", p.Number, scrubs)
		}
		return nil
	})
	r.readRotten()
	time.Sleep(3 * time.Second) // until the holders report what was found
	r.unnoticed = false
}

// collectGarbage runs GC on every peer. It must complete unless content is lost, and a member is gone or GC meets that loss.
func (r *run) collectGarbage() {
	if !r.allStored() && len(r.dead) > 0 {
		r.gc(r.step)
		return
	}
	clear(r.unpinned)
	r.await(func() *Failure {
		r.removeNodePins() // no peer can repair one that has rotted, and GC says so
		result := r.gcEverywhere()
		for _, p := range r.live {
			if gc, ran := result.PeerMap[p.ID.String()]; !ran || gc.Error != "" {
				if r.hasLostTree() || !r.allStored() && stopsAtLostBlocks(gc.Error) {
					return nil
				}
				return r.failure(Unavailable, claimID{}, "GC fails on peer%d: %s", p.Number, gc.Error)
			}
		}
		return nil
	})
}

// stopsAtLostBlocks reports whether a GC has stopped, as designed, for blocks that a peer had and cannot get back.
// The API gives only the text of the error.
func stopsAtLostBlocks(text string) bool {
	return slices.ContainsFunc([]string{"the blocks in use cannot be determined", "a live block in it is unreadable", "the block database"},
		func(cause string) bool { return strings.Contains(text, cause) })
}

// gcEverywhere returns the result of a GC, or none if the request fails. The peers take turns, and each may wait.
func (r *run) gcEverywhere() api.GlobalRepoGC {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(len(r.live))*requestTimeout)
	defer cancel()
	result, err := r.admin("").RepoGC(ctx, false)
	if err != nil {
		r.notef("  %v", err)
	}
	return result
}
