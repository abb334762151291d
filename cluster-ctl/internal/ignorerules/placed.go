package ignorerules

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/git-pkgs/gitignore"
)

const gitFile = ".gitignore"

// Source is a file of rules, or one rule from the command line.
type Source struct {
	Text string
	File string // "" for the command line
	// Seen is what PathsTo returned for an earlier run. The rules also match as they did then, wherever the added
	// directory is now.
	Seen []string
}

// dirs returns the absolute directories from which the rules apply outside a work tree.
func (s Source) dirs() []string {
	if s.File == "" {
		return []string{absolute("."), absolute("/")}
	}
	return []string{filepath.Dir(absolute(s.File))}
}

// PathsTo returns the paths by which the rules reach the added directory root from the directories above it.
func (s Source) PathsTo(root string) (paths []string) {
	placed := placedSource{isGitFile: filepath.Base(s.File) == gitFile, dirs: s.dirs()}
	if root = absolute(root); s.File != "" {
		placed.file = absolute(s.File)
	} else if rule := strings.TrimPrefix(s.Text, "!"); !strings.Contains(strings.TrimSuffix(rule, "/"), "/") {
		return nil // it matches a name anywhere
	} else if !strings.HasPrefix(rule, "/") {
		placed.dirs = placed.dirs[:1] // not an absolute path
	}
	for _, dir := range placed.inWorkTree(workTree(root)).dirs {
		if below, err := filepath.Rel(dir, root); err == nil && filepath.IsLocal(below) && below != "." {
			paths = append(paths, filepath.ToSlash(below))
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// Placed are Rules that know where they were written. Kubo and release 0.5 apply all rules from the top of the added
// directory, and Git applies each file's from its own directory. Publishing cannot be undone, so an entry is left out
// if either reading ignores it, with a warning if only one does. They are not safe for concurrent use.
type Placed struct {
	*Rules
	files   []string       // absolute
	sources []placedSource // the first that matches decides
	byRoot  map[string]reading
	// readsGitFiles is true if a source is a .gitignore. Those below it then apply too, as in Git.
	readsGitFiles bool
	// keepsAnArgument is true if the rules leave something of one of several arguments.
	keepsAnArgument bool
	wrapped         bool // the arguments are stored in one directory
}

// placedSource holds the rules of a Source.
type placedSource struct {
	file      string // absolute; "" for the command line
	isGitFile bool
	found     bool     // a .gitignore that no Source names
	dirs      []string // absolute; the rules apply from each, and unless isGitFile from the added directory
	lines     []string
	seen      []string // see Source.Seen
	root      string   // the absolute directory that seen leads to
}

// reading is the sources as they apply to one added directory.
type reading struct {
	root   string // absolute
	layers []layer
	inside map[string]reading // with the .gitignore files down to a directory below root
}

// layer is a source with its matcher. All rules of that are negated, which makes it disregard an entry's parents.
type layer struct {
	placedSource
	matcher *gitignore.Matcher
}

// anyName is a name that only a wildcard matches.
const anyName = "\x01"

// ruleList matches a rule that was meant as several, or has a comment.
var ruleList = regexp.MustCompile(`[^\\],| #`)

// Place parses sources as one list. It refuses a rule that would let the files through that it was meant for.
func Place(sources []Source) (*Placed, error) {
	for _, source := range sources {
		if source.File == "" && ruleList.MatchString(source.Text) {
			return nil, fmt.Errorf("--ignore %q is one rule, with its commas and comments; "+
				"repeat the flag for each rule, or put a backslash before a comma or # that is part of a name", source.Text)
		}
	}
	p, err := place(sources)
	if err == nil && len(p.invalid) > 0 {
		return nil, p.invalid[0]
	}
	return p, err
}

func place(sources []Source) (*Placed, error) {
	var texts []string
	for _, source := range sources {
		texts = append(texts, source.Text)
	}
	rules, err := Parse(texts...)
	if err != nil {
		return nil, err
	}
	p, lines := &Placed{Rules: rules, byRoot: map[string]reading{}}, rules.lines
	for _, source := range sources {
		count := strings.Count(source.Text, "\n") + 1
		placed := placedSource{isGitFile: filepath.Base(source.File) == gitFile, lines: lines[:count], dirs: source.dirs(), seen: source.Seen}
		if lines = lines[count:]; source.File != "" {
			placed.file = absolute(source.File)
			p.files = append(p.files, placed.file)
		}
		p.readsGitFiles = p.readsGitFiles || placed.isGitFile
		p.sources = append(p.sources, placed)
	}
	slices.Reverse(p.sources)
	slices.SortStableFunc(p.sources, func(a, b placedSource) int { return cmp.Compare(b.precedence(), a.precedence()) })
	return p, nil
}

// precedence is as in Git for the files that Git reads, and highest for any other source.
func (s placedSource) precedence() int {
	switch file := filepath.ToSlash(s.file); {
	case s.isGitFile:
		return len(s.dirs[0])
	case strings.HasSuffix(file, "/info/exclude"):
		return 0
	case strings.HasSuffix(file, "/git/ignore"), strings.HasSuffix(file, "/.gitignore_global"):
		return -1
	}
	return highestPrecedence
}

const highestPrecedence = 1 << 30

// isOfGit reports whether Git reads the source. It then also ignores build output, which people do add.
func (s placedSource) isOfGit() bool { return s.precedence() != highestPrecedence }

// inWorkTree returns s as it applies in a work tree of Git. Git applies info/exclude and the user's own file, which
// can have any name, from the top.
func (s placedSource) inWorkTree(top string) placedSource {
	if top != "" && s.file != "" && !(s.isGitFile && strings.HasPrefix(s.file, top+string(filepath.Separator))) {
		s.dirs = append(slices.Clone(s.dirs), top)
	}
	return s
}

// workTree returns the top of the work tree that contains an absolute directory, or "".
func workTree(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
	}
	return ""
}

func absolute(name string) string {
	if abs, err := filepath.Abs(name); err == nil {
		return abs
	}
	return name
}

func (s placedSource) compile() layer {
	var spelled strings.Builder
	for _, line := range s.lines {
		if rest, relative := strings.CutPrefix(line, "./"); relative && !s.isGitFile { // as a shell completes it
			line = "/" + rest
		}
		if text, _ := respell(line); strings.TrimPrefix(text, "!") != "" {
			spelled.WriteString("!" + strings.TrimPrefix(text, "!"))
		}
		spelled.WriteString("\r\n")
	}
	l := layer{s, gitignore.New("")}
	l.matcher.AddPatterns([]byte(spelled.String()), "")
	return l
}

// match returns the number of the last line that matches an entry from one of dirs or by a seen path, or 0.
func (l layer) match(dirs []string, entry string, isDir bool) (line int) {
	from := func(dir, prefix string) {
		if below, err := filepath.Rel(dir, entry); err == nil && filepath.IsLocal(below) && below != "." {
			if below = path.Join(prefix, filepath.ToSlash(below)); isDir {
				below += "/"
			}
			line = max(line, l.matcher.MatchDetail(below).Line)
		}
	}
	for _, dir := range dirs {
		from(dir, "")
	}
	for _, prefix := range l.seen {
		from(l.root, prefix)
	}
	return line
}

// ignoringRule returns the rule that ignores an entry whose parents are not ignored, or "".
func (r reading) ignoringRule(entry string, isDir bool) string {
	for _, l := range r.layers {
		line := l.match(l.dirs, entry, isDir)
		if !l.isGitFile {
			line = max(line, l.match([]string{r.root}, entry, isDir))
		}
		if line > 0 && strings.HasPrefix(l.lines[line-1], "!") {
			return ""
		} else if line > 0 {
			return l.lines[line-1]
		}
	}
	return ""
}

// literalReading has all rules.
func (p *Placed) literalReading(root string) reading {
	r := reading{root: absolute(root), inside: map[string]reading{}}
	top := workTree(r.root)
	for _, source := range p.sources {
		source.root = r.root
		r.layers = append(r.layers, source.inWorkTree(top).compile())
	}
	for dir := r.root; p.readsGitFiles && (dir == r.root || p.isBelowGitFile(dir)); dir = filepath.Dir(dir) {
		if r = p.withGitFile(r, dir); dir == filepath.Dir(dir) {
			break
		}
	}
	return r
}

// keepsAnEntry reports whether the rules leave anything but dot files at the top of the directory.
func (r reading) keepsAnEntry() bool {
	entries, _ := os.ReadDir(r.root) // the walk reports an error
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !strings.HasPrefix(e.Name(), ".") && r.ignoringRule(filepath.Join(r.root, e.Name()), e.IsDir()) == ""
	})
}

