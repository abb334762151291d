package model

import "slices"

// Shrink returns a plan with fewer steps and faults that still fails. It calls fails at most tries times.
func Shrink(plan Plan, tries int, fails func(Plan) bool) Plan {
	try := func(steps []Step) bool {
		if tries--; tries < 0 || !fails(Plan{Setup: plan.Setup, Steps: steps}) {
			return false
		}
		plan.Steps = steps
		return true
	}
	withoutFaults := func(from, to int) {
		steps := slices.Clone(plan.Steps)
		for i := from; i < to; i++ {
			steps[i].Fault = ""
		}
		if !slices.Equal(steps, plan.Steps) {
			try(steps)
		}
	}
	withoutFaults(0, len(plan.Steps))
	for size := max(len(plan.Steps)/2, 1); tries > 0; size = (size + 1) / 2 {
		before := len(plan.Steps)
		for end := len(plan.Steps); end > 0; end -= size {
			try(slices.Delete(slices.Clone(plan.Steps), max(end-size, 0), end))
		}
		if size == 1 && len(plan.Steps) == before {
			break
		}
	}
	for i := range plan.Steps {
		withoutFaults(i, i+1)
	}
	return plan
}
