package pinsvc_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/restapi/pinsvc"
)

func TestEveryRouteNamesWhatItIgnores(t *testing.T) {
	for _, r := range pinsvc.Routes() {
		path := strings.Replace(r.Path, "{requestid}", cidOf(1).String(), 1)
		w := do(t, newFake(), r.Method, path+"?colour=red", fmt.Sprintf(`{"cid":%q,"size":1}`, cidOf(1)), nil)
		got, harmless := complaints(w), r.Method == "GET" && len(r.Params) == 0
		if !strings.Contains(got, `"colour"`) || (w.Code == 400) == harmless {
			t.Errorf("%s %s: %d %q", r.Method, r.Path, w.Code, got)
		}
	}
}

// complaints returns the error of a bad request, or else the warnings.
func complaints(w *httptest.ResponseRecorder) string {
	if w.Code == 400 {
		return strings.ReplaceAll(w.Body.String(), `\"`, `"`)
	}
	return strings.Join(w.Header().Values("X-Cluster-Warning"), "\n")
}

func TestIgnoredInputIsNamed(t *testing.T) {
	c := cidOf(1).String()
	pin := func(more string) string { return fmt.Sprintf(`{"cid":%q%s}`, c, more) }
	for _, test := range []struct{ method, target, body, want string }{
		{"POST", "/pins", pin(`,"Name":"n","origins":[],"meta":{"a":"b","holdfast-replication":"2"}`), ""},
		{"POST", "/pins", `{"cid":"ipfs://` + c + `"}`, ""},
		{"POST", "/pins/" + c, `{"cid":"<https://ipfs.io/ipfs/` + c + `?filename=a>"}`, ""},
		{"POST", "/pins?name=n", pin(""), `"name"`},
		{"POST", "/pins", pin(`,"metadata":{},"replication":3`), `"metadata", "replication"`},
		{"POST", "/pins", pin(`,"name":"a","name":"b"`), `"name"`},
		{"POST", "/pins", pin(`,"meta":{"holdfast-expire-in":"1h"}`), `"holdfast-expire-in"`},
		{"POST", "/pins", pin(`,"origins":["/ip4/192.0.2.1/tcp/4001"]`), `"/ip4/192.0.2.1/tcp/4001"`},
		{"POST", "/pins/" + c, pin(`,"replication":3`), `"replication"`},
		{"GET", "/pins?status=queued&status=pinned&cid=" + c + "&cid=" + cidOf(2).String() + "&meta[a]=b&limit=1&limit=1", "", ""},
		{"GET", "/pins?limit=1&limit=2", "", `"limit"`},
		{"GET", "/pins?meta[a]=1&meta[a]=2", "", `"meta[a]"`},
		{"GET", "/pins?offset=10", "", `"offset"`},
		{"GET", "/pins", `{"name":"n"}`, `"name"`},
		{"GET", "/pins/" + c + "?status=failed", "", `"status"`},
		{"DELETE", "/pins/" + c, `{"force":true}`, `"force"`},
	} {
		f := newFake()
		do(t, f, "POST", "/pins", pin(""), nil)
		w := do(t, f, test.method, test.target, test.body, nil)
		got, harmless := complaints(w), test.want == "" || test.want == `"status"` || strings.Contains(test.body, "/ip4/")
		if (w.Code < 300) != harmless || !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s %s %s: status %d, warnings %q", test.method, test.target, test.body, w.Code, got)
		}
	}
}
