package sourcegateway

import (
	"strings"
	"testing"
)

func FuzzParse(f *testing.F) {
	for _, text := range []string{"https://a.example", "HTTP://u:p%40@[::1]:80/x/ipfs/?t=1", "https://u:1/p@a", "a"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		shown := List{text}.String()
		at, err := Parse(text)
		if err == nil && !strings.HasSuffix(at.Path, "/ipfs/") {
			t.Errorf("the path is %q", at.Path)
		}
		if shown != "(hidden)" && (err != nil || strings.TrimSuffix(shown, "/(hidden)") != at.Scheme+"://"+at.Host) {
			t.Errorf("shown as %q: %v", shown, err)
		}
	})
}
