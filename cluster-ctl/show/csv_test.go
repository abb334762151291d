package show

import (
	"encoding/csv"
	"errors"
	"strings"
	"testing"
)

func twoFields() Listing[string] {
	return Listing[string]{Fields: []Field[string]{{"name", func(s string) string { return s }}, {"n", func(string) string { return "1" }}}}
}

func TestCSVCells(t *testing.T) {
	for text, want := range map[string]string{
		"plain": "plain", "a,\"b\"\nc": "a,\"b\"\nc", "日本\u3000語": "日本\u3000語", "a=b": "a=b", "-1": "-1", "-0.25": "-0.25",
		"=1+1": "'=1+1", "+1": "'+1", "-1+1": "'-1+1", "-": "'-", "@SUM(A1)": "'@SUM(A1)",
		" =1": `'" =1"`, "\n=1": `'"\n=1"`, "\tx": `'"\tx"`, "'tis": "'tis", "'=1": `'"'=1"`,
		"＝1": "'＝1", "\r=1": `'"\r=1"`, "\x1b[2J\u009b\u202e": `'"\x1b[2J\u009b\u202e"`,
	} {
		var out strings.Builder
		if err := List(&Screen{Out: &out, CSV: true}, Values(text), twoFields()); err != nil {
			t.Fatal(err)
		}
		if records, err := csv.NewReader(strings.NewReader(out.String())).ReadAll(); err != nil || len(records) != 2 || records[1][0] != want {
			t.Errorf("%q: %q, %v", text, records, err)
		}
	}
}

// An empty listing has a header, and one that fails at once has no output that could be taken for it.
func TestCSVWithoutRows(t *testing.T) {
	var out strings.Builder
	screen, broken := &Screen{Out: &out, CSV: true}, errors.New("broken")
	if err := List(screen, func(yield func(string, error) bool) { yield("", broken) }, twoFields()); err != broken || out.Len() > 0 {
		t.Errorf("%q, %v", out.String(), err)
	}
	if err := List(screen, Values[string](), twoFields()); err != nil || out.String() != "name,n\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
}
