package main

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

func TestFlagsThatAnotherVoids(t *testing.T) {
	const id = "bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi"
	const peerID = "12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", http.StatusBadRequest) }))
	defer server.Close()
	t.Chdir(t.TempDir())
	t.Setenv("AWS_REGION", "eu")
	for line, want := range map[string]string{
		"add --no-pin --name a --format car --chunker buzhash -": "", // the peer names these
		"add --format car --hidden -":                            ": --hidden",
		"add --complete -":                                       "without --format car: --complete",
		"upload-url create --format car --chunker buzhash":       ": chunker.",
		"pin ls --count --limit 1 --size":                        "with --count: --limit, --size",
		"pin ls --limit 1 --size":                                "",
		"pin ls --filter pin " + id:                              "with a CID: --filter",
		"status --count --after " + id:                           "with --count: --after",
		"peers ls --interval 1s":                                 "without --watch: --interval",
		"pin add --from - --no-status":                           "with --from: --no-status",
		"get --format car --preserve-permissions " + id:          "on an archive: --preserve-permissions",
		"import-pins --from - --from-token t":                    "without a URL: --from-token",
		"import-pins --from-node --part":                         "without a file: --part",
		"peers rm --force --warnings-only " + peerID:             "with --warnings-only: --force",
		"backup ls --cache-dir c --target b --s3-cacert f":       "on a directory: --s3-cacert",
		"backup ls --cache-dir c --target b":                     "",
	} {
		var out, errOut strings.Builder
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &errOut}}
		p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, strings.Fields(line)...))
		if got := errOut.String(); !strings.Contains(got, want) || want == "" && strings.Contains(got, "no effect") {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

// The peer's routes say which requests act in a namespace.
func TestCommandsThatWarnOfANamespaceUseNone(t *testing.T) {
	fake := newFakeCluster()
	handler := restapi.New(fake, fake, restapi.Config{Observer: fake, AlertHistory: fake.AlertHistory, Tenancy: newFakeTenancy()})
	var capabilities api.Capabilities
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest("GET", "/capabilities", nil))
	if err := json.Unmarshal(w.Body.Bytes(), &capabilities); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if route, _ := capabilities.Route(r.Method, r.URL.Path); slices.Contains(route.Parameters, "namespace") {
			t.Errorf("%s %s acts in a namespace", r.Method, r.URL.Path)
		}
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()
	t.Chdir(t.TempDir())
	run := func(ctx context.Context, line string) string {
		var out strings.Builder
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		p.run(ctx, strings.Fields("cluster-ctl --namespace acme --host "+server.URL+" "+line))
		return out.String()
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	warned := 0
	for line := range strings.Lines(strings.ReplaceAll(run(canceled, "commands"), "cluster-ctl ", "")) {
		// A benchmark sends its unpins even if it is canceled.
		if !strings.HasPrefix(line, "bench") && strings.Contains(run(canceled, line), "--namespace has no effect") {
			warned++
			for _, argument := range []string{"", "acme", fakePeers[1].id} {
				run(t.Context(), line+argument)
			}
		}
	}
	if warned == 0 {
		t.Error("no command warns")
	}
}
