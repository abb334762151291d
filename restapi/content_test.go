package restapi_test

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// fakeContent serves one file at every path, and fails as its service does. Package content tests
// the routes with real DAGs.
type fakeContent struct{ service *fake.Service }

func (f fakeContent) Stat(ctx context.Context, path api.Path) (api.Entry, error) {
	_, err := f.service.Allocation(ctx, cidA)
	return api.Entry{Name: path.Base(), Cid: cidB, Type: api.EntryFile, Size: 6}, err
}

func (f fakeContent) List(ctx context.Context, path api.Path, _ api.Page) iter.Seq2[api.Entry, error] {
	return func(yield func(api.Entry, error) bool) { yield(f.Stat(ctx, path)) }
}

func (f fakeContent) OpenFile(ctx context.Context, path api.Path) (api.Entry, io.ReadSeekCloser, error) {
	entry, err := f.Stat(ctx, path)
	return entry, struct {
		io.ReadSeeker
		io.Closer
	}{strings.NewReader("hello\n"), io.NopCloser(nil)}, err
}

func (fakeContent) WriteArchive(_ context.Context, _ api.Path, format api.ArchiveFormat, w io.Writer) error {
	_, err := io.WriteString(w, "(the "+string(format)+" archive)\n")
	return err
}

// fakeOverview describes a cluster of one peer, and fails as its service does.
type fakeOverview struct {
	service *fake.Service
	status  api.HealthStatus
}

func (f fakeOverview) CheckHealth(ctx context.Context) (api.Verdict, error) {
	_, err := f.service.Allocation(ctx, cidA)
	return api.Verdict{Status: f.status, Summary: "The cluster is " + string(f.status) + ": 1 peer is up, with 12 pins.",
		Problems: []api.HealthProblem{}, Activities: []api.Activity{{Kind: api.ActivityFetch, Summary: "Fetching 2 replicas."}}}, err
}

func (f fakeOverview) Overview(ctx context.Context, _ api.HistoryRange) (api.Overview, error) {
	verdict, err := f.CheckHealth(ctx)
	replicas := api.ReplicaCounts{Allocated: 12, Pinned: 10, Pinning: 2}
	capacity := api.Capacity{UsedBytes: 8192, FreeBytes: 1 << 30, PinnedBytes: 4096}
	return api.Overview{Time: then, Health: verdict, Alerts: []api.Alert{}, Pins: 12, Replicas: replicas, Capacity: capacity,
		Peers:   []api.PeerOverview{{ID: peerA, Name: "a", State: api.PeerUp, Role: "leader", Version: "0.1.0", Capacity: &capacity, Replicas: replicas}},
		History: []api.Sample{{Time: then, Seconds: 10, Pins: 12, UsedBytes: 8192, Throughput: api.Throughput{ReplicasPinned: 10, BytesIn: 4096}}}}, err
}

func TestHealthCheckStatus(t *testing.T) {
	service := answering(nil)
	for _, test := range []struct {
		verdict api.HealthStatus
		query   string
		want    int
	}{{api.HealthHealthy, "", 200}, {api.HealthUnknown, "", 503}, {api.HealthDegraded, "", 503}, {api.HealthCritical, "?always-ok=true", 200}} {
		h := restapi.New(service, service, restapi.Config{Overview: fakeOverview{service, test.verdict}})
		got := requestAs(h, withScopes(api.ScopeMetrics), "GET", "/health/check"+test.query, "")
		var verdict api.Verdict
		if err := json.Unmarshal(got.Body.Bytes(), &verdict); err != nil || got.Code != test.want || verdict.Status != test.verdict {
			t.Errorf("%+v: %d %s", test, got.Code, got.Body)
		}
	}
}

func TestOverviewAndContentNeedTheirScopes(t *testing.T) {
	service := answering(nil)
	h := restapi.New(service, service, restapi.Config{Overview: fakeOverview{service, api.HealthHealthy}, Content: fakeContent{service}})
	needs := map[string]api.Scope{"/health/check": api.ScopeMetrics, "/overview": api.ScopeMetrics}
	for _, name := range []string{"stat", "ls", "file", "tar", "car"} {
		needs["/content/"+name+"/ipfs/"+cidA.String()] = api.ScopeRead
	}
	for path, needed := range needs {
		if restapi.IsHealth(path) {
			t.Errorf("%s is open without credentials", path)
		}
		for _, scope := range api.AllScopes() {
			if got := requestAs(h, withScopes(scope), "GET", path, "").Code; (got == http.StatusOK) != (scope == needed || scope == api.ScopeAdmin) {
				t.Errorf("%s with the scope %s: %d", path, scope, got)
			}
		}
	}
}
