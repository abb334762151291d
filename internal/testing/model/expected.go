package model

import (
	"slices"
	"strings"
)

// knownFault is a fault of the product that is not fixed yet.
type knownFault struct {
	name    string // testdata/expected has a plan of this name, which must keep failing until the entry is removed
	matches func(*Failure, []Step) bool
}

// knownFaults lists the expected failures. An entry must match as little as it can.
func knownFaults() []knownFault {
	return []knownFault{{"trash-after-restored-denial", trashAfterRestoredDenial}}
}

// trashAfterRestoredDenial matches an item that is missing from the trash after a backup that denies it was
// restored. It is not known whether the product or the model is wrong.
func trashAfterRestoredDenial(f *Failure, steps []Step) bool {
	missing := func(s Step) bool { return strings.Contains(f.Text, "'s "+s.Item+" in the trash is not listed") }
	for _, next := range []func(Step) bool{
		func(s Step) bool { return s.Kind == "deny" && missing(s) },
		func(s Step) bool { return s.Kind == "backup" },
		func(s Step) bool { return s.Kind == "allow" && missing(s) },
		func(s Step) bool { return s.Kind == "restore" && s.Force },
		func(s Step) bool { return s.Kind == "unpin" && s.Force && missing(s) },
	} {
		i := slices.IndexFunc(steps, next)
		if i < 0 {
			return false
		}
		steps = steps[i+1:]
	}
	return f.Violation == Unpinned
}

// KnownFaults returns the names of the expected failures.
func KnownFaults() (names []string) {
	for _, known := range knownFaults() {
		names = append(names, known.name)
	}
	return names
}

// Expected returns the name of the known fault that the run has failed with, or "".
func (r Result) Expected() string {
	for _, known := range knownFaults() {
		if r.Failure != nil && known.matches(r.Failure, r.Plan.Steps) {
			return known.name
		}
	}
	return ""
}
