package model

// knownFault is a fault of the product that is not fixed yet.
type knownFault struct {
	name    string // testdata/expected has a plan of this name, which must keep failing until the entry is removed
	matches func(*Failure, []Step) bool
}

// knownFaults lists the expected failures. An entry must match as little as it can.
func knownFaults() []knownFault { return nil }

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
