package link

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzSafeName(f *testing.F) {
	for name, want := range map[string]string{
		"März 2030.pdf": "März 2030.pdf", "../../.bashrc": "_.._.bashrc", "..": "", ".profile": "profile", "a\r\nX: \"y\"": "a__X_ _y_",
		"x\u202efdp.exe": "x_fdp.exe", strings.Repeat("é", 200) + ".txt": strings.Repeat("é", 125) + ".txt",
	} {
		if f.Add(name); safeName(name) != want {
			f.Errorf("%q becomes %q, want %q", name, safeName(name), want)
		}
	}
	f.Fuzz(func(t *testing.T, name string) {
		safe := safeName(name)
		if len(safe) > maxNameBytes || !utf8.ValidString(safe) || strings.ContainsAny(safe, "/\\\r\n\x00") || safeName(safe) != safe {
			t.Errorf("%q becomes %q", name, safe)
		}
	})
}
