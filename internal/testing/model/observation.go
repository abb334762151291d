package model

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// observation is what users have seen of a step, and see once the cluster is at rest.
type observation struct {
	answers
	peers    []int // the numbers of those that are running
	accounts map[string]account
	items    map[claimID]itemView
	unsure   map[claimID]bool // the items that have had a claim in doubt, for which nothing exact is promised
}

// answers is what the requests of a step have met.
type answers struct {
	refusals []string // error codes
	repeated bool     // one has failed without a refusal
	quorum   bool     // a drain was refused after a loss that leaves the quorum in doubt
	unowned  bool     // a pin had no source but blocks that no claim keeps
}

// account is what a namespace sees beside its items.
type account struct {
	usage api.NamespaceUsage
	names string
}

// itemView is what a namespace sees of an item.
type itemView struct {
	listed   string // its pin and its entries in the trash
	pinned   bool   // the status on every holder
	degraded bool   // a lost peer of its code may show on a holder, so a later run need not be pinned
	survives int
	status   string // for a failure; it is not compared
}

// performAndCompare carries out a step of a variant. It returns false if the variants have parted in a way that no
// promise forbids, so that later steps cannot be compared.
func (r *run) performAndCompare(s Step) bool {
	want, compares := r.variant.expected[s.Seed]
	if k, _ := kindOf(s.Kind); compares && k.feature == losses {
		s.Force = r.Property == Isolated // whatever the other namespace survives
	}
	unsure := r.unsure[s.id()] || r.unsure[claimID{namespace: s.Namespace, item: s.Old}]
	// The operator's steps also concern the other namespace's pins, which may be refused or lost. Those must not stop a drain.
	unsure = unsure || r.Property == Isolated && s.Namespace == "" && (s.Kind != "drain" || r.codeStopsDrain())
	// A namespace's own code is accepted without its peers only until the leader notices their loss.
	unsure = unsure || s.Kind == "ipfs pin update" && r.lacksPeersFor(r.formsOf(pinsOf(s.Namespace, s.Old)))
	// Such blocks survive no loss, and a peer that rots may have some in one form and none in another.
	if compares && want.unowned && !r.covers(s.Item) {
		return false
	}
	unowned := r.needsUnownedBlocks(s)
	if !r.perform(s) {
		return !compares
	}
	r.answers.unowned = unowned
	slices.Sort(r.answers.refusals)
	got := r.answers
	switch {
	case !compares:
	case !slices.Equal(got.refusals, want.refusals):
		// After a loss, whether a drain would cost the quorum depends on the peers' roles.
		if unsure || got.quorum != want.quorum || r.Property == Isolated && len(got.refusals) == 0 {
			return false
		}
		r.fail(Different, s.id(), "the step is refused with %q, and in the first run with %q", got.refusals, want.refusals)
	case got.repeated && !want.repeated && s.Namespace != "":
		r.fail(Different, s.id(), "a request fails, and does not in the first run")
	}
	return r.compare(s)
}

// needsUnownedBlocks reports whether a step pins content that neither the claims nor the outside node have in full.
func (r *run) needsUnownedBlocks(s Step) bool {
	if r.Property != SameInEveryForm || s.Outside || s.Kind != "pin" && s.Kind != "bulk" {
		return false
	}
	claimsOnly := promises{pool: r.pool, claims: r.claims}
	return !claimsOnly.covers(s.Item)
}

// compare waits until the cluster is at rest. The first run then records what users see, and a later one waits for that.
func (r *run) compare(s Step) bool {
	seen := observation{answers: r.answers}
	r.awaitExpiries()
	if len(r.dead) > 0 && r.exists(func(id claimID, _ claim) bool { return id.is(byFiles) }) {
		time.Sleep(skipTime) // a tree has no status to wait for, and its fetch may first ask a lost peer
	}
	r.settle()
	for _, p := range r.live {
		seen.peers = append(seen.peers, p.Number)
	}
	want, compares := r.variant.expected[s.Seed]
	if compares && !slices.Equal(seen.peers, want.peers) { // whether a loss costs the quorum depends on the peers' roles
		return false
	}
	for _, id := range r.ids(func(id claimID, c claim) bool { return c.doubt || !c.stored() }) {
		r.unsure[claimID{namespace: id.namespace, item: id.item}] = true
	}
	if seen.unsure = maps.Clone(r.unsure); compares {
		r.unsure = maps.Clone(want.unsure)
	}
	r.await(r.checkNames)
	r.await(func() *Failure {
		if failure := r.observe(&seen); failure != nil || !compares {
			return failure
		}
		return r.checkSame(seen, want)
	})
	r.result.seen[s.Seed] = seen
	return true
}

