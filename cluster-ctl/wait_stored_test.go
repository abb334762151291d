package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// The reports of a holder, as JSON.
const (
	reportPinned   = `{"status":"pinned"}`
	reportPinning  = `{"status":"pinning"}`
	reportChecking = `{"status":"pinned","checking":true}`
	reportDamaged  = `{"status":"pin_queued","reason":"bad_block","error":"missing or corrupt block"}`
	reportLost     = `{"status":"pin_error","reason":"incomplete","error":"no peer has the block"}`
	reportFull     = `{"status":"pin_error","error_code":"no_space","error":"the disk is full"}`
	reportSilent   = `{"status":"cluster_error","error":"no answer"}`
)

// runWithSecondHolder runs a command on a pin with a minimum of one copy. Its first holder is complete, and the second
// gives one of reports after the other and then repeats the last. unread counts those that were not asked for.
func runWithSecondHolder(t *testing.T, args string, maximum int, reports ...string) (code int, output string, unread int) {
	root, mux := sumOf([]byte("content")).String(), http.NewServeMux()
	pin := fmt.Sprintf(`{"cid":%q,"mode":"recursive","max_depth":-1,"replication_factor_min":1,"replication_factor_max":%d,"allocations":[%q,%q]}`,
		root, maximum, fakePeers[0].id, fakePeers[1].id)
	var mu sync.Mutex
	unread = len(reports)
	status := func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		unread = max(0, unread-1)
		fmt.Fprintf(w, `{"cid":%q,"created":"2024-01-01T00:00:00Z","peer_map":{%q:%s,%q:%s}}`+"\n",
			root, fakePeers[0].id, reportPinned, fakePeers[1].id, reports[len(reports)-1-unread])
	}
	for _, route := range []string{"GET /pins", "GET /pins/{cid}", "POST /pins/{cid}/recover"} {
		mux.HandleFunc(route, status)
	}
	for route, body := range map[string]string{"POST /pins/{cid}": pin, "GET /allocations": pin, "GET /health/alerts": "[]", "GET /namespaces": `{"name":"default"}`,
		"GET /capabilities": `{"routes":[{"method":"GET","path":"/namespaces","parameters":["consistent"]},` +
			`{"method":"GET","path":"/allocations","parameters":["consistent","namespace","count"]},` +
			`{"method":"GET","path":"/pins","parameters":["consistent","namespace","cids","omit-remote"]}]}`} {
		mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("count") {
				fmt.Fprintln(w, `{"count":1}`)
				return
			}
			fmt.Fprintln(w, body)
		})
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lists := slices.Contains([]string{"/pins", "/allocations", "/namespaces"}, r.URL.Path) && !r.URL.Query().Has("count")
		if lists {
			w.Header().Set("X-Stream-End", "true")
			defer fmt.Fprintln(w, `{"end":true}`)
		}
		mux.ServeHTTP(w, r)
	}))
	var out strings.Builder
	p := &program{Screen: show.Screen{Out: &out, Err: &out}}
	code = p.run(t.Context(), slices.Concat([]string{"cluster-ctl", "--host", server.URL}, strings.Fields(strings.ReplaceAll(args, "CID", root))))
	server.Close()
	return code, out.String(), unread
}

// INV-COPIES
func TestStoredMeansTwoCopies(t *testing.T) {
	for name, test := range map[string]struct {
		args    string
		maximum int
		second  []string
		ok      bool
		says    string
	}{
		"a slow holder":       {"pin add --wait CID", 2, []string{reportPinning, reportPinning, reportPinned}, true, ""},
		"a holder that fails": {"pin add --wait CID", 2, []string{reportFull, reportFull, reportFull, reportPinned}, true, ""},
		"a timeout":           {"pin add --wait-timeout 500ms CID", 2, []string{reportPinning}, false, "not pinned yet"},
		"a limit of one":      {"pin add --wait-limit 1 CID", 2, []string{reportPinning}, true, ""},
		"a maximum of one":    {"pin add --wait CID", 1, []string{reportPinning}, true, ""},
		"one copy of two":     {"health check --stored", 2, []string{reportPinning}, false, "1 of 2 copies"},
		"one copy that moves": {"health check --stored", 1, []string{reportPinning}, true, "everything is stored"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, output, unread := runWithSecondHolder(t, test.args, test.maximum, test.second...)
			if (code == exitOK) != test.ok || unread > 0 || !strings.Contains(output, test.says) {
				t.Errorf("exit code %d, with %d reports to come: %s", code, unread, output)
			}
		})
	}
}

func TestScrubOfOnePinWaitsForTheVerdict(t *testing.T) {
	for name, test := range map[string]struct {
		args   string
		second []string
		ok     bool
		says   string
	}{
		"intact":    {"scrub start CID", []string{reportChecking, reportChecking, reportPinned}, true, "PINNED"},
		"repaired":  {"scrub start CID", []string{reportChecking, reportDamaged, reportChecking, reportPinned}, true, "missing or corrupt blocks"},
		"lost":      {"scrub start CID", []string{reportChecking, reportDamaged, reportLost}, false, "no peer has the block"},
		"no answer": {"scrub start CID", []string{reportChecking, reportSilent}, false, "no answer"},
		"recover":   {"recover CID", []string{reportChecking, reportChecking, reportDamaged}, true, "missing or corrupt block"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, output, unread := runWithSecondHolder(t, test.args, 2, test.second...)
			if (code == exitOK) != test.ok || unread > 0 || !strings.Contains(strings.ToLower(output), strings.ToLower(test.says)) {
				t.Errorf("exit code %d, with %d reports to come: %s", code, unread, output)
			}
		})
	}
}
