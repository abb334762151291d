package ignored

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Query warns of the parameters in query that are not declared, lose a value, are switches without one, or have no
// effect because of others.
func Query(h http.Header, declared []route.Param, query url.Values) {
	var unknown, repeated, empty []string
	unused := map[string][]string{} // by condition
	for name, values := range query {
		at := slices.IndexFunc(declared, func(p route.Param) bool { return matches(p.Name, name) })
		switch {
		case at < 0:
			unknown = append(unknown, name)
		case !declared[at].Repeatable && slices.ContainsFunc(values, func(value string) bool { return value != values[0] }):
			repeated = append(repeated, name)
		case declared[at].Kind == route.Bool && values[0] == "":
			empty = append(empty, name)
		case declared[at].Unused != nil:
			if condition := declared[at].Unused(query, values[0]); condition != "" {
				unused[condition] = append(unused[condition], name)
			}
		}
	}
	Warn(h, "unknown parameters have no effect (%s); check their spelling", unknown)
	Warn(h, "only the first value of a repeated parameter is used (%s); give it once, and separate the items of a list with commas", repeated)
	Warn(h, "parameters without a value have no effect (%s); add =true or =false", empty)
	for _, condition := range slices.Sorted(maps.Keys(unused)) {
		Warn(h, "these parameters have no effect "+condition+" (%s)", unused[condition])
	}
}

// Doubled warns of the options of a Kubo command that have different values under their two names.
func Doubled(h http.Header, options []string) {
	Warn(h, "only one value is used of an option that is given under both its names (%s); give it once", options)
}

// Surplus warns of the arguments for which a Kubo command has no place.
func Surplus(h http.Header, args []string) {
	Warn(h, "surplus arguments have no effect (%s); omit them", args)
}

// InvalidQuery warns that a query string cannot be parsed.
func InvalidQuery(h http.Header) {
	route.Warn(h, "the query string is invalid and has no effect; percent-encode its values")
}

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

// Warn adds a warning if there are names. format has one %s for them.
func Warn(h http.Header, format string, names []string) { route.Warn(h, describe(format, names)) }

// describe returns format with as many of the names as fit, sorted and quoted, or "" if there are none.
func describe(format string, names []string) string {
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
