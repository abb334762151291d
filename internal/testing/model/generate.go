package model

import (
	"encoding/json"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// kind is a type of step.
type kind struct {
	name    string
	feature Feature
	weight  int
	routes  []string // the writing operations that it uses; see coverage.go
	// draw sets the fields of a step that has a random namespace, actor, item and peer. It may be nil.
	draw func(generator, *Step)
	// possible reports whether the step means something in the current state. It may be nil.
	possible func(*run, Step) bool
	perform  func(*run, Step)
}

func kinds() []kind {
	return slices.Concat(pinKinds(), uploadKinds(), serviceKinds(), trashKinds(), siteKinds(), followKinds(), tenantKinds(),
		takedownKinds(), deployKinds(), settingKinds(), trafficKinds(), savingKinds(), peerKinds(), secretKinds(), lossKinds(),
		outageKinds(), checkKinds(), storeKinds(), spaceKinds(), overlapKinds(), absenceKinds(), copyKinds())
}

func kindOf(name string) (kind, bool) {
	for _, k := range kinds() {
		if k.name == name {
			return k, true
		}
	}
	return kind{}, false
}

// generator draws one step.
type generator struct {
	*run
	habits
	rng *rand.Rand
}

// habits are the preferences of one seed.
type habits struct {
	weighted  []kind // each enabled kind, repeated by its weight
	sequels   int    // percentage of steps that test the result of the last one
	pins      int    // above this number the oldest pins are soon removed, because spare copies hide a loss
	usualForm string // "" for none
}

func (r *run) drawHabits(rng *rand.Rand) habits {
	h := habits{sequels: oneOf(rng, 0, 60, 85, 85), pins: oneOf(rng, 1, 1, 2, r.Length, r.Length)}
	favoured := someOf(rng, r.Features, 2)
	for _, k := range kinds() {
		scale := oneOf(rng, 1, 1, 2, 3)
		if slices.Contains(favoured, k.feature) || k.feature == losses && slices.Contains(favoured, disasters) {
			scale *= 4
		}
		if r.has(k.feature) {
			h.weighted = append(h.weighted, slices.Repeat([]kind{k}, k.weight*scale)...)
		}
	}
	if g := (generator{run: r, rng: rng}); g.chance(75) {
		h.usualForm = g.form()
	}
	return h
}

// steps yields the steps of a plan, or generates them from the state that the earlier ones have left.
func (r *run) steps(plan Plan) iter.Seq[Step] {
	if plan.Steps != nil {
		return slices.Values(plan.Steps)
	}
	return func(yield func(Step) bool) {
		rng := rand.New(rand.NewPCG(r.Seed, 2))
		habits, enabled := r.drawHabits(rng), r.driver.Faults()
		enabled = someOf(rng, enabled, 1+rng.IntN(len(enabled)))
		last := Step{Namespace: r.Namespaces[0], Item: "site1"}
		for n := range r.Length {
			// Each step has a source of its own, so that one different answer does not change all later steps.
			g := generator{r, habits, rand.New(rand.NewPCG(r.Seed, uint64(100+n)))}
			s := g.step(&last)
			if r.has(faults) && (g.chance(15) || g.crossesZones(s.Kind) && g.chance(40)) {
				s.Fault = oneOf(g.rng, enabled...)
			}
			if !yield(s) {
				return
			}
		}
	}
}

// step returns a possible step. Faults hide in sequences, so it prefers one that tests the result of the last.
func (g generator) step(last *Step) Step {
	if id, drawn := g.pinToRemove(*last); drawn {
		s := Step{Kind: "unpin", Namespace: id.namespace, Item: id.item, Force: true, Seed: uint64(g.rng.Uint32())}
		last.Kind = s.Kind
		return s
	}
	if next := g.sequelsOf(*last); g.chance(g.sequels) {
		for _, e := range someOf(g.rng, next, len(next)) {
			for _, k := range someOf(g.rng, withEffect(g.weighted, e), 3) {
				if s, possible := g.stepOf(k, last); possible {
					return s
				}
			}
		}
	}
	for {
		if s, possible := g.stepOf(oneOf(g.rng, g.weighted...), last); possible {
			return s
		}
	}
}

// pinToRemove may draw a pin from which the last subject has yet to fetch blocks, or else the oldest of too many.
func (g generator) pinToRemove(last Step) (_ claimID, drawn bool) {
	pins := g.removablePins()
	if g.isFetching(last.Item) && g.chance(g.sequels) {
		for _, id := range pins {
			isOther := id.item != last.Item || last.Kind == "files cp" // a tree is pinned under a CID of its own
			if isOther && hasBlock(g.pool[id.item].blocks, g.pool[last.Item].root.Cid()) {
				return id, true
			}
		}
	}
	if len(pins) > g.pins && g.chance(80) {
		return pins[0], true
	}
	return claimID{}, false
}

// stepOf tries to draw a possible step of a kind. It prefers the subject of the last step, which it updates.
func (g generator) stepOf(k kind, last *Step) (_ Step, possible bool) {
	for range 4 {
		s := Step{Kind: k.name, Namespace: last.Namespace, Item: last.Item, Peer: oneOf(g.rng, g.live...).Number, Seed: uint64(g.rng.Uint32())}
		if g.chance(25) {
			s.Namespace = oneOf(g.rng, g.Namespaces...)
		}
		s.Item = g.item(k, last.Item)
		if s.Namespace != api.DefaultNamespace {
			s.By = oneOf(g.rng, operator, owner, program)
		}
		subject := s
		if k.draw != nil {
			k.draw(g, &s)
		}
		if g.expire(g.now()); g.admits(&s) && (k.possible == nil || k.possible(g.run, s)) {
			if last.Kind = s.Kind; s.Item != "" {
				*last = subject
			}
			return s, true
		}
	}
	return Step{}, false
}

// item draws the item of a step. After a loss, it is mostly the one that was struck or a part of it.
func (g generator) item(k kind, last string) string {
	borrows, changes := 60, 40
	if g.losses > 0 {
		borrows, changes = 90, 15
	}
	switch borrowed := g.borrowedItems(); {
	case k.name == "pin" && len(borrowed) > 0 && g.chance(borrows):
		return oneOf(g.rng, borrowed...)
	case g.crossesZones(k.name) && g.losses == 0 && g.chance(30):
		return g.Items[slices.IndexFunc(g.Items, isSmall)]
	case k.name == "add" && g.losses == 0 && g.chance(40):
		return "site1" // it shares blocks with most items
	case g.chance(changes):
		return oneOf(g.rng, g.Items...)
	}
	return last
}

// crossesZones reports whether a kind of step is steered to the paths of adds between zones.
func (g generator) crossesZones(kind string) bool {
	return kind == "add" && g.Zones > 0 && g.Property == "" && slices.ContainsFunc(g.Items, isSmall)
}

func (g generator) chance(percent int) bool { return g.rng.IntN(100) < percent }

// clusterWide is the draw of a step that concerns no pin.
func clusterWide(_ generator, s *Step) { s.Namespace, s.By, s.Item = "", operator, "" }

// replication draws the replication factors.
func (g generator) replication(s *Step) {
	if g.chance(60) {
		s.Max = oneOf(g.rng, 1, 2, 2, 2, 3, 3, 4)
		s.Min = min(oneOf(g.rng, 1, s.Max, s.Max), minPeers)
	}
}

// options draws the options of a pin or an add.
func (g generator) options(s *Step) {
	if g.replication(s); g.has(forms) && g.chance(60) {
		s.Form = g.form()
	}
	if g.has(forms) && g.usualForm != "" && api.Erasure(g.usualForm).Width() <= len(g.live) && g.chance(70) {
		s.Form = g.usualForm
	}
	if s.Form == "whole" {
		s.Form = ""
	}
	if s.code() != "" {
		s.Min, s.Max = 0, 0
	}
	if !g.has(lifetimes) {
		return
	}
	s.Protect, s.Force = g.chance(20), g.chance(40)
	if g.chance(25) {
		s.For = oneOf(g.rng, 5*time.Second, 20*time.Second, time.Hour)
	}
	if s.Namespace != api.DefaultNamespace && g.chance(25) {
		s.By = uploader
	}
}

// form draws a form that the peers can hold.
func (g generator) form() string {
	choices := []string{"whole", "shards", "2+1", "2+1"}
	for _, code := range []api.Erasure{"2+2", "3+1", "3+2", "4+2"} {
		if code.Width() <= len(g.live) {
			choices = append(choices, string(code))
		}
	}
	return oneOf(g.rng, choices...)
}

// origin decides where the content of a pin by CID comes from.
func (g generator) origin(s *Step) {
	s.Outside = !g.covers(s.Item) && !(g.has(disasters) && g.chance(20))
}

// describe returns a step without its seed and punctuation.
func describe(s Step) string {
	text, _, _ := strings.Cut(string(must(json.Marshal(s))), `,"Seed"`)
	return strings.NewReplacer(`{"Kind":`, "", `"`, "", ",", " ", fmt.Sprint("For\":", int64(s.For)), "For:"+s.For.String()).Replace(text)
}
