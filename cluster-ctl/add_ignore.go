package main

import (
	"path"
	"regexp"
	"slices"
	"strings"

	ignore "github.com/crackcomm/go-gitignore"
	"github.com/urfave/cli/v2"
	"golang.org/x/text/unicode/norm"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// ignoreRules returns the filter of --ignore-rules-path and --ignore, or nil.
func ignoreRules(c *cli.Context) (func(below string, isDir bool) bool, error) {
	lines := c.StringSlice("ignore")
	if file := c.String("ignore-rules-path"); c.IsSet("ignore-rules-path") {
		text, err := textfile.ReadFile(file)
		if err != nil {
			return nil, usagef("cannot read --ignore-rules-path %q: %v", file, err)
		}
		lines = append(strings.Split(text, "\n"), lines...)
	}
	rules, err := parseIgnoreList(lines)
	if len(rules) == 0 {
		return nil, err
	}
	return rules.ignores, nil
}

// ignoreList has one pattern of the library for each rule. Given only names, as by Kubo, the library never matches ".git/".
// Given paths and all rules, it lets "!.well-known" include every ignored file below that directory.
type ignoreList []ignoreRule

type ignoreRule struct {
	pattern           *ignore.GitIgnore
	negated, onlyDirs bool
}

// endOfPath keeps a pattern from matching the entries below its match. No name contains it.
const endOfPath = "\x00"

func parseIgnoreList(lines []string) (rules ignoreList, _ error) {
	operators := regexp.MustCompile(`\\?([+(){}|$^])`) // the library would take "c++" for a regular expression, and drop it
	for _, line := range lines {
		if strings.Contains(line, endOfPath) {
			return nil, usagef("the ignore rule %q seems to be UTF-16, as PowerShell's >> appends it; retype it, and save the file as UTF-8", line)
		}
		text := norm.NFC.String(strings.TrimSpace(line))
		if text == "" || text[0] == '#' {
			continue
		}
		var rule ignoreRule
		text, rule.negated = strings.CutPrefix(text, "!")
		if text, rule.onlyDirs = strings.CutSuffix(text, "/"); strings.Contains(text, "/") {
			text = path.Join("/", text)
		}
		if strings.HasSuffix(text, "/**") { // the library would also match the directory itself
			text += "/*"
		}
		_, err := path.Match(text, "")
		if err == nil {
			text = strings.NewReplacer("[!", "[^/", `[\^`, "[^/").Replace(operators.ReplaceAllString(text, `\$1`))
			rule.pattern, err = ignore.CompileIgnoreLines(text + endOfPath)
		}
		if err != nil {
			return nil, usagef("invalid ignore rule %q: %v; put a backslash before a literal bracket or backslash", line, err)
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

func (l ignoreList) ignores(below string, isDir bool) bool {
	below = norm.NFC.String(below) + endOfPath // macOS decomposes accents
	for _, rule := range slices.Backward(l) {
		if (isDir || !rule.onlyDirs) && rule.pattern.MatchesPath(below) {
			return !rule.negated
		}
	}
	return false
}
