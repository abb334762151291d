package settings

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// maxListBytes limits a list of origins, because every peer keeps those of all namespaces in memory, and a list of
// outside nodes or services, because a peer contacts them all at once.
const maxListBytes = 4 << 10

func invalid(format string, args ...any) error { return api.Errorf(api.CodeInvalid, format, args...) }

// changed returns a copy of the values of a namespace, or of the cluster, with a valid change.
func (v Values) changed(namespace string, change api.SettingsChange) (next Values, err error) {
	if err := checkKeys(namespace, keysIn(change)); err != nil {
		return nil, err
	}
	next = Values{}
	maps.Copy(next, v)
	for _, key := range change.Unset {
		delete(next, key)
	}
	for key, text := range change.Set {
		if isAboutUsers(key) {
			continue
		}
		next[key] = strings.Join(syntax.List(strings.ReplaceAll(text, "\n", ",")), ",")
		if next[key] == "" {
			return nil, invalid("%s: the value is empty; use 'cluster-ctl config unset' to remove a setting", key)
		}
		if size := len(next[key]); size > maxListBytes && (isOrigins(key) || isPublic(key)) {
			return nil, invalid("%s: the list has %d bytes; use at most %d", key, size, maxListBytes)
		}
		if isOrigins(key) {
			if err := checkOrigins(key, next[key]); err != nil {
				return nil, err
			}
		}
	}
	if _, err := next.parse(); err != nil {
		return nil, invalid("%w", err)
	}
	if slices.ContainsFunc(keysIn(change), isAboutUsers) && !slices.Contains(change.Unset, UsersKey) {
		next[UsersKey], err = changedUsers(v[UsersKey], change)
	}
	return next, err
}

// keysIn returns the keys that a change names, sorted.
func keysIn(change api.SettingsChange) []string {
	keys := slices.AppendSeq(slices.Clone(change.Unset), maps.Keys(change.Set))
	slices.Sort(keys)
	return keys
}

// checkKeys checks sorted keys.
func checkKeys(namespace string, keys []string) error {
	allowed := keysOf(namespace)
	list := strings.Join(allowed, ", ")
	for i, key := range keys {
		switch ofUser := strings.HasPrefix(key, userPrefix); {
		case i > 0 && key == keys[i-1]:
			return invalid("%.80q is given twice; give each setting once", syntax.Redact(key))
		case slices.Contains(allowed, key):
		case namespace != "":
			return invalid("a namespace has only the settings %s; omit the namespace to change those of the cluster", list)
		case ofUser && slices.Contains(keys, UsersKey):
			return invalid("change either all of %s or single users, not both", UsersKey)
		case ofUser:
		case linesOf(config.New())[key].Key != "":
			return invalid("%s is a setting of each peer; set %s there. The cluster-wide settings are %s", key, config.Variable(key), list)
		default:
			return invalid("unknown setting %.80q; the cluster-wide settings are %s", syntax.Redact(key), list)
		}
	}
	return nil
}

// checkOrigins refuses what a peer's own settings accept, but no browser sends or is too dangerous for all peers.
func checkOrigins(key, list string) error {
	for _, origin := range syntax.List(list) {
		switch scheme, _, _ := strings.Cut(origin, ":"); {
		case strings.Contains(origin, "*"):
			return invalid("%s: wildcards are not supported; name each origin, such as https://console.example", key)
		case strings.Contains(origin, "@"):
			return invalid("%s: an origin has no user or password; write it as https://console.example", key)
		case strings.ContainsFunc(origin, func(r rune) bool { return r > unicode.MaxASCII }):
			return invalid("%s: browsers send %q in ASCII; write the host in its xn-- form", key, origin)
		case scheme == "https" && strings.HasSuffix(origin, ":443"), scheme == "http" && strings.HasSuffix(origin, ":80"):
			return invalid("%s: browsers omit the default port; remove it from %q", key, origin)
		}
	}
	return nil
}
