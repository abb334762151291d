package textfile_test

import (
	"encoding/json"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

var jsonEdits = []struct{ file, value, want string }{
	{"", `{"a":{"b":1}}`, "{\n  \"a\": {\n    \"b\": 1\n  }\n}\n"},
	{`{"b": [1, 2], "a": "<"}`, `{"a":"\u003c","b":[1,2],"c":{"d":1}}`, `{"b": [1, 2], "a": "<", "c": {"d":1}}`},
	{"{\r\n\t\"z\" : 1,\r\n\r\n\t\"y\": null,\r\n\t\"x\": {\"w\": 1}\r\n}", `{"x":{},"y":{"v":2}}`, "{\r\n\r\n\t\"y\": {\r\n\t\t\"v\": 2\r\n\t},\r\n\t\"x\": {}\r\n}"},
}

func TestUpdateJSON(t *testing.T) {
	for _, test := range jsonEdits {
		if got := string(textfile.UpdateJSON([]byte(test.file), []byte(test.value))); got != test.want {
			t.Errorf("%q became %q", test.file, got)
		}
	}
}

// The result has the new value, whatever the file had.
func FuzzUpdateJSON(f *testing.F) {
	for _, test := range jsonEdits {
		f.Add(test.file, test.value)
	}
	f.Fuzz(func(t *testing.T, file, value string) {
		var want, got map[string]any
		if json.Unmarshal([]byte(value), &want) != nil {
			return
		}
		updated, _ := json.Marshal(want)
		text, _ := io.ReadAll(textfile.NewReader(strings.NewReader(string(textfile.UpdateJSON([]byte(file), updated)))))
		if err := json.Unmarshal(text, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q with %s became %q: %v", file, updated, text, err)
		}
	})
}
