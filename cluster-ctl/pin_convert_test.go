package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// runConverting runs a command against a peer that reports one of forms after the other, and returns the
// output followed by the queries of the writes.
func runConverting(t *testing.T, args string, forms ...string) (code int, output string) {
	root, mux := sumOf([]byte("content")).String(), http.NewServeMux()
	var out, queries bytes.Buffer
	mux.HandleFunc("GET /capabilities", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"routes":[{"method":"POST","path":"/pins/{cid}/convert","parameters":["to","erasure"]}]}`)
	})
	mux.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(&queries, r.URL.RawQuery)
		code := r.URL.Query().Get("erasure")
		sharding := fmt.Sprintf(`{"state":"splitting","erasure":%q}`, code)
		if code == "2+1" {
			w.Header().Set("X-Cluster-Warning", "pinned in another form")
		}
		if code == "2+1" || r.URL.Query().Get("to") == "whole" {
			sharding = "null"
		}
		fmt.Fprintf(w, `{"cid":%q,"mode":"recursive","max_depth":-1,"sharding":%s}`, root, sharding)
	})
	mux.HandleFunc("GET /allocations/", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"cid":%q,"mode":"recursive","max_depth":-1,"sharding":%s}`, root, forms[0])
		forms = forms[1:]
	})
	mux.HandleFunc("GET /pins/", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"cid":%q,"peer_map":{"a":{"status":"pinned"}}}`, root)
	})
	server := httptest.NewServer(mux)
	p := &program{Screen: show.Screen{Out: &out, Err: &out}}
	code = p.run(t.Context(), slices.Concat([]string{"cluster-ctl", "--host", server.URL}, strings.Fields(args), []string{root}))
	if server.Close(); len(forms) > 0 {
		t.Errorf("%s ended before the pin was %s", args, forms[0])
	}
	return code, out.String() + queries.String()
}

func TestErasureFlag(t *testing.T) {
	for args, want := range map[string]string{
		"pin add --erasure 4+2 --shard-size 1MiB": "erasure=4%2B2",
		"pin add --erasure 4+1 --replication 3":   "as safe as 2 replicas",
		"add --erasure 4+2 --local":               "--erasure pin the content on several peers",
		"pin convert --to erasure":                "erasure=4%2B2&to=erasure",
		"pin convert --erasure 3+1":               "erasure=3%2B1&to=erasure",
		"pin convert --erasure 3":                 "such as 4+2",
		"pin convert --erasure 3+1 --to shards":   "stores no parity",
		"pin convert":                             "give --to",
	} {
		if code, output := runConverting(t, args); !strings.Contains(output, want) || (code == exitOK) != strings.Contains(want, "=") {
			t.Errorf("%s: exit code %d: %s", args, code, output)
		}
	}
}

func TestConvertShowsAWarning(t *testing.T) {
	if code, output := runConverting(t, "pin convert --wait --erasure 2+1"); code != exitOK || !strings.Contains(output, "another form") {
		t.Errorf("exit code %d: %s", code, output)
	}
}

func TestConvertWaitsForTheNextLayout(t *testing.T) {
	const (
		plain      = `{"state":"sharded"}`
		converting = `{"state":"sharded","next":{"erasure":"4+2","problem":"no space"}}`
		coded      = `{"state":"sharded","erasure":"4+2"}`
	)
	if code, output := runConverting(t, "pin convert --wait --to erasure", converting, coded); code != exitOK || !strings.Contains(output, "no space") {
		t.Errorf("exit code %d: %s", code, output)
	}
	for to, form := range map[string]string{"erasure": plain, "shards": converting, "whole": coded} {
		if code, output := runConverting(t, "pin convert --wait --to "+to, form); code == exitOK || !strings.Contains(output, "another request") {
			t.Errorf("to %s: exit code %d: %s", to, code, output)
		}
	}
}