// readingOf omits the rules that cover the entire directory if they leave nothing of it or of another argument.
// People add their build output, which Git ignores.
func (p *Placed) readingOf(root string) reading {
	r, known := p.byRoot[root]
	if known {
		return r
	}
	if r = p.literalReading(root); !p.keepsAnArgument && !r.keepsAnEntry() {
		for i, l := range r.layers {
			r.layers[i] = l.withoutCovering(r.root)
		}
	}
	p.byRoot[root] = r
	return r
}

// withoutCovering returns l without the rules that name a directory, and match everything in it.
func (l layer) withoutCovering(dir string) layer {
	kept := l.placedSource
	kept.lines = slices.DeleteFunc(slices.Clone(l.lines), func(line string) bool {
		above := slices.DeleteFunc(slices.Clone(l.dirs), func(from string) bool { return from == dir && !l.found })
		one := placedSource{isGitFile: l.isGitFile, lines: []string{line}, seen: l.seen, root: l.root}
		return one.compile().match(above, filepath.Join(dir, anyName), false) > 0
	})
	return kept.compile()
}

// Ignores is Rules.Ignores for an entry of the added directory root.
func (p *Placed) Ignores(root, below string, isDir bool) bool {
	if len(p.sources) == 0 {
		return false
	}
	r := p.readingOf(root)
	entry := filepath.Join(r.root, filepath.FromSlash(below))
	if r = p.readingIn(r, filepath.Dir(entry)); path.Base(below) == gitFile && len(p.files) > 0 && !p.readsGitFiles {
		p.warnOfEntry(below, "has no effect; give it with another --ignore-rules-path")
	}
	fromTop, rule := p.Rules.Ignores(below, isDir), r.ignoringRule(entry, isDir)
	switch {
	case fromTop && rule == "":
		p.warnOfEntry(below, fmt.Sprintf("was left out, although Git keeps it, because all rules also apply from the top of the added directory; "+
			"include it with --ignore %q", "!/"+below))
	case !fromTop && rule != "":
		p.warnOfEntry(below, fmt.Sprintf("was left out by the rule %q, as in Git", rule))
	case !fromTop:
		return p.ignoresInWrapper(filepath.Base(r.root), below, isDir)
	}
	return fromTop || rule != ""
}

// Includes reports whether the command line asks for a dot file that is not ignored, with a rule such as "!.well-known".
// A file's rule does not, because it says what Git keeps, and neither does a wildcard for all names.
func (p *Placed) Includes(root, below string, isDir bool) bool {
	if len(p.sources) == 0 {
		return false
	}
	r := p.readingOf(root)
	return slices.ContainsFunc(r.layers, func(l layer) bool {
		if l.file != "" {
			return false
		}
		line := l.match(append(slices.Clone(l.dirs), r.root), filepath.Join(r.root, filepath.FromSlash(below)), isDir)
		if line == 0 {
			return false
		}
		rule, negated := strings.CutPrefix(l.lines[line-1], "!")
		name := path.Base(rule)
		return negated && strings.HasPrefix(name, ".") && strings.Trim(name, ".*?") != ""
	})
}
