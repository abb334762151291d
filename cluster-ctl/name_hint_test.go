package main

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestNameAsArgumentSuggestsTheFlag(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	for command, hint := range map[string]bool{"pin rm": true, "cat": true, "get": true, "pin explain": true, "status": true, "pin ls": true,
		"pin add": false} {
		var out strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &out}}
		code := p.run(t.Context(), strings.Fields("cluster-ctl --host "+server.URL+" "+command+" docs"))
		if code != exitLocalError || !strings.Contains(out.String(), "is not a CID") || strings.Contains(out.String(), "use --name") != hint {
			t.Errorf("%s: exit code %d, output %q", command, code, &out)
		}
	}
}

func TestDownloadIsNamedAfterTheEntirePinName(t *testing.T) {
	for name, want := range map[string]string{"my site/v1.0": "my site_v1.0", `../a\b`: ".._a_b", "docs": "docs", "..": storedCid, ".": storedCid} {
		flags := flag.NewFlagSet("get", flag.ContinueOnError)
		flags.String("name", name, "")
		if got := defaultName(cli.NewContext(nil, flags, nil), api.Path("/ipfs/"+storedCid)); got != want {
			t.Errorf("%q is saved as %q, want %q", name, got, want)
		}
	}
}
