package cliutil

import (
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"
)

const (
	defaultWidth  = 80 // if the output is not a terminal
	minWidth      = 40
	maxNameColumn = 32 // a longer flag gets a line of its own
	indent        = "   "
)

// zeroDefault matches the default of a flag that is simply not set.
var zeroDefault = regexp.MustCompile(` \(default: (false|0|0s)\)`)

// PrintHelp prints help wrapped at $COLUMNS, or else at the width of the terminal. Assign it to
// cli.HelpPrinter. Each line of a description is a paragraph; indented lines, such as examples,
// are not wrapped.
func PrintHelp(w io.Writer, template string, data any) {
	var help strings.Builder
	cli.HelpPrinterCustom(&help, template, data, nil)
	_, _ = io.WriteString(w, wrapHelp(help.String(), helpWidth(w))) // cli.HelpPrinter cannot return an error
}

func helpWidth(w io.Writer) int {
	width, _ := strconv.Atoi(os.Getenv("COLUMNS"))
	if output, ok := w.(*Output); ok {
		w = output.to
	}
	if file, ok := w.(*os.File); ok && width <= 0 {
		width, _, _ = term.GetSize(int(file.Fd()))
	}
	if width <= 0 {
		return defaultWidth
	}
	return max(width, minWidth)
}

// wrapHelp wraps the output of the cli package's templates, which consists of unindented
// headings and indented lines.
func wrapHelp(help string, width int) string {
	var out strings.Builder
	heading, column := "", 0
	lines := strings.Split(strings.TrimRight(help, " \n"), "\n")
	for i, line := range lines {
		text, indented := strings.CutPrefix(line, indent)
		switch name, usage, _ := strings.Cut(text, "  "); {
		case line != "" && !indented:
			heading, column = line, nameColumn(lines[i+1:], width)
			out.WriteString(line + "\n")
		case text == "" || text[0] == ' ':
			out.WriteString(strings.TrimRight(line, " ") + "\n")
		case heading == "DESCRIPTION:":
			out.WriteString(wrap("", text, len(indent), width))
		case strings.HasSuffix(heading, "COMMANDS:") || strings.HasSuffix(heading, "OPTIONS:"):
			prefix := indent + name + "  "
			if name[0] == '-' && len(prefix) > column {
				out.WriteString(indent + name + "\n")
				prefix = ""
			}
			out.WriteString(wrap(prefix, zeroDefault.ReplaceAllString(usage, ""), column, width))
		default:
			first, rest, _ := strings.Cut(text, " ")
			out.WriteString(wrap(indent+first+" ", rest, 2*len(indent), width))
		}
	}
	return out.String()
}

// nameColumn returns the column at which the descriptions in a list of commands or flags start.
func nameColumn(lines []string, width int) int {
	column := 4 * len(indent)
	for _, line := range lines {
		if line == "" {
			break
		}
		name, _, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if end := len(indent + name + "  "); end <= min(maxNameColumn, width*2/5) {
			column = max(column, end)
		}
	}
	return column
}

// wrap appends the words of text to prefix, on lines that start at column. It never splits a word.
func wrap(prefix, text string, column, width int) string {
	done, line, separator := "", prefix+strings.Repeat(" ", max(column-len(prefix), 0)), ""
	for word := range strings.FieldsSeq(text) {
		if len(line) > column && utf8.RuneCountInString(line+separator+word) > width {
			done, line, separator = done+strings.TrimRight(line, " ")+"\n", strings.Repeat(" ", column), ""
		}
		line, separator = line+separator+word, " "
	}
	return done + strings.TrimRight(line, " ") + "\n"
}
