package transition

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
)

var codes = []api.Erasure{"", "2+1", "4+2"}

// layouts returns a layout with each code, at each stage of its build.
func layouts(id string, in api.ShardingState) (all []api.Sharding) {
	for _, code := range codes {
		s := api.Sharding{State: in, Layout: id, ShardSize: api.MinShardSize, Erasure: code}
		stalled, built := s, s
		stalled.Problem = "stalled"
		built.Shards, built.Bytes = 6, 100
		if all = append(all, built); !s.Complete() {
			all = append(all, s, stalled)
		}
		if built.Verified = true; code != "" && in == api.ShardsSplitting {
			all = append(all, built)
		}
	}
	return all
}

// pins returns a new pin, and a recursive and a direct one in each form.
func pins() []api.Pin {
	forms := []*api.Sharding{nil}
	for _, in := range []api.ShardingState{api.ShardsBuilding, api.ShardsSplitting, api.ShardsStored, api.ShardsJoining} {
		for _, s := range layouts("present", in) {
			based := s
			based.Base = "base"
			if forms = append(forms, &s); !s.Complete() {
				forms = append(forms, &based)
			}
			for _, next := range layouts("next", api.ShardsSplitting) {
				if in == api.ShardsStored {
					forms = append(forms, WithTarget(s, next))
				}
			}
		}
	}
	all := []api.Pin{{}}
	for _, form := range forms {
		for _, mode := range []api.PinMode{api.ModeRecursive, api.ModeDirect} {
			all = append(all, api.Pin{Revision: 1, Sharding: form, PinOptions: api.PinOptions{Mode: mode, ReplicationFactorMin: 1, ReplicationFactorMax: 2}})
		}
	}
	return all
}

// requests returns all that an event can ask of a pin. It is empty if the event cannot occur.
func requests(pin api.Pin, event Event) (all []Wanted) {
	given := []*api.Sharding{nil}
	switch {
	case event >= AddWhole && pin.Sharding == nil, event == WrongParity && pin.Sharding.Target().State != api.ShardsSplitting,
		event == AddWhole && !pin.Sharding.Complete() && pin.Sharding.State != api.ShardsBuilding:
		return nil
	case event == WriteShards:
		for _, s := range layouts("given", api.ShardsStored) {
			given = append(given, &s)
		}
	case event == Import:
		for _, id := range []string{"given", "present", "base"} {
			for _, s := range slices.Concat(layouts(id, api.ShardsBuilding), layouts(id, api.ShardsSplitting), layouts(id, api.ShardsStored), layouts(id, api.ShardsJoining)) {
				all = append(all, Wanted{Given: &s, Layout: "new"})
			}
		}
		return all
	}
	for _, form := range []api.Form{api.FormWhole, api.FormShards, "2+1", "4+2"} {
		if event == Claims && form == promise.FormOf(pin.Sharding) {
			continue
		}
		for _, layout := range given {
			for _, size := range []uint64{0, api.MinShardSize, api.DefaultShardSize} {
				all = append(all, Wanted{Form: form, ShardSize: size, Given: layout, Layout: "new"},
					Wanted{Form: form, ShardSize: size, Given: layout, Layout: "new", Owner: true})
			}
		}
	}
	return all
}

// outcome is a step, with the facts that were read for it.
type outcome struct {
	Step
	pin    api.Pin
	wanted Wanted
	event  Event
	facts  Facts
}

func (o outcome) String() string {
	text := func(s *api.Sharding) string {
		if s == nil {
			return "none"
		}
		return fmt.Sprintf("%+v, next %+v", *s, s.Next)
	}
	return fmt.Sprintf("event %d, wanted %+v, facts %v\nfrom %s\nto   %s", o.event, o.wanted, o.facts, text(o.pin.Sharding), text(o.Change.To))
}

func (o outcome) denied(fact Fact) bool {
	holds, known := o.facts[fact]
	return known && !holds
}

// eachChange visits every change of form: for each pin, event and request, it gives both answers to each fact that
// Next needs.
func eachChange(t *testing.T, visit func(outcome)) {
	var explore func(outcome)
	explore = func(o outcome) {
		o.Step = Next(o.pin, o.wanted, o.facts, o.event)
		if _, known := o.facts[o.Needs]; known || o.Change != nil && (o.Needs != 0 || o.Waits || o.Refusal != nil) {
			t.Fatalf("event %d with the facts %v gives %+v", o.event, o.facts, o.Step)
		}
		if o.Change != nil {
			visit(o)
		} else if o.Needs != 0 {
			for _, answer := range []bool{false, true} {
				o.facts = maps.Clone(o.facts)
				o.facts[o.Needs] = answer
				explore(o)
			}
		}
	}
	for _, pin := range pins() {
		for event := range Review + 1 {
			for _, wanted := range requests(pin, event) {
				explore(outcome{pin: pin, wanted: wanted, event: event, facts: Facts{}})
			}
		}
	}
}

