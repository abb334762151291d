package filetree

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Report is what a walk found besides the entries.
type Report struct {
	Warnings   []string
	Incomplete []string   // those of Warnings that say that the content may be partial
	Changed    bool       // a file grew, so some of Incomplete are not about Open
	Open       []OpenFile // those that count as incomplete only because a program has them open
	DotFiles   string     // a warning that names those that were left out, or ""
	Vanished   []string   // paths of the entries that were listed, and gone when their turn came
}

// OpenFile is a file that was written lately and is still open for writing.
type OpenFile struct {
	Path string
	Size int64 // when it was read
}

const vanishedWarning = "vanished and was left out"

// AddVanished adds those files of an earlier walk that are still gone.
func (r *Report) AddVanished(paths []string) {
	for _, at := range paths {
		if isGone(at) {
			r.Vanished, r.Warnings = append(r.Vanished, at), append(r.Warnings, fmt.Sprintf("%q %s", at, vanishedWarning))
		}
	}
}

// maxWarnings bounds the paths that are named for one kind of warning.
const maxWarnings = 10

// tally names the first paths of a kind, and counts the others.
type tally struct {
	kind       string
	incomplete bool
	paths      []string
	more       int
}

func (t *tally) add(at string) {
	if len(t.paths) < maxWarnings {
		t.paths = append(t.paths, at)
	} else {
		t.more++
	}
}

func (t *tally) rest() string {
	if t.more == 0 {
		return ""
	}
	return fmt.Sprintf(" (and %d more)", t.more)
}

// reporter collects a Report.
type reporter struct {
	tallies  []*tally
	dotFiles tally
	vanished []string
	open     []OpenFile
}

func (r *reporter) warn(at, kind string) *tally {
	i := slices.IndexFunc(r.tallies, func(t *tally) bool { return t.kind == kind })
	if i < 0 {
		i, r.tallies = len(r.tallies), append(r.tallies, &tally{kind: kind})
	}
	r.tallies[i].add(at)
	return r.tallies[i]
}

func (r *reporter) warnIncomplete(at, kind string) { r.warn(at, kind).incomplete = true }

// skipDotFile names .well-known first, because a site needs it.
func (r *reporter) skipDotFile(at string) {
	t := &r.dotFiles
	if t.add(at); filepath.Base(at) == ".well-known" {
		t.paths = slices.Insert(t.paths[:len(t.paths)-1], 0, at)
	}
}

func (r *reporter) report() Report {
	out := Report{Vanished: r.vanished, Open: r.open}
	for _, t := range r.tallies {
		out.Changed = out.Changed || t.incomplete && t.kind != openWarning
		for i, at := range t.paths {
			rest := ""
			if i == len(t.paths)-1 {
				rest = t.rest()
			}
			text := fmt.Sprintf("%q%s %s", at, rest, t.kind)
			if out.Warnings = append(out.Warnings, text); t.incomplete {
				out.Incomplete = append(out.Incomplete, text)
			}
		}
	}
	var quoted []string
	for _, at := range r.dotFiles.paths {
		quoted = append(quoted, fmt.Sprintf("%q", at))
	}
	if len(quoted) > 0 {
		out.DotFiles = fmt.Sprintf("dot files were left out: %s%s; include one with a rule such as --ignore '!.well-known', or confirm with --ignore '.*'",
			strings.Join(quoted, ", "), r.dotFiles.rest())
	}
	return out
}
