package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestMisplacedPasswordIsNotPrinted(t *testing.T) {
	const url = "https://ann:s3cr3t@127.0.0.1:1/x"
	for _, test := range []struct {
		line, want string
		code       int
	}{
		{"--basic-auth ann s3cr3t id", "USER:PASSWORD", exitUnknownCommand},
		{"--basic-auth=ann: s3cr3t id", "USER:PASSWORD", exitUnknownCommand},
		{"--enc json pin --basic-auth ann s3cr3t ls", "USER:PASSWORD", exitUnknownCommand},
		{"id --basic-auth ann s3cr3t", "", exitLocalError},
		{"status --basic-auth ann s3cr3t", "", exitLocalError},
		{"ann:s3cr3t id", "unknown command", exitUnknownCommand},
		{"--basic-auth ann:s3cr3t staus", `"staus"`, exitUnknownCommand},
		{"pin add --from " + url, "import-pins", exitLocalError},
		{"pin rm --from " + url, "import-pins", exitLocalError},
		{"pin add --from ann:s3cr3t@127.0.0.1:1", "no such file", exitLocalError},
		{"pin add --from pins-12:00.csv", "pins-12:00.csv", exitLocalError},
	} {
		var out bytes.Buffer
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		code := p.run(t.Context(), strings.Fields("cluster-ctl --host 127.0.0.1:1 "+test.line))
		if code != test.code || strings.Contains(out.String(), "s3cr3t") || !strings.Contains(out.String(), test.want) {
			t.Errorf("%s: exit %d: %s", test.line, code, &out)
		}
	}
}