func keepsWhole(s *api.Sharding) bool {
	return s == nil || s.State == api.ShardsSplitting || s.State == api.ShardsJoining
}

func keeps(s *api.Sharding, layout string) bool {
	return s != nil && (s.Layout == layout || s.Target().Layout == layout || s.Base == layout)
}

// lostWithoutEvidence names what a change gives up although it may have the only copy of a block, or returns "".
func (o outcome) lostWithoutEvidence() string {
	now, to, is := o.pin.Sharding, o.Change.To, o.facts
	drops := func(layout string) bool { return layout != "" && !keeps(to, layout) }
	// The pin has a form that its holders have confirmed, or it may not be stored at all.
	outlived := is[TargetOutlived] && (now.Target().Verified || o.denied(HolderAway))
	confirmed := is[WholeReady] && keepsWhole(to) || (is[TargetReady] || outlived) && keeps(to, now.Target().Layout) || is[OverLimit]
	// An add or a restore has just written all blocks.
	written := o.wanted.Given != nil && keeps(to, o.wanted.Given.Layout) && (o.event == WriteShards || is[GivenLeased]) || o.event == AddWhole && keepsWhole(to)
	// The build cannot end. Time alone does not show that.
	futile := (is[TargetGone] || is[TargetOverdue]) && o.denied(TargetAway) || o.event == WrongParity || o.event != Review && o.denied(TargetHasPeers)
	switch {
	case confirmed:
	case keepsWhole(now) && !keepsWhole(to) && !o.denied(WholePossible):
		return "the whole copies"
	case now == nil:
	case now.Complete() && drops(now.Layout) && !(written && (is[AddEnough] || is[GivenLeased])):
		return "the finished shards"
	case written:
	case drops(now.Base) && !is[WholeMinimum]:
		return "the base"
	case now.State == api.ShardsBuilding && drops(now.Layout) && !futile && !o.denied(HasShards):
		return "the shards of the build"
	case now.State == api.ShardsSplitting && drops(now.Layout) && is[TargetOverdue] && !futile && !is[WholeCopy]:
		return "the shards of the conversion"
	case now.Next != nil && drops(now.Next.Layout) && !futile && !is[ShardsReadable] && !o.denied(ShardsShort):
		return "the next layout"
	}
	return ""
}

// INV-FORM
func TestNoStepDropsTheOnlyReadableForm(t *testing.T) {
	changes := map[Event]int{}
	eachChange(t, func(o outcome) {
		if changes[o.event]++; o.pin.Revision == 0 || o.pin.Mode.MaxDepth() >= 0 { // no claim needs the content yet
			return
		}
		if lost := o.lostWithoutEvidence(); lost != "" {
			t.Fatalf("a step drops %s: %s", lost, o)
		}
	})
	if t.Log(changes); len(changes) != int(Review)+1 {
		t.Errorf("some event never changes a form: %v", changes)
	}
}

func TestEveryStepGivesAFormThatCanBeStored(t *testing.T) {
	eachChange(t, func(o outcome) {
		switch to := o.Change.To; {
		case to == nil && !o.Change.Leased:
		case to == nil, to.State == "", to.Layout == "", to.Base == to.Layout,
			to.Next != nil && (to.State != api.ShardsStored || to.Next.Layout == to.Layout),
			to.Complete() && to.Shards == 0,
			o.Change.Leased && !keeps(to, o.wanted.Given.Layout),
			o.event == WriteShards && keeps(to, "given") && !o.Change.Leased: // INV-SWEPT
			t.Fatal(o)
		}
	})
}

func TestDecideGathersOnlyWhatItNeeds(t *testing.T) {
	pin := api.Pin{Revision: 1, PinOptions: api.PinOptions{Mode: api.ModeRecursive}, Sharding: &layouts("present", api.ShardsSplitting)[0]}
	var asked []Fact
	step, err := Decide(pin, Wanted{}, Review, func(fact Fact) (bool, error) {
		asked = append(asked, fact)
		return fact == TargetReady, nil
	})
	if err != nil || !slices.Equal(asked, []Fact{OverLimit, TargetReady}) || step.Change.To.State != api.ShardsStored {
		t.Errorf("after %v: %+v, %v", asked, step, err)
	}
	failure := errors.New("the pinset is closed")
	if step, err := Decide(pin, Wanted{}, Review, func(Fact) (bool, error) { return true, failure }); !errors.Is(err, failure) || step.Change != nil {
		t.Errorf("after a failure: %+v, %v", step, err)
	}
}
