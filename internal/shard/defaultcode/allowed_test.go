package defaultcode

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestParseAllowed(t *testing.T) {
	for text, want := range map[string]string{"any": "any", "none": "none", "10+4, 4+2,4 2,3+3": "3+3,4+2,10+4",
		"": "", "4+2,": "", "4+2,none": "", "off": "", "1+1": ""} {
		if got, err := ParseAllowed(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q gives %q and %v, want %q", text, got, err, want)
		}
	}
}

func TestAllows(t *testing.T) {
	for _, test := range []struct {
		setting   string
		own, code api.Erasure
		want      bool
	}{
		{"", "4+2", "2+1", true}, {"none", "", "", true}, {"none", "", "2+1", false}, {"none", "2+1", "2+1", true},
		{"4+2,12+1", "", "2+1", false}, {"4+2,12+1", "2+1", "12+1", true},
	} {
		if got := Allows(api.Namespace{Erasure: test.own, ErasureAllowed: test.setting}, test.code); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
