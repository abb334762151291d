package ignorerules

import (
	"errors"
	"flag"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

var (
	seed   = flag.Uint64("seed", 1, "other rules and names for each")
	rounds = flag.Int("rounds", 250, "number of generated files of rules")
)

type generator struct{ *rand.Rand }

func (g generator) pick(words ...string) string { return words[g.IntN(len(words))] }

func (g generator) name() string {
	return g.pick("a", "a", "b", "b", "ab", "a.b", ".a", "B", "1", "a1", "-", "_", "]", "[", "!a", "#a", "a ", " a", "a\t", "a\r", `a\`,
		"*", "?", "^", ":", "\u00e9", "e\u0301", "\ufeffa")
}

// tree creates entries below dir, and returns whether each is a directory.
func (g generator) tree(t *testing.T, dir string) map[string]bool {
	entries := map[string]bool{}
	for parents := []string{""}; len(entries) < 150; {
		at := parents[g.IntN(len(parents))] + g.name()
		if _, exists := entries[at]; exists {
			continue
		}
		var err error
		if entries[at] = strings.Count(at, "/") < 3 && g.IntN(6) == 0; entries[at] {
			parents, err = append(parents, at+"/"), os.Mkdir(filepath.Join(dir, at), 0o700)
		} else {
			err = os.WriteFile(filepath.Join(dir, at), nil, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return entries
}

func (g generator) term() string {
	switch g.IntN(10) {
	case 0, 1, 2:
		return g.name()
	case 3:
		return `\` + g.name()
	case 4, 5:
		class := g.pick("[", "[", "[!", "[^")
		for range 1 + g.IntN(3) {
			class += g.pick("a", "b", "-", "-", "_", ".", "1", "]", "[", ":", "/", "*", " ", "\r", `\]`, `\\`, `\-`, "\u00e9", "a-b", "[:alpha:]", "[:digit:]", "[:x:]")
		}
		return class + "]"
	}
	return g.pick("*", "*", "*", "?", "?", "/", "/", "**", "**/", "/**", "/**/", `\/`)
}

// Versions of Git differ in whether "a**/b" matches "ab", and none documents a "**" beside an escaped slash.
var unspecified = regexp.MustCompile(`^[^*?[\\]*[^*?[\\/]\*\*+(/|\s*$)|\*\*\\/`)

func (g generator) rules() string {
	text := g.pick("", "", "\ufeff") + g.pick("", "", "", "*\n", "*\n!*/\n")
	for range 1 + g.IntN(4) {
		line := g.pick("", "", "", "/")
		for range 1 + g.IntN(3) {
			line += g.term()
		}
		line += g.pick("", "", "", "", "", "/", " ", "  ", `\ `, `\\ `, "\t", `\`, "\r")
		if !unspecified.MatchString(strings.TrimPrefix(line, "!")) {
			text += g.pick("", "", "!") + line + g.pick("\n", "\n", "\r\n")
		}
	}
	return strings.TrimSuffix(text, g.pick("", "\n"))
}

// git runs without the user's configuration. Its exit code 1 means that nothing is ignored.
func git(t *testing.T, dir, input string, args ...string) string {
	cmd := exec.CommandContext(t.Context(), "git", args...)
	cmd.Dir, cmd.Stdin, cmd.Env = dir, strings.NewReader(input), []string{"GIT_CONFIG_NOSYSTEM=1", "HOME=" + dir}
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != 1) {
		t.Fatalf("git %s: %v", args[0], err)
	}
	return string(out)
}

func TestRulesAgreeWithGit(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the names need a file system that compares bytes")
	}
	t.Logf("-seed %d", *seed)
	g, dir := generator{rand.New(rand.NewPCG(*seed, 0))}, t.TempDir()
	git(t, dir, "", "init", "--quiet")
	entries, input := g.tree(t, dir), ""
	for at := range entries {
		input += "./" + at + "\x00" // a leading colon would be an option
	}
	verdicts := map[bool]int{}
	for range *rounds {
		text := g.rules()
		if err := os.WriteFile(filepath.Join(dir, ".gitignore"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		ignored, rules := "\x00"+git(t, dir, input, "check-ignore", "--no-index", "--stdin", "-z"), mustParse(t, text)
		for at, isDir := range entries {
			want := strings.Contains(ignored, "\x00./"+at+"\x00")
			verdicts[want]++
			got := rules.Ignores(at, isDir)
			if rules.git.MatchPath(at, isDir) != want || got != want && !(got && rules.warned[at]) {
				t.Errorf("the rules %q ignore %q (directory: %t): Git says %t", text, at, isDir, want)
				break
			}
		}
	}
	if min(verdicts[true], verdicts[false]) < *rounds*len(entries)/10 {
		t.Errorf("the generated cases are one-sided: %v", verdicts)
	}
}

// The added directory has a file of rules, and so have its parent, one of its subdirectories and a sibling.
func TestPlacedRulesAgreeWithGit(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the names need a file system that compares bytes")
	}
	g, repo := generator{rand.New(rand.NewPCG(*seed, 1))}, t.TempDir()
	root := filepath.Join(repo, "site")
	git(t, repo, "", "init", "--quiet")
	if err := errors.Join(os.MkdirAll(filepath.Join(root, "sub"), 0o700), os.Mkdir(filepath.Join(repo, "other"), 0o700),
		os.WriteFile(filepath.Join(root, "kept"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	entries, input := map[string]bool{"sub": true}, "./site\x00./site/kept\x00"
	for _, dir := range []string{"", "sub/"} {
		for at, isDir := range g.tree(t, filepath.Join(root, dir)) {
			entries[dir+at] = isDir
		}
	}
	for at := range entries {
		input += "./site/" + at + "\x00"
	}
	differences := 0
	for range *rounds / 2 {
		var sources []Source
		for _, dir := range []string{"site/sub", "", "other", "site"} {
			source := Source{File: filepath.Join(repo, dir, gitFile), Text: g.rules()}
			if dir == "" {
				source.Text += "\n" + g.pick("", "", "!") + "site/" + g.pick("*", "a", "sub/*", "**/b", "*/a") + "\n!/site/kept"
			}
			if sources = append(sources, source); os.WriteFile(source.File, []byte(source.Text), 0o600) != nil {
				t.Fatal("cannot write", source.File)
			}
		}
		ignored := "\x00" + git(t, repo, input, "check-ignore", "--no-index", "--stdin", "-z")
		byGit := func(at string) bool { return strings.Contains(ignored, "\x00./"+path.Join("site", at)+"\x00") }
		rules, err := place(sources)
		if err != nil {
			t.Fatal(err)
		}
		for at, isDir := range entries {
			if byGit(path.Dir(at)) || byGit("kept") { // the walk does not get there, or nothing may be left
				continue
			}
			if got := rules.Ignores(root, at, isDir); got != byGit(at) && !(got && rules.warned[at]) {
				t.Fatalf("%q ignore %q (directory: %t): Git says %t", sources, at, isDir, byGit(at))
			} else if got != rules.Rules.Ignores(at, isDir) {
				differences++
			}
		}
	}
	if differences < *rounds {
		t.Errorf("the place of a file mattered only %d times", differences)
	}
}
