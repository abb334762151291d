package lint

import (
	"cmp"
	"slices"
)

// A Rule is one check of the source tree.
type Rule struct {
	Name  string
	check func(t *Tree, report func(at, text string))
}

// Rules lists all rules in reporting order.
var Rules = []Rule{
	{"layers", checkLayers},
	{"stale-entries", checkStaleEntries},
	{"confinement", checkConfinements},
	{"pure-imports", checkPureImports},
	{"pure-calls", checkPureCalls},
	{"gofmt", checkFormat},
	{"package-doc", checkPackageDocs},
	{"unfinished", checkMarks},
	{"context-field", checkContextFields},
	{"context-key", checkContextKeys},
	{"caller", checkCallers},
	{"logger", checkLoggers},
	{"error-text", checkErrorTexts},
	{"peer-map", checkPeerMap},
	{"form", checkForm},
	{"status-of", checkStatusOf},
	{"sleep", checkSleeps},
	{"function-length", checkFunctionLength},
	{"dependencies", checkDependencies},
	{"links", checkLinks},
	{"cited-paths", checkCitedPaths},
	{"named-tests", checkNamedTests},
	{"invariants", checkInvariants},
}

// Check applies one rule.
func (r Rule) Check(t *Tree) []Finding {
	var out []Finding
	r.check(t, func(at, text string) { out = append(out, Finding{Rule: r.Name, At: at, Text: text}) })
	slices.SortFunc(out, func(a, b Finding) int { return cmp.Compare(a.String(), b.String()) })
	return out
}
