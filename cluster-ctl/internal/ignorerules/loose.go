package ignorerules

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// looseRule is a rule as release 0.5 read it: without surrounding white space or "./", in either Unicode form, with
// classes of characters rather than bytes, and with a literal "?". Users rely on what it keeps private.
type looseRule struct {
	pattern           *regexp.Regexp
	line              int // from 1
	negated, onlyDirs bool
}

type looseRules []looseRule

// parseLoose returns the rules of one line, in which a carriage return also ends a rule.
func parseLoose(line string, number int) (rules looseRules) {
	for text := range strings.SplitSeq(strings.TrimPrefix(line, "\ufeff"), "\r") {
		text = norm.NFC.String(strings.TrimSpace(text))
		if text == "" || text[0] == '#' {
			continue
		}
		rule := looseRule{line: number}
		text, rule.negated = strings.CutPrefix(text, "!")
		text, rule.onlyDirs = strings.CutSuffix(text, "/")
		if _, err := path.Match(text, ""); err != nil {
			return nil
		}
		if pattern, err := regexp.Compile(looseExpression(text)); err == nil {
			rule.pattern = pattern
			rules = append(rules, rule)
		}
	}
	return rules
}

func looseExpression(text string) string {
	start := "(^|/)"
	if strings.Contains(text, "/") {
		start, text = "^", path.Join("/", text)
	}
	if strings.HasSuffix(text, "/**") {
		text += "/*"
	}
	if rest, ok := strings.CutPrefix(text, "/**"); ok && rest[0] != '/' { // it matched whole directories only
		start, text = "/", rest
	}
	pairs := []string{"/**/", "(/|/.+/)", "**/", "(|.*/)", "/**", "(|/.*)", `\*`, `\*`, "*", "[^/]*", "[!", "[^/", "[^", "[^/"}
	for _, c := range strings.Split(".?+(){}|$^", "") {
		pairs = append(pairs, `\`+c, `\`+c, c, `\`+c)
	}
	return start + strings.NewReplacer(pairs...).Replace(text) + "$"
}

// ignoringLine returns the line of the rule that leaves an entry out, or 0.
func (l looseRules) ignoringLine(below string, isDir bool) int {
	below = "/" + norm.NFC.String(below)
	for _, rule := range slices.Backward(l) {
		if (isDir || !rule.onlyDirs) && rule.pattern.MatchString(below) {
			if rule.negated {
				return 0
			}
			return rule.line
		}
	}
	return 0
}
