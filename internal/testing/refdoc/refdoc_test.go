package refdoc

import (
	"os"
	"path/filepath"
	"testing"
)

// A table is replaced and what stands around it stays.
func TestTable(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(page, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	columns := []string{"a", "b"}
	write("# Page\n\n| a | b |\n|---|---|\n| old | 1 |\n\nafter | it\n")
	t.Setenv(Variable, "1")
	Table(t, page, columns, [][]string{{"new", "x|y"}, {"2", "3"}})
	t.Setenv(Variable, "")
	Table(t, page, columns, [][]string{{"new", "x|y"}, {"2", "3"}})
	got, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if want := "# Page\n\n| a | b |\n|---|---|\n| new | x\\|y |\n| 2 | 3 |\n\nafter | it\n"; string(got) != want {
		t.Errorf("got %s", got)
	}
}

func TestComments(t *testing.T) {
	folder := t.TempDir()
	src := "package p\n\n// T is\n// a type.\ntype T struct {\n\tA int // line\n\t// B above.\n\tB, C int\n}\n\nconst (\n\tX = 1 // one\n)\n"
	if err := os.WriteFile(filepath.Join(folder, "p.go"), []byte(src), 0o600); err != nil {
		t.Fatal(err)
	}
	got := Comments(t, folder)
	for name, want := range map[string]string{"T": "T is a type.", "T.A": "line", "T.B": "B above.", "T.C": "B above.", "X": "one"} {
		if got[name] != want {
			t.Errorf("%s: %q", name, got[name])
		}
	}
}
