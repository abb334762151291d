package ignorerules

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// argument is a local path on a command line.
type argument struct {
	name, entry string // as given, and absolute
	isDir       bool
	literal     bool // it ends with "." or "..", so no shell pattern produced it
}

// selection decides which arguments the rules ignore.
type selection struct {
	*Placed
	working  string
	shared   string // the deepest directory that contains all arguments, or is the only one
	byParent map[string]reading
}

// Select returns the paths of a command that no rule ignores, because a shell expands "public/*" to ignored ones too.
// It fails if none is left. Call it before Ignores.
func (p *Placed) Select(paths []string) (kept []string, _ error) {
	if len(p.sources) == 0 {
		return paths, nil
	}
	args := localArguments(paths)
	p.wrapped = len(paths) > 1
	s := selection{Placed: p, working: absolute("."), shared: sharedDirectory(args), byParent: map[string]reading{}}
	ignored := map[string]bool{}
	for _, arg := range args {
		if ignored[arg.name] = !arg.literal && s.ignores(arg); !ignored[arg.name] && !p.keepsAnArgument {
			p.keepsAnArgument = !arg.isDir || p.literalReading(arg.name).keepsAnEntry()
		}
	}
	for _, arg := range args { // readingOf would omit the rules that empty these
		ignored[arg.name] = ignored[arg.name] || !p.keepsAnArgument && arg.isDir && !arg.literal && s.empties(arg.entry)
	}
	for _, name := range paths {
		if ignored[name] {
			p.warnOfEntry(name, "matches an ignore rule and was left out")
		} else {
			kept = append(kept, name)
		}
	}
	if len(kept) > 0 {
		return kept, nil
	}
	first := args[0]
	way := fmt.Sprintf("add it without that rule, or add its directory as %q", filepath.Dir(first.name)+"/.")
	if first.isDir {
		way = fmt.Sprintf("to add it nevertheless, give it as %q", filepath.Clean(first.name)+"/.")
	}
	return nil, fmt.Errorf("nothing to add, because %q or its directory matches an ignore rule; %s", first.name, way)
}

func localArguments(paths []string) (args []argument) {
	for _, name := range paths {
		if _, err := os.Lstat(name); err != nil || name == "-" { // a URL, or an error that the add reports
			continue
		}
		info, err := os.Stat(name)
		last := filepath.Base(name)
		args = append(args, argument{name: name, entry: absolute(name), isDir: err == nil && info.IsDir(), literal: last == "." || last == ".."})
	}
	return args
}

func sharedDirectory(args []argument) (dir string) {
	for i, arg := range args {
		if i == 0 {
			if dir = arg.entry; !arg.isDir || len(args) > 1 {
				dir = filepath.Dir(dir)
			}
		}
		for !contains(dir, arg.entry) && dir != filepath.Dir(dir) {
			dir = filepath.Dir(dir)
		}
	}
	return dir
}

// ignores reports whether a rule matches an argument or a directory on the way to it. Git's rules do not count for a
// directory that all arguments share, which is how people add their build output.
func (s selection) ignores(arg argument) bool {
	for at, isDir := arg.entry, arg.isDir; at != filepath.Dir(at); at, isDir = filepath.Dir(at), true {
		r := s.readingAround(at)
		if !contains(at, s.shared) {
			below, _ := filepath.Rel(s.shared, at) // both are absolute
			if s.Rules.Ignores(filepath.ToSlash(below), isDir) || r.ignoringRule(at, isDir) != "" {
				return true
			}
		} else if at != arg.entry && (at == s.working || !contains(s.working, at)) {
			break
		} else if r.withoutGit().ignoringRule(at, isDir) != "" {
			return true
		}
	}
	return false
}

func (s selection) readingAround(entry string) reading {
	dir := filepath.Dir(entry)
	if _, known := s.byParent[dir]; !known {
		s.byParent[dir] = s.literalReading(dir)
	}
	return s.byParent[dir]
}

// empties reports whether a rule that is not Git's names a directory, and matches everything in it.
func (s selection) empties(dir string) bool {
	return !s.git.MatchPath(anyName, false) && slices.ContainsFunc(s.literalReading(dir).withoutGit().layers, func(l layer) bool {
		return len(l.withoutCovering(dir).lines) < len(l.lines)
	})
}

func (r reading) withoutGit() reading {
	r.layers = slices.DeleteFunc(slices.Clone(r.layers), layer.isOfGit)
	return r
}

// ignoresInWrapper applies the rules with a slash from the directory that wraps several arguments, so that "public/*"
// stores no more than "public" would. Select has decided about the argument itself.
func (p *Placed) ignoresInWrapper(argument, below string, isDir bool) bool {
	if !p.wrapped || p.git.MatchPath(argument, true) {
		return false
	}
	stored := argument + "/" + below
	asked := stored
	if isDir {
		asked += "/"
	}
	match := p.git.MatchDetail(asked)
	if !match.Ignored || !strings.Contains(strings.TrimRight(p.lines[match.Line-1], "/ "), "/") {
		return false
	}
	p.warnOfEntry(stored, fmt.Sprintf("was left out by the rule %q", p.lines[match.Line-1]))
	return true
}
