package serverpath

import (
	"context"
	"regexp"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// placeholder replaces a path. It needs no escaping in JSON, XML or HTML.
const placeholder = "[path]"

// maxSearches is how many paths of a message are looked for in the request. A client chooses the length of both.
const maxSearches = 64

var (
	// absolutePath matches a path and what precedes it, in plain text and within a JSON, XML or HTML string.
	absolutePath = regexp.MustCompile(`(^|\b(?:GET|HEAD|POST|PUT|PATCH|DELETE) |[\s"'(=\[]|\\[nt]|&#3[49];)` +
		`(/[\pL\pN._~@+-](?:[^\s"'\\,;)\]<>&]*[^\s"'\\,;)\]<>&:.])?)`)
	// publicRoot matches content paths, multiaddrs, protocol IDs and the routes that messages recommend.
	publicRoot = regexp.MustCompile(`^/(ipfs|ipns|ipld|orbitdb|ip4|ip6|dns|dns4|dns6|dnsaddr|p2p|holdfast/[a-z-]+/\d[\d.]*|api/v0|routing/v1)(/|$)`)
	// repository matches the directories of a repository, which may itself be mounted at /ipfs.
	repository = regexp.MustCompile(`/(pebbleds|datastore)\b`)
)

// MaySee reports whether the caller in ctx operates the cluster. Alerts show such a caller paths in any case.
func MaySee(ctx context.Context) bool {
	by := caller.Of(ctx)
	return by.May(api.ScopeAdmin) || by.May(api.ScopeMetrics)
}

// Hide replaces every absolute file path in a message. It cannot use a list of directories, because the message may
// come from another peer. It is for a text that operators read too.
func Hide(message string) string { return Filter{}.hidePaths(message) }

// HasPath reports whether Hide changes a message.
func HasPath(message string) bool { return Hide(message) != message }

// Filter is Hide for a text that only a customer reads, such as the response to a request. That may repeat paths that
// the client has sent.
type Filter struct {
	Request    string // decoded URL; the paths in it are kept
	KeepQuoted bool   // also keep the paths in quotes, as a message has them when it rejects input
}

// Hide replaces every absolute file path in a message that f does not keep, and the remedies that need an operator.
func (f Filter) Hide(message string) string {
	if message == "" {
		return ""
	}
	return hideRemedies(f.hidePaths(message))
}

func (f Filter) hidePaths(message string) string {
	if !strings.Contains(message, "/") {
		return message
	}
	var out strings.Builder
	copied := 0
	for i, at := range absolutePath.FindAllStringSubmatchIndex(message, -1) {
		if i == maxSearches {
			f.Request = ""
		}
		if !f.keeps(message[at[2]:at[3]], message[at[4]:at[5]]) {
			out.WriteString(message[copied:at[4]] + placeholder)
			copied = at[5]
		}
	}
	return out.String() + message[copied:]
}

func (f Filter) keeps(before, path string) bool {
	isRoute := len(before) > 1 && strings.HasSuffix(before, " ")
	return isRoute || strings.Contains(f.Request, path) || f.KeepQuoted && (before == `"` || before == "&#34;") ||
		publicRoot.MatchString(path) && !repository.MatchString(path)
}

// HideFrom returns e, which may be nil, as the caller in ctx may read it.
func HideFrom(ctx context.Context, e *api.Error) *api.Error {
	if e == nil || MaySee(ctx) {
		return e
	}
	hidden := *e
	if hidden.Message = (Filter{KeepQuoted: e.Code == api.CodeInvalid}).Hide(e.Message); hidden.Message == e.Message {
		return e
	}
	return &hidden
}
