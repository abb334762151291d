package pinlist_test

import (
	"strings"
	"testing"
)

func TestUnusedKeysOfAnObject(t *testing.T) {
	for text, want := range map[string]string{
		`{"cid":"$A","namespace":"acme"}`:                      `"namespace"`,
		`{"hash":"$A","namespace":"acme"}`:                     `"namespace"`,
		`{"cid":"$A","allocations":["p"]}`:                     `"allocations"`,
		`{"cid":"$A","type":"pin","allocations":["p"]}`:        "",
		`{"cid":"$A","name":"a","metadata":{"namespace":"a"}}`: "",
	} {
		got := strings.Join(read(strings.NewReader(expand(text)))[1:], "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
