package ignorerules

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/git-pkgs/gitignore"
)

// Rules leave out what Git ignores. Publishing cannot be undone, so they also leave out, with a warning, an entry
// that a rule misses only by its spelling; see looseRule. They are not safe for concurrent use.
type Rules struct {
	lines    []string
	git      *gitignore.Matcher
	loose    looseRules
	invalid  []error // of the rules that cannot match what they were meant to
	warnings []string
	warned   map[string]bool // paths
}

// maxNamed bounds the entries that get a warning of their own.
const maxNamed = 10

// iconRule is the usual rule for the file in which macOS keeps the icon of a folder. Its carriage return is intended.
const iconRule = "Icon\r"

// Parse reads the texts of several files as one list, in which the last rule that matches decides.
func Parse(texts ...string) (*Rules, error) {
	r := &Rules{git: gitignore.New(""), warned: map[string]bool{}}
	for _, text := range texts {
		r.lines = append(r.lines, linesOf(text)...)
	}
	var spelled strings.Builder
	spelled.WriteString("\ufeff") // the library removes one of these, and one carriage return from each line
	for i, line := range r.lines {
		if strings.Contains(line, "\x00") {
			return nil, fmt.Errorf("the ignore rule %q seems to be UTF-16, as PowerShell's >> appends it; retype it, and save the file as UTF-8", line)
		}
		text, ok := respell(line)
		if !ok {
			r.noteMalformed(i+1, "put a backslash before a literal bracket or backslash")
		} else if text != "" && !utf8.ValidString(line) {
			r.invalid = append(r.invalid, fmt.Errorf("the ignore rule %q is not UTF-8, so it misses names that are; save the file as UTF-8", line))
		}
		spelled.WriteString(text + "\r\n")
		r.loose = append(r.loose, parseLoose(line, i+1)...)
	}
	r.git.AddPatterns([]byte(spelled.String()), "")
	for _, invalid := range r.git.Errors() {
		r.noteMalformed(invalid.Line, invalid.Message)
	}
	return r, nil
}

func linesOf(text string) (lines []string) {
	for line := range strings.SplitSeq(strings.TrimPrefix(text, "\ufeff"), "\n") {
		lines = append(lines, strings.TrimSuffix(line, "\r"))
	}
	return lines
}

func (r *Rules) noteMalformed(line int, why string) {
	r.invalid = append(r.invalid, fmt.Errorf("the ignore rule %q matches nothing; %s", r.lines[line-1], why))
}

// Ignores reports whether to leave out the entry at a path with slashes, in a directory that is not left out.
func (r *Rules) Ignores(below string, isDir bool) bool {
	asked := below
	if isDir {
		asked += "/"
	}
	git := r.git.MatchDetail(asked)
	if git.Ignored {
		return true
	}
	switch line := r.loose.ignoringLine(below, isDir); {
	case line == 0:
	case git.Negate && git.Line > line:
		r.warnOfEntry(below, fmt.Sprintf("is not ignored, because the rule %q matches it as in Git; release 0.5 left it out", r.lines[git.Line-1]))
	case r.lines[line-1] == iconRule:
		r.warnOfEntry(below, fmt.Sprintf("is not ignored, because the rule %q does not match it in Git; release 0.5 left it out", iconRule))
	default:
		r.warnOfEntry(below, fmt.Sprintf("was left out, although in Git the rule %q does not match it; "+
			"correct the rule's spelling, or include the entry with a later rule that begins with !", r.lines[line-1]))
		return true
	}
	return false
}

func (r *Rules) warnOfEntry(below, text string) {
	if !r.warned[below] && len(r.warned) < maxNamed {
		r.warnings = append(r.warnings, fmt.Sprintf("%q %s", below, text))
	}
	r.warned[below] = true
}

// Warnings names the entries so far that the rules treat in a way that may surprise.
func (r *Rules) Warnings() []string {
	if more := len(r.warned) - maxNamed; more > 0 {
		return append(slices.Clone(r.warnings), fmt.Sprintf("the ignore rules may not mean what was intended for %d more entries", more))
	}
	return r.warnings
}
