package model

import "strings"

// knownFault is a fault of the product that is not fixed yet.
type knownFault struct {
	name    string // testdata/expected has a plan of this name, which must keep failing until the entry is removed
	matches func(*Failure, []Step) bool
}

// knownFaults lists the expected failures. An entry must match as little as it can.
func knownFaults() []knownFault {
	return []knownFault{
		// An add counts the copies of a new code before its parity is tested. The test needs every shard, so after
		// the loss of a peer the pin has only the safety of its old code until that peer is replaced.
		{"unverified-code-loses-a-peer", func(f *Failure, _ []Step) bool {
			return f.Violation == Unrepaired && strings.Contains(f.Text, "test-decode the parity: cannot read block") &&
				strings.Contains(f.Text, "the content can be read") && strings.Contains(f.Text, "has been down")
		}},
	}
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
