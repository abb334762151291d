package ipfsproxy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func FuzzQuery(f *testing.F) {
	f.Add("pin/add", "arg=x&recursive=maybe", "")
	f.Add("add", "pin&cid-version=1&mode=7", "text")
	f.Add("pin/ls/x", "type=&cid-base=z&encoding=text", "")
	f.Add("dag/import", "pin-roots", "x")
	f.Fuzz(func(t *testing.T, command, query, body string) {
		cluster := newFakeCluster()
		p := New(Deps{Service: cluster, Replacements: cluster, Adder: &scriptedAdder{}, Node: &fakeNode{}, HoldOff: cluster.lease}, Config{})
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("--b\r\nContent-Disposition: form-data; filename=x\r\n\r\n"+body+"\r\n--b--\r\n"))
		r.URL.Path, r.URL.RawQuery = "/api/v0/"+command, query
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		w := httptest.NewRecorder()
		p.ServeHTTP(w, r)
		if w.Code != 200 && w.Code != 400 && w.Code != 403 && w.Code != 404 && w.Code != 500 {
			t.Errorf("status %d", w.Code)
		}
	})
}

// A query string that parses only partly is rejected. Otherwise 'pin ls' with more CIDs than Go's
// parameter limit would list all pins.
func TestInvalidQuery(t *testing.T) {
	for _, query := range []string{strings.Repeat("arg=x&", 10_001), "arg=%zz", "type=direct;arg=x"} {
		for _, command := range []string{"pin/ls", "pin/ls/x", "pin/rm", "repo/gc", "refs", "config"} {
			cluster := newFakeCluster()
			p := New(Deps{Service: cluster, Replacements: cluster, Adder: &scriptedAdder{}, HoldOff: cluster.lease, Node: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				t.Errorf("%s: it reaches the node", command)
			})}, Config{})
			r := httptest.NewRequest(http.MethodPost, "/", nil)
			r.URL.Path, r.URL.RawQuery = "/api/v0/"+command, query
			w := httptest.NewRecorder()
			p.ServeHTTP(w, r)
			if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), command[:2]) {
				t.Errorf("%s?%.20s: %d %.100s", command, query, w.Code, w.Body)
			}
		}
	}
}
