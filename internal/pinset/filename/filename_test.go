package filename

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
)

func FuzzSet(f *testing.F) {
	for _, name := range []string{"", "report.pdf", "caf\xe9", "x" + strings.Repeat("я", 200)} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		var o api.PinOptions
		Set(&o, name)
		fits := func(s string) bool { return utf8.ValidString(s) && len(s) <= maxBytes }
		if got := Title(o); !fits(got) || fits(name) && got != name || o.Name != "" || Without(o.Metadata) != nil {
			t.Errorf("%q gives %+v", name, o)
		}
	})
}
