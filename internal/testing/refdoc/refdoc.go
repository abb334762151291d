package refdoc

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Variable names the environment variable that makes tests rewrite the pages instead of comparing them.
const Variable = "UPDATE_REFERENCES"

// File checks that the file at path contains exactly text.
func File(t testing.TB, path, text string) {
	t.Helper()
	src, err := os.ReadFile(path)
	if err == nil && string(src) == text {
		return
	}
	if os.Getenv(Variable) == "" {
		t.Fatalf("%s is out of date: run this package's tests with %s=1 and review the diff (%v)", path, Variable, err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Table checks the rows of the table with the given columns in the page at path.
func Table(t testing.TB, path string, columns []string, rows [][]string) {
	t.Helper()
	src, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head := Markdown(columns, nil)
	before, rest, found := strings.Cut(string(src), head)
	if !found {
		t.Fatalf("%s has no table that begins with\n%s", path, head)
	}
	for strings.HasPrefix(rest, "|") {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	File(t, path, before+Markdown(columns, rows)+rest)
}

// Markdown formats a table.
func Markdown(columns []string, rows [][]string) string {
	var out strings.Builder
	line := func(cells []string) { out.WriteString("| " + strings.Join(cells, " | ") + " |\n") }
	line(columns)
	out.WriteString(strings.Repeat("|---", len(columns)) + "|\n")
	for _, row := range rows {
		cells := slices.Clone(row)
		for i := range cells {
			cells[i] = strings.ReplaceAll(cells[i], "|", `\|`)
		}
		line(cells)
	}
	return out.String()
}
