package refdoc

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

// ManualCommands checks that the guides in a directory name only commands and flags that app has. That also covers
// the commands that no test can run.
func ManualCommands(t testing.TB, docs string, app *cli.App) {
	t.Helper()
	line := regexp.MustCompile("[ `(]" + app.Name + " [^`|;&<>#)\n]+")
	checked := 0
	for _, dir := range []string{".", "guides", "operations"} {
		pages, _ := filepath.Glob(filepath.Join(docs, dir, "*.md")) // the pattern is valid
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			for _, command := range line.FindAllString(string(text), -1) {
				checked++
				if word := unknownWord(app, strings.Fields(command[1:])[1:]); word != "" {
					t.Errorf("%s: %s: unknown command or flag %q", page, command[1:], word)
				}
			}
		}
	}
	if checked == 0 {
		t.Errorf("%s has no command of %s", docs, app.Name)
	}
}

// unknownWord returns the first argument that should be a command or flag of app and is not, or "".
func unknownWord(app *cli.App, args []string) string {
	commands, flags := app.Commands, slices.Concat(app.Flags, []cli.Flag{cli.HelpFlag, cli.VersionFlag})
	for i := 0; i < len(args); i++ {
		word := args[i]
		if len(word) > 1 && word[0] == '-' {
			name, _, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
			at := slices.IndexFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
			if at < 0 {
				return word
			}
			if flag, ok := flags[at].(cli.DocGenerationFlag); ok && flag.TakesValue() && !hasValue {
				i++
			}
		} else if c, _ := cliutil.Find(commands, []string{word}); c != nil {
			commands, flags = c.Subcommands, slices.Concat(c.Flags, flags)
		} else if len(commands) > 0 && word[0] >= 'a' && word[0] <= 'z' { // not a placeholder
			return word
		}
	}
	return ""
}
