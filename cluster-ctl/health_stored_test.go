package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

func TestStoredTrustsNoIncompleteAnswer(t *testing.T) {
	const end = `{"end":true}` + "\n"
	id := rawCid(t, "trashed")
	trashed := func(state string) map[string]string {
		return map[string]string{
			"/namespaces":    `{"name":"default","trash":{"pins":1}}` + "\n" + end,
			"/trash":         fmt.Sprintf(`{"cid":%q,"options":{"name":"old"}}`, id) + "\n" + end,
			"/restore/check": fmt.Sprintf(`[{"cid":%q,%s}]`, id, state),
		}
	}
	oneHolder := func(alerts string) map[string]string {
		return map[string]string{
			"/health/alerts": alerts,
			"/allocations": fmt.Sprintf(`{"cid":%q,"mode":"recursive","max_depth":-1,"replication_factor_min":1,"replication_factor_max":2,"allocations":[%q]}`,
				id, fakePeers[0].id) + "\n" + end,
			"/pins": fmt.Sprintf(`{"cid":%q,"peer_map":{%q:{"status":"pinned"}}}`, id, fakePeers[0].id) + "\n" + end,
		}
	}
	for name, test := range map[string]struct {
		responses map[string]string
		stored    bool
		says      string
	}{
		"a stored entry of the trash": {trashed(`"mode":"recursive","copies":2,"needed":2`), true, "everything is stored: 2 pins"},
		"a lost entry of the trash":   {trashed(`"mode":"recursive","copies":0,"needed":2`), false, "| old | 0 of 2 copies: it is in the trash"},
		"no second peer":              {oneHolder(`[]`), true, "everything is stored: 1 pin"},
		"the second peer is down":     {oneHolder(`[{"name":"ping"}]`), false, "1 of 2 copies: a peer that may take its second copy is down"},
		"a failed IPFS node":          {map[string]string{"/health/alerts": `[{"name":"ipfs","peername":"peer1"}]`}, false, "IPFS node of peer1"},
		"truncated namespaces":        {map[string]string{"/namespaces": ""}, false, "truncated"},
		"truncated pins":              {map[string]string{"/allocations": ""}, false, "truncated"},
		"omitted statuses":            {map[string]string{"/pins": end}, false, "not stored: 1 of 1 pin"},
	} {
		cluster, tenancy := newFakeCluster(), newFakeTenancy()
		rest := tenancy.authenticate(restapi.New(cluster, cluster, restapi.Config{Observer: cluster, Tenancy: tenancy}))
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, replaced := test.responses[r.URL.Path]; replaced && !r.URL.Query().Has("count") {
				w.Header().Set("Content-Type", "application/json")
				w.Header().Set("X-Stream-End", "true")
				_, _ = io.WriteString(w, body)
				return
			}
			if r.URL.Path == "/capabilities" {
				addTrashRoutes(t, rest, w, r)
				return
			}
			rest.ServeHTTP(w, r)
		}))
		var out strings.Builder
		run := func(args ...string) int {
			p := &program{Screen: show.Screen{Out: &out, Err: &out}}
			return p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, args...))
		}
		run("pin", "add", "--no-status", rawCid(t, "live").String())
		if code := run("health", "check", "--stored"); (code == exitOK) != test.stored || !strings.Contains(out.String(), test.says) {
			t.Errorf("%s: exit code %d: %s", name, code, &out)
		}
		server.Close()
	}
}

// addTrashRoutes answers with the capabilities of rest, and two routes that the fake cluster lacks.
func addTrashRoutes(t *testing.T, rest http.Handler, w http.ResponseWriter, r *http.Request) {
	var capabilities api.Capabilities
	recorded := httptest.NewRecorder()
	rest.ServeHTTP(recorded, r)
	if err := json.Unmarshal(recorded.Body.Bytes(), &capabilities); err != nil {
		t.Error(err)
	}
	capabilities.Routes = append(capabilities.Routes, api.RouteCapability{Method: http.MethodPost, Path: "/restore/check"},
		api.RouteCapability{Method: http.MethodGet, Path: "/trash", Parameters: []string{"consistent", "namespace"}})
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(capabilities)
}
