package model

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Property is a statement about several runs of one plan.
type Property string

// The properties.
const (
	// SameInEveryForm says that users get the same results with whole copies, with shards and with Setup.Code.
	SameInEveryForm Property = "same in every form"
	// Isolated says that the results of the first namespace are as good with the steps of the second as without.
	Isolated Property = "isolated"
)

// Parted is the key in Coverage of the variants whose last steps could not be compared.
const Parted = "parted"

// propertyLength is the number of steps that are compared. The cluster comes to rest after each.
const propertyLength = 8

// NewPlan returns the plan of a seed for the property. It has no temporary faults, and no losses beyond what was
// promised, because their outcome depends on chance.
func (p Property) NewPlan(seed uint64) Plan {
	s, rng := newSetup(seed), rand.New(rand.NewPCG(seed, 4))
	s.Property, s.Length, s.Disks, s.FetchRate = p, propertyLength, 0, 0
	s.Features = append(slices.DeleteFunc(s.Features, func(f Feature) bool { return f == faults || f == disasters || f == forms }), forms)
	if s.Peers = oneOf(rng, 3, 3, 4); s.has(losses) || s.has(moves) {
		s.Peers = oneOf(rng, 4, 4, 5)
	}
	if p == Isolated {
		s.Namespaces = someOf(rng, []string{api.DefaultNamespace, "alice", "bob"}, 2)
		return Plan{Setup: s}
	}
	if s.Code = "2+1"; s.Peers > 3 && !s.has(losses) && !s.has(moves) { // a code is refused unless its peers are there
		s.Code = oneOf[api.Erasure](rng, "2+2", "3+1")
	}
	return Plan{Setup: s}
}

// Check calls run with the plan, or with each variant of it that its property needs, until one fails. The plan of
// the result repeats the check.
func Check(plan Plan, run func(Plan) Result) Result {
	switch plan.Property {
	case SameInEveryForm:
		return checkForms(plan, run)
	case Isolated:
		return checkIsolation(plan, run)
	}
	return run(plan)
}

func checkForms(plan Plan, run func(Plan) Result) Result {
	plan.variant = &variant{form: "whole", namespaces: plan.Namespaces}
	result := run(plan)
	plan.Steps = result.Plan.Steps
	first := result.seen
	for _, form := range []string{"shards", string(plan.Code)} {
		if result.Failure != nil {
			break
		}
		plan.variant = &variant{form: form, namespaces: plan.Namespaces, expected: first}
		result = run(plan)
	}
	return result
}

func checkIsolation(plan Plan, run func(Plan) Result) Result {
	own, other := plan.Namespaces[:1], plan.Namespaces[1]
	alone := plan
	alone.Namespaces, alone.variant = own, &variant{namespaces: own}
	alone.Steps = slices.DeleteFunc(slices.Clone(plan.Steps), func(s Step) bool { return s.Namespace == other })
	result := run(alone)
	if result.Plan.Setup = plan.Setup; result.Failure != nil {
		return result
	}
	plan.variant = &variant{namespaces: own, expected: result.seen, other: other, drawsOther: plan.Steps == nil}
	if plan.Steps == nil {
		plan.Steps = result.Plan.Steps
	}
	return run(plan)
}

// variant is one of the runs of a property.
type variant struct {
	namespaces []string               // whose results are compared
	expected   map[uint64]observation // what the first run has seen, by the seed of the step; nil in that run
	form       string                 // of SameInEveryForm
	other      string                 // the namespace of Isolated that must not matter
	drawsOther bool                   // its steps are generated
}

// shortLife is the expiry that a variant waits for. No request takes that long.
const shortLife = 20 * time.Second

// admits reports whether a step that was drawn suits the run's property, and adapts it.
func (r *run) admits(s *Step) bool {
	if r.variant == nil {
		return true
	}
	switch s.For { // how long a step takes differs between variants
	case 5 * time.Second:
		s.For = shortLife
	case time.Hour:
		s.For = longTrash / 2
	}
	switch {
	case slices.Contains([]string{"audit", "read", "wait"}, s.Kind):
		return false // each step is followed by checks
	case r.Property == Isolated:
		if !r.mixesWithEverywhere(s) || s.Kind != "unpin" && r.lacksPeersForMinimum(*s) {
			return false
		}
		// An administrator's conversion is meant to change the claims of every namespace.
		byAdmin := s.Kind == "convert" && s.By == operator && s.Form != "whole"
		return !byAdmin && (r.variant.other == "" || s.Namespace == r.variant.other && s.Kind != "feed")
	case s.Kind == "convert":
		c := r.claims[s.id()] // a plain pin lists the copies of a stronger code as its maximum
		return c.stored() && !c.direct && (s.Namespace != api.DefaultNamespace || c.copies >= r.Code.Copies())
	}
	return s.Kind != "default code"
}

