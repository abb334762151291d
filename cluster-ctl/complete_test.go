package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// complete asks for the values at the end of line as a completion script does.
func complete(ctx context.Context, shell, line string) (code int, output string) {
	var out strings.Builder
	p := &program{Screen: show.Screen{Out: &out, Err: &out}}
	return p.run(ctx, []string{"cluster-ctl", "__complete-values", shell, line}), out.String()
}

func TestCompleteValues(t *testing.T) {
	cluster := newFakeCluster()
	for _, name := range []string{"my photos", "my $(files)", "other", "my\nline", ""} {
		ctl(t, cluster, "pin", "add", "--no-status", "--name", name, rawCid(t, name).String())
	}
	handler := restapi.New(cluster, cluster, restapi.Config{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("completion sent %s %s", r.Method, r.URL)
		}
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()
	t.Setenv("PEER_URL", server.URL)
	const none = "no value belongs here"
	for line, want := range map[string]string{
		"peers rm ":                           "peer0\npeer1\npeer2\n",
		"peers rm -- 12D3KooWH":               fakePeers[1].id + "\n",
		"peers rm x":                          "",
		"peers rm peer0 ":                     none,
		"maintenance on --peer=peer1":         "--peer=peer1\n",
		"pin add --allocs peer1,p":            "peer1,peer0\npeer1,peer2\n",
		"pin rm --force --name ":              "my $(files)\nmy photos\nother\n",
		`status -n "my p`:                     "my photos\n",
		"pin update --from-name o":            "other\n",
		"pin add --name ":                     none,
		"pin rm --na":                         none,
		"ipfs gc ":                            none,
		"bogus ":                              none,
		"--namespace $NOT_EXPORTED peers rm ": none,
	} {
		code, got := complete(t.Context(), "zsh", `cluster-ctl --host "$PEER_URL" `+line)
		if code != exitOK && got == "" {
			got = none
		}
		if got != want {
			t.Errorf("%s: exit code %d, %q", line, code, got)
		}
	}
	if _, got := complete(t.Context(), "fish", "cluster-ctl --host $PEER_URL scrub status --peer=peer1"); got != "peer1\n" {
		t.Errorf("fish: %q", got)
	}
}

func TestCompletionOfAFailingPeerIsSilent(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer server.Close()
	for _, line := range []string{"peers rm ", "--debug pin rm --name "} {
		if code, got := complete(t.Context(), "bash", "cluster-ctl --host "+server.URL+" "+line); code != exitOK || got != "" {
			t.Errorf("%s: exit code %d, %q", line, code, got)
		}
	}
}
