package restapi_test

import (
	"encoding/json"
	"iter"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// askTenancy sends a request to an API whose only working part is tenancy. A call of a method that the
// test has not set panics.
func askTenancy(tenancy *fake.Tenancy, method, target, body string) *httptest.ResponseRecorder {
	w, service := httptest.NewRecorder(), &fake.Service{}
	restapi.New(service, service, restapi.Config{Tenancy: tenancy}).ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)))
	return w
}

func TestNamespaceSettings(t *testing.T) {
	for query, want := range map[string]api.NamespaceChange{
		"":                             {},
		"max-pins=0&unpin-guard=false": {MaxPins: new(uint64(0)), UnpinGuard: new(false)},
		"max-bytes=1.5GiB&max-pins=010&max-pending=3&max-rate=4294967295&max-replication=5&unpin-guard=true&namespace=other": {
			MaxBytes: new(uint64(3 << 29)), MaxPins: new(uint64(10)), MaxPending: new(uint64(3)), MaxRate: new(uint32(1<<32 - 1)),
			MaxReplication: new(uint32(5)), UnpinGuard: new(true)},
	} {
		check := func(name string, got api.NamespaceChange) (api.Namespace, error) {
			if name != "acme" || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %s gets %s", query, name, must(json.Marshal(got)))
			}
			return api.Namespace{Name: name}, nil
		}
		for method, tenancy := range map[string]*fake.Tenancy{"POST": {OnCreateNamespace: check}, "PATCH": {OnUpdateNamespace: check}} {
			if w := askTenancy(tenancy, method, "/namespaces/acme?"+query, ""); w.Code != http.StatusOK {
				t.Errorf("%s %s: %d %s", method, query, w.Code, w.Body)
			}
		}
	}
}

func TestInvalidTenancyRequestsChangeNothing(t *testing.T) {
	const secret = "hf_3f9a1c0b7d2e4856_0123456789abcdef"
	for _, tt := range []struct{ request, body, want string }{
		{"POST /namespaces/Acme", "", "invalid namespace name"},
		{"POST /namespaces/=1+1", "", "invalid namespace name"},
		{"GET /namespaces/*", "", "invalid namespace name"},
		{"DELETE /namespaces/*?force=true", "", "invalid namespace name"},
		{"DELETE /namespaces/acme?force=true&dry-run=true", "", "unknown parameter"},
		{"POST /namespaces/acme", `{"max_bytes":1}`, "request body have no effect"},
		{"POST /namespaces/acme?max-byte=1", "", "unknown parameter"},
		{"POST /namespaces/acme?max_bytes=1", "", "did you mean max-bytes"},
		{"POST /namespaces/acme?max-bytes=", "", "max-bytes is empty"},
		{"POST /namespaces/acme?max-bytes=1&max-bytes=2", "", "is repeated"},
		{"POST /namespaces/acme?max-bytes=1,500GB", "", "ambiguous"},
		{"PATCH /namespaces/acme?max-pins=-1", "", "or 0 for no limit"},
		{"PATCH /namespaces/acme?max-rate=4294967296", "", "from 1 to 4294967295"},
		{"PATCH /namespaces/acme?unpin-guard=maybe", "", "true or false"},
		{"GET /namespaces/acme/usage?format=xml", "", "json or csv"},
		{"GET /usage/namespaces?since=soon", "", "is not a time"},
		{"POST /tokens?scope=read", "", "needs a namespace"},
		{"POST /tokens?namespace=*&scope=read", "", "invalid namespace name"},
		{"POST /tokens?namespace=acme", "", "at least one scope"},
		{"POST /tokens?namespace=acme&scope=write", "", "unknown scope"},
		{"POST /tokens?namespace=acme&scope=read,admin", "", "only tokens of the namespace default"},
		{"POST /tokens?namespace=acme&scope=read&expires-in=1h", "", "unknown parameter"},
		{"POST /tokens?namespace=acme&scope=read&expire-in=0s", "", "not a duration"},
		{"POST /tokens?namespace=acme&scope=read&expire-at=2001-01-01", "", "in the past"},
		{"POST /tokens?namespace=acme&scope=read&expire-in=1h&expire-at=2999-01-01", "", "use only one"},
		{"POST /tokens?namespace=acme&scope=read&name=%ff", "", "UTF-8"},
		{"POST /tokens?namespace=acme&scope=read&name=" + strings.Repeat("x", 256), "", "at most 255 bytes"},
		{"GET /tokens?namespace=Acme", "", "invalid namespace name"},
		{"DELETE /tokens/" + secret, "", "not the token"},
		{"GET /audit?token=" + secret, "", "not the token"},
		{"GET /audit?cid=x", "", "parameter cid invalid"},
		{"GET /audit?limit=-1", "", "parameter limit invalid"},
	} {
		method, target, _ := strings.Cut(tt.request, " ")
		w := askTenancy(&fake.Tenancy{}, method, target, tt.body)
		if body := w.Body.String(); w.Code != http.StatusBadRequest || !strings.Contains(body, tt.want) || strings.Contains(body, secret) {
			t.Errorf("%s: %d %s", tt.request, w.Code, body)
		}
	}
}

