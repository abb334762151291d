package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestNotesGoToStandardError(t *testing.T) {
	for _, test := range []struct{ line, response, note string }{
		{"peers rm --warnings-only 12D3KooWLJtG8fd2hkQzTn96MrLvThmnNQjTUFZwGEsLRz5EmSzc", `[]`, "no warnings"},
		{"namespace suspend shop --sites-offline --reason x", `{"name":"shop"}`, "domains that point to them, are offline"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path == "/capabilities" {
				fmt.Fprint(w, `{"routes":[{"method":"GET","path":"/peers/{peer}/removal-warnings"},
					{"method":"POST","path":"/namespaces/{name}/suspend-sites","parameters":["reason"]}]}`)
				return
			}
			fmt.Fprint(w, test.response)
		}))
		t.Cleanup(server.Close)
		var out, notes strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &notes}}
		code := p.run(t.Context(), strings.Fields("cluster-ctl --host "+server.URL+" "+test.line))
		if code != exitOK || !strings.Contains(notes.String(), test.note) || strings.Contains(out.String(), test.note) {
			t.Errorf("%s: exit %d, stdout %q, stderr %q", test.line, code, &out, &notes)
		}
	}
}
