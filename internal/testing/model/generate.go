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
		savingKinds(), peerKinds(), lossKinds(), checkKinds())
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
	rng *rand.Rand
}

// steps yields the steps of a plan, or generates them from the state that the earlier ones have left.
func (r *run) steps(plan Plan) iter.Seq[Step] {
	if plan.Steps != nil {
		return slices.Values(plan.Steps)
	}
	return func(yield func(Step) bool) {
		rng := rand.New(rand.NewPCG(r.Seed, 2))
		var weighted []kind
		favoured := someOf(rng, r.Features, 2)
		for _, k := range kinds() {
			scale := oneOf(rng, 1, 1, 2, 3)
			if slices.Contains(favoured, k.feature) || k.feature == losses && slices.Contains(favoured, disasters) {
				scale *= 4
			}
			if r.has(k.feature) {
				weighted = append(weighted, slices.Repeat([]kind{k}, k.weight*scale)...)
			}
		}
		enabled := r.driver.Faults()
		enabled = someOf(rng, enabled, 1+rng.IntN(len(enabled)))
		last := Step{Namespace: r.Namespaces[0], Item: "site1"}
		for n := range r.Length {
			// Each step has a source of its own, so that one different answer does not change all later steps.
			g := generator{r, rand.New(rand.NewPCG(r.Seed, uint64(100+n)))}
			s := g.step(weighted, &last)
			if r.has(faults) && g.chance(15) {
				s.Fault = oneOf(g.rng, enabled...)
			}
			if !yield(s) {
				return
			}
		}
	}
}

// step returns a possible step. It prefers the subject of the last one, because faults hide in sequences.
func (g generator) step(weighted []kind, last *Step) Step {
	for {
		k := oneOf(g.rng, weighted...)
		for range 4 {
			s := Step{Kind: k.name, Namespace: last.Namespace, Item: last.Item, Peer: oneOf(g.rng, g.live...).Number, Seed: uint64(g.rng.Uint32())}
			if g.chance(25) {
				s.Namespace = oneOf(g.rng, g.Namespaces...)
			}
			if g.chance(40) {
				s.Item = oneOf(g.rng, g.Items...)
			}
			if s.Namespace != api.DefaultNamespace {
				s.By = oneOf(g.rng, operator, owner, program)
			}
			subject := s
			if k.draw != nil {
				k.draw(g, &s)
			}
			if g.expire(time.Now()); k.possible == nil || k.possible(g.run, s) {
				if s.Item != "" {
					*last = subject
				}
				return s
			}
		}
	}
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
		if s.Form = g.form(); s.Form == "whole" {
			s.Form = ""
		}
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
