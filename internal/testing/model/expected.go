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
	return []knownFault{
		{"restore-to-a-removed-holder", func(f *Failure, _ []Step) bool {
			return f.Violation == Unrestored && strings.Contains(f.Text, "is not a peer of this cluster")
		}},
		{"revived-follow-unpins", func(f *Failure, steps []Step) bool {
			isGone := f.Violation == Unpinned || f.Violation == Unrestored && f.During == "backup" && f.revived
			return (isGone && f.claim.is(byKeeping) || f.Violation == Misbilled && f.revived) && hasStep(steps, "restore", "import")
		}},
		{"restored-version-counts-as-newest", func(f *Failure, steps []Step) bool {
			syncs := func(s Step) bool {
				return s.Kind == "sync" && s.Namespace == f.claim.namespace && bySync+s.Name == f.claim.key
			}
			unpins := func(s Step) bool { return strings.Contains(s.Kind, "unpin") && s.Namespace == f.claim.namespace } // its numbers start again
			restores := func(s Step) bool { return s.Kind == "restore" || s.Kind == "import" }
			return f.Violation == Unpinned && !f.claim.trashed &&
				inOrder(steps, syncs, unpins, func(s Step) bool { return syncs(s) && s.Item == f.claim.item }, restores, syncs)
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

func hasStep(steps []Step, kinds ...string) bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return slices.Contains(kinds, s.Kind) })
}

// inOrder reports whether steps has a match for each of wanted, one after the other.
func inOrder(steps []Step, wanted ...func(Step) bool) bool {
	for _, s := range steps {
		if len(wanted) > 0 && wanted[0](s) {
			wanted = wanted[1:]
		}
	}
	return len(wanted) == 0
}
