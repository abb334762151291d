package refdoc

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

// CLI checks the section "## NAME" of a page against a program's command tree. exitCodes has
// one row of code and meaning per exit code.
func CLI(t testing.TB, path string, app *cli.App, groups []cliutil.Group, exitCodes [][]string) {
	t.Helper()
	var out strings.Builder
	heading := "\n## " + app.Name + "\n"
	fmt.Fprintf(&out, "%s\n%s.\n\n%s", heading, app.Usage, description(app.Description))
	Groups(t, app, groups)
	if t.Failed() {
		return
	}
	var commands []*cli.Command
	for _, group := range groups {
		first := len(commands)
		for _, name := range group.Commands {
			commands = append(commands, app.Command(name))
		}
		fmt.Fprintln(&out, Markdown([]string{strings.ToLower(group.Title) + " commands", "purpose"}, commandIndex(app.Name, commands[first:])))
	}
	fmt.Fprintf(&out, "### Exit codes of %s\n\n%s", app.Name, Markdown([]string{"code", "meaning"}, exitCodes))
	if flags := flagTable(app.Flags); flags != "" {
		fmt.Fprintf(&out, "\n### Global flags of %s\n\n%s", app.Name, flags)
	}
	writeCommands(&out, app.Name, commands)

	// The tests of both programs may update the page at the same time.
	lock, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(page), heading)
	if !found {
		t.Fatalf("%s has no heading %q", path, heading)
	}
	if next := strings.Index(rest, "\n## "); next >= 0 {
		out.WriteString(rest[next:])
	}
	File(t, path, before+out.String())
}

func visible(commands []*cli.Command) []*cli.Command {
	return slices.DeleteFunc(slices.Clone(commands), func(c *cli.Command) bool { return c.Hidden })
}

func commandIndex(program string, commands []*cli.Command) (rows [][]string) {
	for _, c := range visible(commands) {
		rows = append(rows, []string{fmt.Sprintf("[`%s`](#%s-%s)", c.Name, program, c.Name), inline(c.Usage)})
	}
	return rows
}

func writeCommands(out *strings.Builder, parent string, commands []*cli.Command) {
	for _, c := range visible(commands) {
		name, flags := parent+" "+c.Name, flagTable(c.Flags)
		usage := name
		if flags != "" {
			usage += " [flags]"
		}
		if c.ArgsUsage != "" {
			usage += " " + c.ArgsUsage
		} else if len(c.Subcommands) > 0 {
			usage += " COMMAND"
		}
		text := fmt.Sprintf("\n##%s %s\n\n%s.\n\nUsage: `%s`\n\n%s%s",
			strings.Repeat("#", strings.Count(name, " ")), name, inline(c.Usage), usage, description(c.Description), flags)
		out.WriteString(strings.TrimRight(text, "\n") + "\n")
		writeCommands(out, name, c.Subcommands)
	}
}

// description converts help text to Markdown. Indented lines become a code block.
func description(text string) string {
	var out strings.Builder
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if paragraph == "" || strings.HasPrefix(paragraph, "Exit codes: 0 success") { // a program's are in a table
			continue
		}
		prose, code, hasCode := strings.Cut(paragraph, "\n  ")
		out.WriteString(inline(prose) + "\n\n")
		if hasCode {
			out.WriteString("```text\n" + strings.ReplaceAll(code, "\n  ", "\n") + "\n```\n\n")
		}
	}
	return out.String()
}

var (
	// literal matches what help text means literally: a quoted command, a flag, a variable or a JSON object.
	literal     = regexp.MustCompile(`(^|[ (])(?:'([^']+)'|(--[a-z][a-z-]*|\$[A-Z_]+|\{.*\}|\*))`)
	placeholder = regexp.MustCompile("`([^`]+)`")
)

func inline(text string) string { return literal.ReplaceAllString(text, "$1`$2$3`") }

// flagTable returns the table of the visible flags, or "" if there are none.
func flagTable(flags []cli.Flag) string {
	var rows [][]string
	for _, flag := range flags {
		f := flag.(interface {
			cli.DocGenerationFlag
			cli.VisibleFlag
		})
		if !f.IsVisible() {
			continue
		}
		var names []string
		for _, name := range f.Names() {
			names = append(names, strings.Repeat("-", min(len(name), 2))+name)
		}
		if match := placeholder.FindStringSubmatch(f.GetUsage()); f.TakesValue() && match != nil {
			names[0] += " " + match[1]
		} else if f.TakesValue() {
			names[0] += " VALUE"
		}
		usage := inline(placeholder.ReplaceAllString(f.GetUsage(), "$1"))
		if value := strings.Trim(f.GetDefaultText(), `"`); !slices.Contains([]string{"", "false", "0", "0s"}, value) {
			usage += ". Default: " + value
		}
		for _, variable := range f.GetEnvVars() {
			usage += ". Environment: `" + variable + "`"
		}
		rows = append(rows, []string{"`" + strings.Join(names, "`, `") + "`", usage})
	}
	if rows == nil {
		return ""
	}
	return Markdown([]string{"flag", "description"}, rows)
}
