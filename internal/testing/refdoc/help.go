package refdoc

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

// Groups checks that each command of a program is in exactly one group of its help.
func Groups(t testing.TB, app *cli.App, groups []cliutil.Group) {
	t.Helper()
	for _, name := range cliutil.Ungrouped(app, groups) {
		t.Errorf("the command %s has no group; add it to commandGroups in %s/help.go", name, app.Name)
	}
	seen := map[string]bool{}
	for _, group := range groups {
		for _, name := range group.Commands {
			if app.Command(name) == nil || seen[name] {
				t.Errorf("group %s: %s is not a command, or is listed twice", group.Title, name)
			}
			seen[name] = true
		}
	}
}

// Suggestions checks that each suggestion can be reached, and that the commands it names exist.
func Suggestions(t testing.TB, page string, app *cli.App, suggestions cliutil.Suggestions) {
	t.Helper()
	seen := map[string]bool{}
	for _, suggestion := range suggestions {
		QuotedCommands(t, page, app, suggestion.Advice)
		for typed := range strings.SplitSeq(suggestion.Typed, ", ") {
			words := strings.Fields(typed)
			if c, used := cliutil.Find(app.Commands, words); seen[typed] || used == len(words) || c != nil && len(c.Subcommands) == 0 {
				t.Errorf("the suggestion for %q is never shown: that is a command, or has an earlier suggestion", typed)
			}
			seen[typed] = true
		}
	}
}

var quotedCommand = regexp.MustCompile(`'(cluster-[a-z]+)((?: [a-z][a-z-]*)+)([^']*)'`)

// QuotedCommands checks that text quotes a command, and that all such commands and their flags exist.
// Those of the other program are looked up in the reference page.
func QuotedCommands(t testing.TB, page string, app *cli.App, text string) {
	t.Helper()
	reference, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	matches := quotedCommand.FindAllStringSubmatch(text, -1)
	if len(matches) == 0 {
		t.Errorf("%q names no command", text)
	}
	for _, match := range matches {
		_, rest, exists := strings.Cut(string(reference), "# "+match[1]+match[2]+"\n")
		flags, _, _ := strings.Cut(rest, "\n#")
		if words := strings.Fields(match[2]); match[1] == app.Name {
			c, used := cliutil.Find(app.Commands, words)
			if exists = used == len(words); exists {
				flags = flagTable(slices.Concat(c.Flags, app.Flags))
			}
		}
		for word := range strings.FieldsSeq(match[3]) {
			if word[0] == '-' && !strings.Contains(flags, "`"+word+"`") && !strings.Contains(flags, "`"+word+" ") {
				exists = false
			}
		}
		if !exists {
			t.Errorf("%s: no such command or flag", match[0])
		}
	}
}
