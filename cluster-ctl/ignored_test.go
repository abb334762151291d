package main

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/testing/clitest"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

func TestEveryCommandNamesWhatItIgnores(t *testing.T) {
	clitest.IgnoredInput(t, func() *cli.App { return (&program{}).app() })
}

func TestRepeatedFlags(t *testing.T) {
	const id = "bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi"
	for line, want := range map[string]string{
		"pin add --name a --name secret " + id:                "error: --name is given several times",
		"pin add -n=a " + id + " -n secret":                   "error: --name is given several times",
		"pin add --name a -n secret " + id:                    "two forms of the same flag",
		"pin add --wait --wait=false " + id:                   "warning: --wait is given several times",
		"--timeout 5 pin ls --timeout 6":                      "warning: --timeout is given several times",
		"--enc text pin ls --enc json":                        `"warning": "--encoding is given several times`,
		"pin add --metadata k=a --metadata k=secret " + id:    `error: --metadata sets "k" several times`,
		"--namespace a pin ls --namespace b":                  "error: --namespace is given several times",
		"--namespace a policy apply":                          "error: acts on all namespaces",
		"--namespace a ipfs gc":                               "error: acts on all namespaces",
		"pin add --metadata k=a --metadata l=b " + id:         "",
		"pin add --name a --name=a --wait --wait=true " + id:  "",
		"pin add --name --name --metadata k=--metadata " + id: "",
	} {
		fake := newFakeCluster()
		server := httptest.NewServer(restapi.New(fake, fake, restapi.Config{}))
		var out, errOut strings.Builder
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &errOut}}
		code := p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, strings.Fields(line)...))
		server.Close()
		want, refused := strings.CutPrefix(want, "error: ")
		if refused && code != 1 {
			t.Errorf("%s: exit code %d", line, code)
		}
		if got := errOut.String(); !strings.Contains(got, want) || want == "" && strings.Contains(got, "warning") || strings.Contains(got, "secret") {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