// mixesWithEverywhere puts some of the operator's pins on every peer, in one plan of four. It reports whether a step
// suits such a plan, in which default asks for no shards, because a pin on every peer cannot.
func (r *run) mixesWithEverywhere(s *Step) bool {
	if r.Seed%4 != 0 || s.Namespace != api.DefaultNamespace {
		return true
	}
	s.Everywhere = s.Kind == "pin" && s.By == operator && s.Max == 0 && !s.Direct
	return s.Form == "" && s.Kind != "default code"
}

// pinsEverywhere reports whether a namespace has put an item on every peer, or one whose options the item has taken.
func (r *run) pinsEverywhere(namespace, item string) bool {
	items := map[string]bool{}
	for _, s := range r.result.Plan.Steps {
		if s.Namespace == namespace && (s.Everywhere || items[s.Old]) {
			items[s.Item] = true
		}
	}
	return items[item]
}

// lacksPeersForMinimum reports whether a loss has left too few peers for a claim that a step builds on. Such a write
// is meant to fail.
func (r *run) lacksPeersForMinimum(s Step) bool {
	return r.exists(func(id claimID, c claim) bool {
		return id.namespace == s.Namespace && (id.item == s.Item || id.item == s.Old) && r.exceedsPeers(c)
	})
}

// inForm gives a step of SameInEveryForm the variant's form, and as many copies as the code counts for.
func (r *run) inForm(s Step) Step {
	if r.Property != SameInEveryForm {
		return s
	}
	if slices.Contains([]string{"pin", "bulk", "add", "resumable upload"}, s.Kind) && !s.Direct {
		if s.Form, s.Max = r.variant.form, r.Code.Copies(); s.Form == "whole" {
			s.Form = ""
		}
	}
	if s.Kind == "convert" {
		s.Form = r.variant.form
	}
	if s.Max > 0 {
		s.Min, s.Max = defaultCopies, r.Code.Copies()
	}
	return s
}

// performVariant carries out the steps of a variant, and then reads what is left after a GC.
func (r *run) performVariant(plan Plan) {
	var others habits
	if r.variant.drawsOther {
		others = r.drawHabits(rand.New(rand.NewPCG(r.Seed, 5)))
	}
	last := Step{Item: "site1"}
	for s := range r.steps(plan) {
		_, compared := r.variant.expected[s.Seed]
		switch {
		case r.variant.other != "" && s.Namespace == r.variant.other:
			r.perform(s)
		case compared || r.variant.expected == nil:
			r.interfere(others, last, s)
			if !r.performAndCompare(r.inForm(s)) {
				r.result.Reached[Parted]++
				return
			}
			if s.Item != "" {
				last = s
			}
		}
	}
	r.interfere(others, last, Step{Seed: r.Seed})
	r.step = Step{Kind: "end"}
	r.compare(r.step)
	r.collectGarbage()
	for _, id := range r.ids(isStored) {
		r.read(id)
	}
}

// interfere generates steps of the other namespace, mostly on the item of the last or of the next step. The cluster
// does not come to rest before the next.
func (r *run) interfere(h habits, last, next Step) {
	if !r.variant.drawsOther {
		return
	}
	g := generator{r, h, rand.New(rand.NewPCG(next.Seed, 6))}
	writes := slices.Concat(withEffect(h.weighted, uploads), withEffect(h.weighted, links), withEffect(h.weighted, converts))
	for n := oneOf(g.rng, 0, 1, 1, 2); n > 0; {
		subject := Step{Namespace: r.variant.other, Item: last.Item}
		if next.Item != "" && g.chance(60) {
			subject.Item = next.Item
		}
		if s, possible := g.stepOf(oneOf(g.rng, oneOf(g.rng, writes, h.weighted)...), &subject); possible {
			s.Outside = s.Outside && !(s.Kind == "pin" && g.chance(40))             // the pin stays pending
			if s.Kind == "pin" && s.Min == minPeers && !s.Direct && !r.has(moves) { // any loss leaves too few peers for it
				s.Min, s.Max = len(r.live), len(r.live)
			}
			r.perform(s)
			n--
		}
	}
}
