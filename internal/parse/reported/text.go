package reported

import (
	"net/url"
	"regexp"
	"strings"
	"unicode"
)

var (
	enclosures = [][2]string{{"<", ">"}, {`"`, `"`}, {"'", "'"}, {"`", "`"}, {"“", "”"}, {"‘", "’"}, {"„", "“"}, {"«", "»"}, {"(", ")"}, {"[", "]"}}

	defangedDot    = regexp.MustCompile(`(?i) ?[\[({](\.|dot)[\])}] ?`)
	defangedMark   = regexp.MustCompile(`\[(://|:|/)\]`)
	defangedScheme = regexp.MustCompile(`(?i)^h(xx|\*\*|\[tt\])p(s?):`)
	encodedURL     = regexp.MustCompile(`(?i)^[a-z]+%3A%2F%2F`)
)

// unwrap removes the spaces, invisible marks, brackets and quotes around an address.
func unwrap(text string) string {
	for before := ""; before != text; {
		before = text
		text = strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
		for _, pair := range enclosures {
			rest, opened := strings.CutPrefix(text, pair[0])
			if inner, closed := strings.CutSuffix(strings.TrimRight(rest, ".,;"), pair[1]); opened && closed {
				text = inner
			}
		}
	}
	return text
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
