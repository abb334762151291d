package restapi_test

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

func TestEveryRouteHasAScope(t *testing.T) {
	for _, r := range restapi.Routes() {
		if err := route.Permit(api.Caller{}, r.Scope); err != nil {
			t.Errorf("%s: %v", name(r), err)
		}
		if r.Reach == route.AnyNamespace && r.Method != http.MethodGet {
			t.Errorf("%s writes to all namespaces", name(r))
		}
	}
}

func withScopes(scopes ...api.Scope) api.Caller {
	return api.Caller{Token: "1", Scopes: api.NewScopes(scopes...)}
}

func requestAs(h http.Handler, caller api.Caller, method, target, lines string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(api.WithCaller(context.Background(), caller), method, target, strings.NewReader(lines))
	r.Header.Set("Content-Type", "application/x-ndjson")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestWritesNeedTheirScopes(t *testing.T) {
	service := answering(nil)
	var executed []int
	service.OnBulk = func(lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult] {
		return func(yield func(api.BulkResult) bool) {
			for line := range lines {
				if line.Err == nil {
					executed = append(executed, line.Line)
				}
				yield(api.BulkResult{Line: line.Line, Err: line.Err})
			}
		}
	}
	h := restapi.New(service, service, restapi.Config{})
	body := strings.ReplaceAll(`{"cid":"C"}`+"\n"+`{"unpin":"C"}`+"\n"+`{"cid":"C","force":true}`, "C", cidA.String())
	for _, test := range []struct {
		caller api.Caller
		lines  []int
		forced int
	}{
		{withScopes(api.ScopePin), []int{1}, http.StatusForbidden},
		{withScopes(api.ScopeUnpin), []int{2}, http.StatusForbidden},
		{withScopes(api.ScopePin, api.ScopeUnpin), []int{1, 2, 3}, http.StatusOK},
	} {
		executed = nil
		got := requestAs(h, test.caller, "POST", "/pins", body).Body.String()
		if !slices.Equal(executed, test.lines) || strings.Count(got, `"reason":"forbidden"`) != 3-len(test.lines) {
			t.Errorf("%s: executed lines %v: %s", test.caller.Scopes, executed, got)
		}
		if got := requestAs(h, test.caller, "POST", "/pins/"+cidA.String()+"?force=true", ""); got.Code != test.forced {
			t.Errorf("%s: a forced pin gets %d", test.caller.Scopes, got.Code)
		}
	}
}

func TestReducedID(t *testing.T) {
	service := answering(nil)
	queue := uint64(7)
	service.OnID = func() (api.ID, error) {
		return api.ID{ID: peerA, Version: "1", Alerts: []string{"disk"}, PinQueue: &queue}, nil
	}
	h := restapi.New(service, service, restapi.Config{})
	for scope, full := range map[api.Scope]bool{api.ScopeAdd: false, api.ScopeRead: false, api.ScopeMetrics: true, api.ScopeAdmin: true} {
		var id api.ID
		err := json.Unmarshal(requestAs(h, withScopes(scope), "GET", "/id", "").Body.Bytes(), &id)
		if err != nil || id.ID != peerA || id.Version != "1" || (id.Alerts != nil) != full || (id.PinQueue != nil) != full {
			t.Errorf("%s: %+v, %v", scope, id, err)
		}
	}
}

type auditLog []string

func (l *auditLog) RecordAudit(ctx context.Context, action, detail string) error {
	*l = append(*l, api.CallerOf(ctx).Principal()+" "+action+" "+detail)
	return api.ErrNoLeader // which must not fail the request
}

func TestAdministrativeChangesAreAudited(t *testing.T) {
	ann, removal := api.Caller{User: "ann"}, "/peers/"+peerB.String()+"?force=true"
	for _, test := range []struct {
		caller         api.Caller
		method, target string
		err            error
		status         int
		want           string
	}{
		{ann, "DELETE", removal + "&_=x", nil, 204, "user:ann admin DELETE " + removal},
		{withScopes(api.ScopeAdmin), "POST", "/scrub", nil, 200, "token:1 admin POST /scrub"},
		{ann, "DELETE", removal, api.ErrNotFound, 404, ""},
		{withScopes(api.ScopeNode), "DELETE", removal, nil, 403, ""},
		{ann, "GET", "/scrub", nil, 200, ""},
		// The write itself leaves the record.
		{ann, "POST", "/pins/" + cidA.String(), nil, 200, ""},
		{ann, "DELETE", "/namespaces/acme", nil, 204, ""},
	} {
		var log auditLog
		service := answering(test.err)
		h := restapi.New(service, service, restapi.Config{Auditor: &log, Tenancy: service})
		if got := requestAs(h, test.caller, test.method, test.target, ""); got.Code != test.status || strings.Join(log, "\n") != test.want {
			t.Errorf("%s %s: %d, recorded %q", test.method, test.target, got.Code, log)
		}
	}
}
