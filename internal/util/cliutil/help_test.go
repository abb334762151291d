package cliutil

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
)

const example = "tool copy --recursive --exclude '*.tmp'   /a/long/source/path /a/long/target/path"

func testHelp(t *testing.T, columns string) string {
	t.Helper()
	t.Setenv("COLUMNS", columns)
	app := &cli.App{
		Name:  "tool",
		Usage: "Copy files between two machines that are far apart",
		Description: "The first paragraph is long enough to need a second line at this width.\n\n" +
			"Ünïcödé cöünts às önë cölümn për chäräctër, nöt për bÿtë.\n\nExample:\n  " + example,
		HideHelpCommand: true,
		Commands: []*cli.Command{
			{Name: "copy", Usage: "Copy a file or a directory to the other machine"},
			{Name: "transfer-all-the-leadership", Usage: "Use a long name"},
		},
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"q"}, Usage: "print nothing, not even with --verbose or --debug"},
			&cli.StringFlag{Name: "destination", Aliases: []string{"dest"}, Value: "here", Usage: "copy to `PLACE`"},
		},
	}
	app.HelpName = app.Name
	app.Setup()
	var out strings.Builder
	PrintHelp(&out, cli.AppHelpTemplate, app)
	return out.String()
}

func TestHelpLayout(t *testing.T) {
	want := `NAME:
   tool - Copy files between two machines that are
      far apart

USAGE:
   tool [global options] command [command options]

DESCRIPTION:
   The first paragraph is long enough to need a
   second line at this width.

   Ünïcödé cöünts às önë cölümn për chäräctër, nöt
   për bÿtë.

   Example:
     ` + example + `

COMMANDS:
   copy     Copy a file or a directory to the
            other machine
   transfer-all-the-leadership  Use a long name

GLOBAL OPTIONS:
   --quiet, -q  print nothing, not even with
                --verbose or --debug
   --destination PLACE, --dest PLACE
                copy to PLACE (default: "here")
   --help, -h   show help
`
	if got := testHelp(t, "50"); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// At every width the lines fit, no word is lost, and the example is unchanged.
func TestHelpFitsEveryWidth(t *testing.T) {
	words := strings.Fields(testHelp(t, "1000"))
	for width := minWidth; width <= 120; width++ {
		help := testHelp(t, strconv.Itoa(width))
		for line := range strings.SplitSeq(help, "\n") {
			if utf8.RuneCountInString(line) > width && line != "     "+example || strings.HasSuffix(line, " ") {
				t.Errorf("width %d: line %q", width, line)
			}
		}
		if !slices.Equal(strings.Fields(help), words) || !strings.Contains(help, example+"\n") {
			t.Errorf("width %d changes the text:\n%s", width, help)
		}
	}
}

func TestHelpWidth(t *testing.T) {
	file, err := os.Open(os.DevNull) // not a terminal
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for columns, want := range map[string]int{"": defaultWidth, "wide": defaultWidth, "-1": defaultWidth, "132": 132, "5": minWidth} {
		t.Setenv("COLUMNS", columns)
		if got := helpWidth(file); got != want {
			t.Errorf("COLUMNS=%q: width %d, want %d", columns, got, want)
		}
	}
}

func TestWrapKeepsLongWords(t *testing.T) {
	long := strings.Repeat("x", 30)
	if got, want := wrap("", long+" a "+long, 2, 10), "  "+long+"\n  a\n  "+long+"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
