package serverpath

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// placeholder replaces a path. It needs no escaping in JSON, XML or HTML.
const placeholder = "[path]"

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
// come from another peer.
func Hide(message string) string { return Filter{}.Hide(message) }

// Filter is Hide for the response to a request, which may repeat paths that the client has sent.
type Filter struct {
	Request    string // decoded URL; the paths in it are kept
	KeepQuoted bool   // also keep the paths in quotes, as a message has them when it rejects input
}

// Hide replaces every absolute file path in a message that f does not keep.
func (f Filter) Hide(message string) string {
	if !strings.Contains(message, "/") {
		return message
	}
	for _, at := range slices.Backward(absolutePath.FindAllStringSubmatchIndex(message, -1)) {
		if !f.keeps(message[at[2]:at[3]], message[at[4]:at[5]]) {
			message = message[:at[4]] + placeholder + message[at[5]:]
		}
	}
	return message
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
