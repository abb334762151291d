package ignored

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// cacheBuster is the parameter with which jQuery and others make each URL unique.
const cacheBuster = "_"

// Query describes the parameters in query that are lost: they are not declared, lose a value, are switches without one,
// or conflict with another. It also describes those that others make needless. Descriptions may be empty.
func Query(declared []route.Param, query url.Values) (lost, harmless []string) {
	var unknown, repeated, empty []string
	unused, conflicting := map[string][]string{}, map[string][]string{} // by condition
	for name, values := range query {
		at := slices.IndexFunc(declared, func(p route.Param) bool { return matches(p.Name, name) })
		switch {
		case name == cacheBuster:
		case at < 0:
			unknown = append(unknown, name)
		case !declared[at].Repeatable && slices.ContainsFunc(values, func(value string) bool { return value != values[0] }):
			repeated = append(repeated, name)
		case declared[at].Kind == route.Bool && values[0] == "":
			empty = append(empty, name)
		case declared[at].Unused != nil:
			if condition := declared[at].Unused(query, values[0]); condition != "" && declared[at].Conflicts {
				conflicting[condition] = append(conflicting[condition], name)
			} else if condition != "" {
				unused[condition] = append(unused[condition], name)
			}
		}
	}
	return append([]string{Unknown(unknown),
		Describe("a parameter is repeated with different values (%s); give it once, and separate the items of a list with commas", repeated),
		Describe("parameters without a value have no effect (%s); add =true or =false", empty),
	}, describeUnused(conflicting)...), describeUnused(unused)
}

func describeUnused(byCondition map[string][]string) (found []string) {
	for _, condition := range slices.Sorted(maps.Keys(byCondition)) {
		found = append(found, Describe("these parameters have no effect "+condition+" (%s); omit them", byCondition[condition]))
	}
	return found
}

// Declares reports whether one of the parameters has a name.
func Declares(declared []route.Param, name string) bool {
	return slices.ContainsFunc(declared, func(p route.Param) bool { return matches(p.Name, name) })
}

// Unknown describes parameters that a route does not declare.
func Unknown(names []string) string {
	return Describe("unknown parameters have no effect (%s); check their spelling", names)
}

// Doubled describes the options of a Kubo command that have different values under their two names.
func Doubled(options []string) string {
	return Describe("an option has different values under its two names (%s); give it once", options)
}

// Surplus describes the arguments for which a Kubo command has no place.
func Surplus(args []string) string {
	return Describe("surplus arguments have no effect (%s); omit them", args)
}

// InvalidQuery describes a query string that cannot be parsed.
const InvalidQuery = "the query string is invalid and has no effect; percent-encode its values"

// matches reports whether name is the declared one, in which KEY stands for any text.
func matches(declared, name string) bool {
	prefix, suffix, keyed := strings.Cut(declared, "KEY")
	if !keyed {
		return name == declared
	}
	return len(name) > len(prefix)+len(suffix) && strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix)
}

// Limits that leave room for other warnings, in bytes.
const (
	maxName = 64  // of one name, before it is quoted
	maxList = 200 // of the quoted names
)

// Describe returns format with as many of the names as fit, sorted and quoted, or "" if there are none.
func Describe(format string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	list := ""
	for i, name := range names {
		if len(name) > maxName {
			name = name[:maxName] + "..."
		}
		if name = strconv.QuoteToASCII(name); i > 0 && len(list)+len(name) > maxList {
			list += fmt.Sprintf(" and %d more", len(names)-i)
			break
		}
		list += ", " + name
	}
	return fmt.Sprintf(format, strings.TrimPrefix(list, ", "))
}
