package cliutil

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestSplitLine(t *testing.T) {
	for text, want := range map[string][]string{ // the words, then the current one
		`a  b `:                 {"a", "b", ""},
		`a "b c"'d e' f\ g`:     {"a", "b cd e", "f g"},
		`a '' "x\"\y`:           {"a", "", `x"\y`},
		"a \\\n b=http://c:1 '": {"a", "b=http://c:1", ""},
		`a $(b) 'c\`:            {"a", "$(b)", `c\`},
	} {
		if line := SplitLine(text); !slices.Equal(append(line.Words, line.Current), want) {
			t.Errorf("%s: %q and %q", text, line.Words, line.Current)
		}
	}
}

// completed returns the text after bash has completed typed, which begins with opening, to name.
func completed(opening, typed, name string) string {
	request, _ := ParseValuesRequest([]string{"program", valuesArg, "bash", "program " + opening + typed, typed})
	var reply strings.Builder
	request.Reply(&reply, []string{name})
	text := strings.TrimSuffix(reply.String(), "\n")
	if text == "" {
		return ""
	}
	if !strings.HasSuffix(text, opening) {
		text += opening
	}
	return opening + text
}

var oddNames = []string{"a b", `a"b"`, "a'b'", "a$(echo x)`echo y`", `a\`, "a!", "a;b&c|d>e", "a*?[x]{1,2}~#", "a=b:c", "a日本語"}

func TestBashReadsCompletedNames(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("bash is not installed")
	}
	script, want := `printf '%s\n'`, ""
	for _, name := range oddNames {
		for _, opening := range []string{"", `"`, "'"} {
			script, want = script+" "+completed(opening, "a", name), want+name+"\n"
		}
	}
	bash := exec.Command("bash", "-c", script)
	bash.Dir = t.TempDir()
	if got, err := bash.CombinedOutput(); err != nil || string(got) != want {
		t.Errorf("%s: %v\n%s", script, err, got)
	}
}

func FuzzCompletedName(f *testing.F) {
	for _, name := range append(oddNames, "a\nb", "") {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		for _, opening := range []string{"", `"`, "'"} {
			text := completed(opening, "", name)
			if line := SplitLine(text + " "); text != "" && !slices.Equal(line.Words, []string{name}) || strings.Contains(text, "\n") {
				t.Errorf("%q is completed as %s, which is %q", name, text, line.Words)
			}
		}
	})
}
