package restapi_test

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func TestLinksInBulkLines(t *testing.T) {
	expand := strings.NewReplacer("$A", cidA.String()).Replace
	for line, want := range map[string]string{
		`{"cid":"https://ipfs.io/ipfs/$A?filename=a","name":"a"}`: `"name":"a"`,
		`{"path":"<ipfs://$A>"}`:                                  `"cid":"$A"`,
		`{"unpin":"hxxps://ipfs[.]io/ipfs/$A"}`:                   `"cid":"$A"`,
		`{"cid":"https://example.com/$A"}`:                        "is not a CID",
		`{"cid":"<ipfs://$A>","name":"a","name":"b"}`:             "duplicate key",
		`{"cid":"<ipfs://$A>","nmae":"a"}`:                        "unknown field",
		`{"cid":"<ipfs://$A>","priority":"soon"}`:                 "soon",
	} {
		_, got := ask(t, &fake.Service{OnBulk: echo(nil)}, "POST", "/pins", "application/x-ndjson", expand(line))
		if !strings.Contains(got, expand(want)) || strings.Contains(got, `"error"`) == strings.HasPrefix(want, `"`) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
