package restapi_test

import (
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// withOnePin returns a peer that has the pin of cidA, and whose consistent reads end with err.
func withOnePin(err error) *fake.Service {
	status := func(c api.Cid, _ bool) (api.GlobalPinInfo, error) {
		if c == cidA {
			return api.GlobalPinInfo{Cid: c, Created: time.Unix(1, 0)}, nil
		}
		return api.GlobalPinInfo{Cid: c}, nil
	}
	return &fake.Service{
		OnReadAt: func(at api.ReadPoint) (uint64, error) {
			if at.Consistent {
				return 1, err
			}
			return 1, nil
		},
		OnID:    func() (api.ID, error) { return api.ID{ID: peerA}, nil },
		OnPeers: func() iter.Seq2[api.ID, error] { return fake.Yields(nil, api.ID{ID: peerA}) },
		OnAllocation: func(c api.Cid) (api.Pin, error) {
			if c == cidA {
				return api.Pin{Cid: c}, nil
			}
			return api.Pin{}, api.Errorf(api.CodeNotFound, "not pinned")
		},
		OnAllocations: func(api.PinFilter) iter.Seq2[api.Pin, error] { return fake.Yields(nil, api.Pin{Cid: cidA}) },
		OnStatus:      status,
		OnStatusAll: func(api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
			return fake.Yields(nil, api.GlobalPinInfo{Cid: cidA})
		},
	}
}

func askUnrefreshed(service *fake.Service, request string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(strings.NewReplacer("$A", cidA.String(), "$B", "bafkqaaa").Replace(request), " ")
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, target, strings.NewReader(""))
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/x-ndjson")
	}
	restapi.New(service, service, restapi.Config{Refresh: func(context.Context) bool { return false }}).ServeHTTP(w, r)
	return w
}

// A peer that cannot catch up says what it has, but neither that something is absent nor that a list is complete.
func TestReadsWithoutALeader(t *testing.T) {
	service := withOnePin(api.Errorf(api.CodeNoLeader, "no leader"))
	for request, want := range map[string]int{
		"GET /allocations/$B": 503, "GET /pins/$B": 503, "GET /allocations": 503, "GET /allocations?local=true": 400, "GET /pinlist": 503,
		"GET /pins": 503, "GET /pins?cids=$A": 503, "GET /pins?local=false": 503, "POST /pins?dry-run=true": 503,
		"GET /allocations/$A": 200, "GET /pins/$A": 200, "GET /id": 200, "GET /peers": 200,
		"GET /allocations?local-read=true": 200, "GET /allocations/$B?local-read=true": 404, "GET /pins/$B?local-read=true": 200,
		"GET /allocations?wait-index=1": 200, "GET /pins?local=true": 200, "GET /pins/$B?local=true": 200,
		"GET /allocations?local-read=true&consistent=true": 400,
	} {
		w := askUnrefreshed(service, request)
		if w.Code != want || want == 503 && (w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), "another peer")) {
			t.Errorf("%s: %d %s, want %d", request, w.Code, w.Body, want)
		}
	}
}

func TestListsWaitForAnElection(t *testing.T) {
	if w := askUnrefreshed(withOnePin(nil), "GET /allocations"); w.Code != http.StatusOK || w.Header().Get("X-Cluster-Warning") != "" {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
}
