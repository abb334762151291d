package refdoc

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Variable is that of the environment with which tests write the documents in
// place of comparing them.
const Variable = "UPDATE_REFERENCES"

// File wants a file to hold a text.
func File(t testing.TB, path, text string) {
	t.Helper()
	src, err := os.ReadFile(path)
	if err == nil && string(src) == text {
		return
	}
	if os.Getenv(Variable) == "" {
		t.Fatalf("%s is out of date: run %s=1 go test on this package, and read the difference (%v)", path, Variable, err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Table wants the one table of a page that has these columns to have these rows.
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

// Markdown writes a table.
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
