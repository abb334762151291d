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
	return []knownFault{{"direct-pin-beside-a-coded-sync", isDirectPinOfCodedSync}}
}

// isDirectPinOfCodedSync matches a direct pin that asks for three or more copies of what a sync of its namespace keeps in
// intact stripes. Its status gives the failures that the stripes survive, which are fewer.
func isDirectPinOfCodedSync(f *Failure, steps []Step) bool {
	has := func(kind string, also func(Step) bool) bool {
		return slices.ContainsFunc(steps, func(s Step) bool {
			return s.Kind == kind && s.Item == f.claim.item && s.Namespace == f.claim.namespace && also(s)
		})
	}
	return f.Violation == Unrepaired && strings.Contains(f.Text, "Survives:1 Degraded:0 Unavailable:0") &&
		has("pin", func(s Step) bool { return s.Direct && s.Min >= 3 }) &&
		has("sync", func(Step) bool { return true }) && has("convert", func(s Step) bool { return s.code() != "" })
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
