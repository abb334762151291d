package model

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestPlanSurvivesItsText(t *testing.T) {
	for seed := range uint64(50) {
		plan := NewPlan(seed)
		plan.Steps = []Step{{Kind: "add", Namespace: "alice", By: uploader, Item: "a", Form: "2+1", For: time.Minute, Fault: "split", Seed: seed}}
		if again, err := ParsePlan([]byte(plan.String())); err != nil || !reflect.DeepEqual(again, plan) {
			t.Errorf("%v became %v: %v", plan, again, err)
		}
	}
	if _, err := ParsePlan([]byte(`{"Seed":1} {"Kind":"fly"}`)); err == nil {
		t.Error("an unknown kind of step was accepted")
	}
}

func TestShrinkKeepsOnlyWhatFails(t *testing.T) {
	var plan Plan
	for seed := range uint64(40) {
		plan.Steps = append(plan.Steps, Step{Kind: "wait", Fault: "split", Seed: seed})
	}
	needed := []Step{{Kind: "wait", Seed: 3}, {Kind: "wait", Seed: 17, Fault: "split"}, {Kind: "wait", Seed: 38}}
	fails := func(p Plan) bool {
		return !slices.ContainsFunc(needed, func(n Step) bool {
			return !slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Seed == n.Seed && (n.Fault == "" || s.Fault != "") })
		})
	}
	if short := Shrink(plan, 100, fails); !slices.Equal(short.Steps, needed) {
		t.Errorf("got %v", short.Steps)
	}
}

func TestEffectsNameKinds(t *testing.T) {
	for _, names := range effects {
		for _, name := range names {
			if _, known := kindOf(name); !known {
				t.Errorf("no kind of step is called %q", name)
			}
		}
	}
}
