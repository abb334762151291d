package reported

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// maxLayers limits the wrappers around an address. Each costs a pass over the text.
const maxLayers = 16

// punctuation can follow an address in a sentence.
const punctuation = ".,;:!?。，"

var (
	enclosures = [][2]string{{"<", ">"}, {`"`, `"`}, {"'", "'"}, {"`", "`"}, {"“", "”"}, {"‘", "’"}, {"„", "“"}, {"«", "»"}, {"(", ")"}, {"[", "]"},
		{"*", "*"}, {"_", "_"}, {"{{", "}}"}, {"&lt;", "&gt"}, {"&quot;", "&quot"}, {"%3C", "%3E"}} // a final ; is punctuation

	// lead matches the beginning of a list item or a quoted mail, and a label.
	lead = regexp.MustCompile(`(?i)^(?:(?:[-*+•>]|\d{1,9}[.)]|(?:ipfs |root )?(?:cid|hash|link|path) ?:)\s|URL:|CID:)`)
	// encodedTail matches a space, quote or bracket that a program took for the end of a link.
	encodedTail = regexp.MustCompile(`(?i)(?:%(?:20|22|3E|0A|0D|C2%A0|E2%80%8B)|&(?:gt|quot|nbsp))$`)
	hostSuffix  = regexp.MustCompile(`^(\S+://\S+) \[((?:[\w-]+(?:\.|\[\.\]))+[\w-]+)\]$`) // as Proofpoint adds to plain text
	inJSON      = regexp.MustCompile(`(?i)^(?:[a-z]+:\\/)?\\/`)
	lineBreak   = regexp.MustCompile(`[ \t]*\r?\n[> \t]*`)
	webFile     = regexp.MustCompile(`(?i)^[^/]*\.(?:html?|php|js|css|json|png|jpe?g|gif|svg|pdf|txt)$`) // no domain ends like that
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
	for before, layers := "", 0; before != text && layers < maxLayers; layers++ {
		before = text
		text = syntax.Trim(lead.ReplaceAllString(text, ""))
		if target, ok := linkTarget(strings.TrimRight(text, punctuation)); ok {
			text = target
		} else if inner, ok := enclosed(text); ok {
			text = inner
		} else if joined, ok := joinLines(text); ok {
			text = joined
		} else if link, ok := withoutHostSuffix(strings.TrimRight(text, punctuation)); ok {
			text = link
		} else if inJSON.MatchString(text) {
			text = strings.NewReplacer(`\/`, "/", `\u0026`, "&").Replace(text)
		} else if target, ok := redirectTarget(refang(text)); ok && !hasSeveral(refang(text)) {
			text = target
		}
	}
	return text
}

// joinLines returns a URL or a CID that was wrapped over several lines, unless they could be separate addresses.
func joinLines(text string) (string, bool) {
	const maxLines = 32
	lines := lineBreak.Split(text, maxLines)
	if len(lines) == 1 || strings.ContainsFunc(strings.Join(lines, ""), unicode.IsSpace) {
		return "", false
	}
	joined := lines[0]
	for _, line := range lines[1:] {
		if line == "" || strings.Contains(refang(line), "://") || isAddress(line) && !webFile.MatchString(line) && isAddress(joined) {
			return "", false
		}
		joined += line
	}
	_, err := api.DecodeCid(joined)
	return joined, err == nil || schemePrefix.MatchString(refang(joined))
}

func isAddress(line string) bool {
	_, err := parse(withoutPunctuation(strings.TrimLeft(line, `<"'([{`)), true)
	return err == nil
}

// destination returns the link at the end of any redirects. Calling unwrap for that would take exponential time.
func destination(link string) string {
	for range maxLayers {
		target, ok := redirectTarget(refang(link))
		if !ok {
			break
		}
		link = target
	}
	return link
}

// withoutHostSuffix returns the link in "LINK [HOST]", if it leads to that host or a subdomain.
func withoutHostSuffix(text string) (string, bool) {
	match := hostSuffix.FindStringSubmatch(text)
	if match == nil {
		return "", false
	}
	target, err := url.Parse(refang(destination(match[1])))
	return match[1], err == nil && strings.HasSuffix("."+strings.ToLower(target.Hostname()), "."+strings.ToLower(refang(match[2])))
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
	label, target := strings.Trim(match[1], " /"), destination(match[2])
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
		if tail := encodedTail.FindString(text[max(0, len(text)-len("%E2%80%8B")):]); tail != "" {
			size = len(tail)
		} else if !strings.ContainsRune(marks, last) {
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
