package daemon

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestImportChecksEditedRecords(t *testing.T) {
	const name = "/ipns/example.org"
	for _, test := range []struct{ kind, namespace, name, value, want string }{
		{"follow", "a", name, `{"id":"1","keep":2,"of_a_later_release":1}`, ""},
		{"follow", "a", name, `{"id":"1","keep":-2}`, "keep must be"},
		{"follow", "a", name, `{"id":"1","options":"mode=x"}`, "mode"},
		{"follow", "a", name, `null`, `no "id"`},
		{"follow", "a", "Example.org", `{"id":"1"}`, name},
		{"follow", "", name, `{"id":"1"}`, "needs a namespace"},
		{"publication", "a", "pinset", `{"namespace":"a"}`, ""},
		{"publication", "b", "pinset", `{"namespace":"a"}`, `has the namespace "a"`},
		{"publication", "a", "pinset ", `{"namespace":"a"}`, `must be "pinset"`},
		{"publication", "", "pinset", `{}`, "needs a namespace"},
	} {
		err := RecordKinds().Check(state.Record{RecordKey: state.RecordKey{Kind: test.kind, Namespace: test.namespace, Name: test.name}, Value: test.value})
		if (err == nil) != (test.want == "") || err != nil && (!errors.Is(err, api.ErrInvalid) || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