func TestCreateToken(t *testing.T) {
	var asked api.Token
	before := time.Now()
	w := askTenancy(&fake.Tenancy{OnCreateToken: func(token api.Token) (api.Token, error) {
		asked, token.Secret = token, "hf_1_2"
		return token, nil
	}}, "POST", "/tokens?namespace=acme&scope=add,read&name=ci&expire-in=2+weeks", "")
	const lifetime = 14 * 24 * time.Hour
	if asked.Namespace != "acme" || asked.Name != "ci" || asked.Scopes.String() != "read,add" ||
		asked.ExpiresAt.Before(before.Add(lifetime)) || asked.ExpiresAt.After(time.Now().Add(lifetime)) {
		t.Errorf("asked for %+v", asked)
	}
	if !strings.Contains(w.Body.String(), `"secret":"hf_1_2"`) || w.Header().Get("Cache-Control") != "no-store" {
		t.Errorf("%v %s", w.Header(), w.Body)
	}
}

func TestAuditQuery(t *testing.T) {
	for query, want := range map[string]api.AuditQuery{
		"": {},
		"namespace=gone&token=3f9a&since=2026-11-20T23:35:21Z&after=7&limit=9&cid=" + cidA.String(): {
			Namespace: "gone", Token: "3f9a", Since: then, After: 7, Limit: 9, Cid: cidA},
	} {
		w := askTenancy(&fake.Tenancy{OnAudit: func(got api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
			if got != want {
				t.Errorf("%s: %+v", query, got)
			}
			return fake.Yields(nil, api.AuditRecord{Index: 8}, api.AuditRecord{Index: 9})
		}}, "GET", "/audit?"+query, "")
		if w.Code != http.StatusOK || strings.Count(w.Body.String(), "\n") != 2 {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}

func TestUsageReports(t *testing.T) {
	var failure error // of the last namespace
	tenancy := &fake.Tenancy{
		OnNamespaces: func() ([]api.Namespace, error) {
			return []api.Namespace{{Name: "acme"}, {Name: api.DefaultNamespace}, {Name: "new"}, {Name: "removed"}, {Name: "zeta"}}, nil
		},
		OnUsageReport: func(name string, since time.Time) (api.UsageReport, error) {
			report := api.UsageReport{Namespace: name, Days: []api.DailyUsage{{Day: since.Format(time.DateOnly), ByteHours: 1<<64 - 1}}}
			switch name {
			case "new":
				report.Days = nil
			case "removed":
				return report, api.Errorf(api.CodeNotFound, "no such namespace")
			case "zeta":
				return report, failure
			}
			return report, nil
		},
	}
	const header, acme = "namespace,day,byte_hours\n", "acme,2030-01-31,18446744073709551615\n"
	for path, want := range map[string]string{
		"/namespaces/acme/usage": header + acme,
		"/namespaces/new/usage":  header,
		"/usage/namespaces":      header + acme + "zeta,2030-01-31,18446744073709551615\n",
	} {
		w := askTenancy(tenancy, "GET", path+"?format=csv&since=2030-01-31", "")
		if w.Body.String() != want || !strings.HasPrefix(w.Header().Get("Content-Type"), "text/csv") || w.Result().ContentLength != int64(len(want)) {
			t.Errorf("%s: %v\n%s", path, w.Header(), w.Body)
		}
	}
	if body := askTenancy(tenancy, "GET", "/usage/namespaces", "").Body.String(); strings.Count(body, "\n") != 3 || !strings.Contains(body, `"days":[]`) {
		t.Errorf("JSON: %s", body)
	}
	if w := askTenancy(tenancy, "GET", "/namespaces/removed/usage?format=csv", ""); w.Code != http.StatusNotFound {
		t.Errorf("a removed namespace: %d %s", w.Code, w.Body)
	}
	failure = api.Errorf(api.CodeUnavailable, "shutting down")
	if w := askTenancy(tenancy, "GET", "/usage/namespaces?format=csv", ""); w.Code != http.StatusServiceUnavailable || strings.Contains(w.Body.String(), "acme") {
		t.Errorf("a failed billing run: %d %s", w.Code, w.Body)
	}
}
