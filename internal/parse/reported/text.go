package reported

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// punctuation can follow an address in a sentence.
const punctuation = ".,;:!?。，"

var (
	enclosures = [][2]string{{"<", ">"}, {`"`, `"`}, {"'", "'"}, {"`", "`"}, {"“", "”"}, {"‘", "’"}, {"„", "“"}, {"«", "»"}, {"(", ")"}, {"[", "]"},
		{"*", "*"}, {"_", "_"}}

	lead = regexp.MustCompile(`(?i)^(?:[-*•>]\s|URL:)`) // of a list item, of a quoted mail, and as in RFC 1738
	// hyperlinks match a link with a label, and capture its target.
	hyperlinks = []*regexp.Regexp{
		regexp.MustCompile(`^!?\[(?:[^\[\]]|\[[^\]]*\])*\]\((\S+)(?: "[^"]*")?\)$`), // Markdown
		regexp.MustCompile(`^<([^\s<>|]+)\|[^<>]*>$`),                               // Slack
		regexp.MustCompile(`^\[[^|]*\|([^\s|]+)(?:\|smart-\w+)?\]$`),                // Jira
	}
	anchor        = regexp.MustCompile(`(?i)^<a\s(?:[^<>]*\s)?href=["']([^\s"]+)["'][^<>]*>[^<>]*</a>$`)
	plainTextLink = regexp.MustCompile(`^([^<>]+)<([^\s<>]+//[^\s<>]+)>$`) // as mail programs convert HTML

	defangedDot    = regexp.MustCompile(`(?i) ?[\[({](\.|dot)[\])}] ?`)
	defangedMark   = regexp.MustCompile(`\[(://|:|/)\]`)
	defangedScheme = regexp.MustCompile(`(?i)^h(xx|\*\*|\[tt\])p(s?):`)
	encodedURL     = regexp.MustCompile(`(?i)^[a-z]+%3A%2F%2F`)
)

// unwrap removes the spaces, invisible marks, markup, brackets, quotes and redirects around an address.
func unwrap(text string) string {
	const maxLayers = 16 // each costs a pass over the text
	for before, layers := "", 0; before != text && layers < maxLayers; layers++ {
		before = text
		text = syntax.Trim(lead.ReplaceAllString(text, ""))
		if target, ok := linkTarget(strings.TrimRight(text, punctuation)); ok {
			text = target
		} else if inner, ok := enclosed(text); ok {
			text = inner
		} else if target, ok := redirectTarget(refang(text)); ok {
			text = target
		}
	}
	return text
}

func enclosed(text string) (string, bool) {
	for _, pair := range enclosures {
		rest, opened := strings.CutPrefix(text, pair[0])
		if inner, closed := strings.CutSuffix(strings.TrimRight(rest, punctuation), pair[1]); opened && closed {
			return inner, true
		}
	}
	return "", false
}

// linkTarget returns where a link with a label leads. The label is ignored, because that of a phishing link lies.
func linkTarget(text string) (string, bool) {
	for _, pattern := range hyperlinks {
		if match := pattern.FindStringSubmatch(text); match != nil {
			return match[1], true
		}
	}
	if match := anchor.FindStringSubmatch(text); match != nil {
		return html.UnescapeString(match[1]), true
	}
	match := plainTextLink.FindStringSubmatch(text)
	if match == nil {
		return "", false
	}
	// Nothing marks this label as one, so it must not be another address.
	label, target := strings.Trim(match[1], " /"), unwrap(match[2])
	return target, !strings.Contains(label, "/") || strings.HasSuffix(strings.TrimSuffix(target, "/"), label)
}

// withoutPunctuation removes what ends the sentence around an address. An ellipsis stays, because what is left of
// a shortened address names something else.
func withoutPunctuation(text string) string {
	for !strings.HasSuffix(text, "..") {
		marks := punctuation + `"'”’»>`
		for _, pair := range []string{"()", "[]"} {
			if strings.Count(text, pair[:1]) < strings.Count(text, pair[1:]) {
				marks += pair[1:]
			}
		}
		last, size := utf8.DecodeLastRuneInString(text)
		if !strings.ContainsRune(marks, last) {
			break
		}
		text = text[:len(text)-size]
	}
	return text
}

// visible removes the marks with which mail programs allow line breaks, and replaces non-breaking spaces.
func visible(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Cf, r):
			return -1
		case unicode.Is(unicode.Zs, r):
			return ' '
		}
		return r
	}, text)
}

// refang undoes the changes that keep a mail program from making a link of an address.
func refang(text string) string {
	if encodedURL.MatchString(text) {
		text = unescape(text)
	}
	text = defangedMark.ReplaceAllString(defangedDot.ReplaceAllString(text, "."), "$1")
	return defangedScheme.ReplaceAllString(text, "http$2:")
}

// unescape decodes percent-encoding once. Text such as 100%.txt is not encoded, and stays.
func unescape(text string) string {
	if decoded, err := url.PathUnescape(text); err == nil {
		return decoded
	}
	return text
}
