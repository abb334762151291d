package reported

import (
	"encoding/base64"
	"net/url"
	"regexp"
	"strings"
)

// redirectors lists the mail filters and other services that replace a link by one of their own, with the
// parameters that can hold the original. Any other host may be a site, whose query must not name other content.
var redirectors = []struct {
	prefix     *regexp.Regexp
	parameters []string
}{
	{urlPrefix(`[\w.-]+\.safelinks\.protection\.(outlook\.com|office365\.us)/`), []string{"url"}},
	{urlPrefix(`statics\.teams\.cdn\.office\.net/evergreen-assets/safelinks/`), []string{"url"}},
	{urlPrefix(`(www\.)?google\.(com|(com?\.)?[a-z]{2})/url\?`), []string{"q", "url"}},
	{urlPrefix(`linkprotect\.cudasvc\.com/url\?`), []string{"a"}},
	{urlPrefix(`[\w.-]+\.trendmicro\.com(:443)?/wis/clicktime/`), []string{"url"}},
	{urlPrefix(`lm?\.facebook\.com/l\.php\?`), []string{"u"}},
	{urlPrefix(`slack-redir\.net/link\?`), []string{"url"}},
}

var (
	proofpoint   = urlPrefix(`urldefense\.(proofpoint\.com|com|us)/`)
	proofpointV3 = regexp.MustCompile(`^v3/__([a-z]+:)/{1,2}(\S+)__;([\w-]*)!`)
	replacedRun  = regexp.MustCompile(`\*(\*[\w-])?`)
)

func urlPrefix(pattern string) *regexp.Regexp { return regexp.MustCompile(`(?i)^https?://` + pattern) }

// redirectTarget returns the original of a link that a known service has replaced, or "" if it is cut off.
func redirectTarget(text string) (target string, replaced bool) {
	if prefix := proofpoint.FindString(text); prefix != "" {
		return proofpointTarget(text[len(prefix):]), true
	}
	for _, service := range redirectors {
		if service.prefix.MatchString(text) {
			return parameter(text, service.parameters...), true
		}
	}
	return "", false
}

// parameter returns the first of the named query parameters that a URL has.
func parameter(text string, names ...string) string {
	_, query, _ := strings.Cut(text, "?")
	values, _ := url.ParseQuery(strings.NewReplacer("&amp;", "&", "+", "%2B").Replace(query)) // others may be malformed
	for _, name := range names {
		if value := values.Get(name); value != "" {
			return value
		}
	}
	return ""
}

// proofpointTarget decodes the path and query of a link of Proofpoint's URL Defense.
func proofpointTarget(text string) string {
	if strings.HasPrefix(text, "v2/") {
		return unescape(strings.NewReplacer("-", "%", "_", "/").Replace(parameter(text, "u")))
	}
	match := proofpointV3.FindStringSubmatch(text)
	if match == nil {
		return ""
	}
	// Each * stands for the next character of a list in base64, and **A, **B… for the next 2, 3….
	const lengths = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	decoded, err := base64.RawURLEncoding.DecodeString(match[3])
	rest, complete := []rune(string(decoded)), err == nil
	target := replacedRun.ReplaceAllStringFunc(match[2], func(mark string) string {
		n := 1
		if len(mark) > 1 {
			n = 2 + strings.IndexByte(lengths, mark[2])
		}
		if complete = complete && n <= len(rest); !complete {
			return ""
		}
		run := rest[:n]
		rest = rest[n:]
		return string(run)
	})
	if !complete {
		return ""
	}
	return match[1] + "//" + target
}