// awaitExpiries waits for the end of the compared claims that have a short life.
func (r *run) awaitExpiries() {
	for _, id := range r.ids(func(id claimID, _ claim) bool { return slices.Contains(r.variant.namespaces, id.namespace) }) {
		if until := r.claims[id].until; !until.IsZero() && until.Sub(r.now()) < time.Minute {
			time.Sleep(until.Add(expiryMargin).Sub(r.now()))
		}
	}
}

// observe reads what the compared namespaces see. It returns a failure while that is bound to change.
func (r *run) observe(seen *observation) *Failure {
	seen.accounts, seen.items = map[string]account{}, map[claimID]itemView{}
	for _, namespace := range r.variant.namespaces {
		l := r.list(namespace)
		own := account{usage: l.usage}
		if l.usage.Pending > 0 && seen.isSureOf(namespace) {
			return r.failure(Misbilled, claimID{namespace: namespace}, "%s has %d pending pins, and all its content is stored", namespace, l.usage.Pending)
		}
		if r.has(names) {
			for _, name := range ask(r, func(ctx context.Context) ([]api.OwnedName, error) {
				return collect(r.reader(namespace).OwnedNames(ctx))
			}) {
				own.names += fmt.Sprintf("%s: %s, pinned %t; ", name.Label, name.Path, name.Pinned)
			}
		}
		seen.accounts[namespace] = own
		for _, item := range itemNames {
			id := claimID{namespace: namespace, item: item}
			seen.items[id] = r.view(id, l)
		}
	}
	return nil
}

func (o observation) isSureOf(namespace string) bool {
	return !slices.ContainsFunc(itemNames, func(item string) bool { return o.unsure[claimID{namespace: namespace, item: item}] })
}

// view returns what a namespace sees of an item. Safety beyond the promise is left out, because it need not last.
func (r *run) view(id claimID, l listing) (v itemView) {
	root := r.pool[id.item].cid()
	var lines []string
	// A coded pin that only default has stores the holders of its root as its maximum.
	ignoresMax := r.Property == Isolated && id.namespace == api.DefaultNamespace && (r.coded[id.namespace] ||
		slices.ContainsFunc(r.result.Plan.Steps, func(s Step) bool { return s.Namespace == id.namespace && s.code() != "" }))
	for _, pin := range l.pins {
		if ignoresMax {
			pin.ReplicationFactorMax = 0
		}
		if pin.Cid == root {
			lines = append(lines, fmt.Sprintf("%s %s", pin.Type, describeOptions(pin.PinOptions)))
		}
	}
	for _, entry := range l.entries {
		if ignoresMax {
			entry.Options.ReplicationFactorMax = 0
		}
		if entry.Cid == root {
			lines = append(lines, "trash "+describeOptions(entry.Options))
		}
	}
	slices.Sort(lines)
	v.listed = fmt.Sprintf("%q", lines)
	for _, own := range r.ids(pinsOf(id.namespace, id.item)) {
		if c := r.claims[own]; r.hasStatus(own, c) { // it may have been completed since the last check
			rep := r.report(own)
			v.status = rep.text
			v.pinned, v.degraded, v.survives = rep.pinned, r.lacksPeersFor(c.forms), max(v.survives, min(rep.survives, c.survives))
		}
	}
	return v
}

func describeOptions(o api.PinOptions) string {
	name, _, _ := strings.Cut(o.Name, "/ipns/") // keys are random
	return fmt.Sprintf("name:%s mode:%s replication:%d/%d protect:%t expires:%t", name, o.Mode, o.ReplicationFactorMin, o.ReplicationFactorMax,
		o.Protect, !o.ExpireAt.IsZero())
}

// checkSame compares what users see with the first run.
func (r *run) checkSame(got, want observation) *Failure {
	for _, id := range slices.SortedFunc(maps.Keys(want.items), compareIDs) {
		g, w := got.items[id], want.items[id]
		hasStatus := !r.exists(func(own claimID, c claim) bool { return pinsOf(id.namespace, id.item)(own, c) && !r.hasStatus(own, c) })
		if !want.unsure[id] && (g.listed != w.listed || hasStatus && (w.pinned && !w.degraded && !g.pinned || g.survives < w.survives)) {
			return r.failure(Different, id, "%s is %+v, and in the first run %+v", id, g, w)
		}
	}
	for _, namespace := range r.variant.namespaces {
		if g, w := got.accounts[namespace], want.accounts[namespace]; g.names != w.names || want.isSureOf(namespace) && g.usage != w.usage {
			return r.failure(Different, claimID{namespace: namespace}, "%s has %+v, and in the first run %+v", namespace, g, w)
		}
	}
	return nil
}
