package dashboard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// markup is the value of every name in the fake API.
const markup = `"'><marquee onstart=alert(1)>` + "\u202e"

const hookID = "0123456789abcdef"

func testHash(n int) multihash.Multihash {
	hash, err := multihash.Sum(fmt.Append(nil, n), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return hash
}

func testCid(n int) api.Cid  { return api.NewCid(cid.NewCidV1(cid.Raw, testHash(n))) }
func testPeer(n int) peer.ID { return peer.ID(testHash(n)) }

func tokenWith(scopes ...api.Scope) api.Caller {
	return api.Caller{Token: "1234", Namespace: "acme", Scopes: api.NewScopes(scopes...)}
}

// fixture is a dashboard in front of a fake REST API. It is also the dashboard's Sessions.
type fixture struct {
	http.Handler
	caller  api.Caller
	refusal *api.Error // if set, nobody is admitted
	routes  map[string]http.HandlerFunc

	mu    sync.Mutex
	calls []string // method and URL of each call to the API
}

func (f *fixture) Methods() (password, anonymous bool)       { return true, false }
func (f *fixture) Present(*http.Request) bool                { return true }
func (f *fixture) Logout(http.ResponseWriter, *http.Request) {}

func (f *fixture) Login(http.ResponseWriter, *http.Request, string, string) *api.Error {
	return f.refusal
}

func (f *fixture) Admit(w http.ResponseWriter, r *http.Request, next http.Handler, deny func(http.ResponseWriter, *api.Error)) {
	if f.refusal != nil {
		deny(w, f.refusal)
		return
	}
	next.ServeHTTP(w, r.WithContext(api.WithCaller(r.Context(), f.caller)))
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{caller: api.Caller{User: markup}, routes: fakeRoutes(markup)}
	f.Handler = New(Config{Sessions: f, API: f.fakeAPI(), PeerName: markup, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	return f
}

// fakeAPI serves f.routes and records the calls. It panics if a call lacks the fixture's caller.
func (f *fixture) fakeAPI() http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if got := api.CallerOf(r.Context()); got != f.caller {
			panic(fmt.Sprintf("%s is called as %+v", r.URL, got))
		}
		mux, capabilities := http.NewServeMux(), api.Capabilities{}
		for pattern, serve := range f.routes {
			mux.HandleFunc(pattern, serve)
			method, path, _ := strings.Cut(pattern, " ")
			capabilities.Routes = append(capabilities.Routes, api.RouteCapability{Method: method, Path: path, Parameters: []string{"KEY"}})
		}
		if mux.HandleFunc("GET /capabilities", respond(capabilities)); r.URL.Path != "/capabilities" {
			f.mu.Lock()
			f.calls = append(f.calls, r.Method+" "+r.URL.RequestURI())
			f.mu.Unlock()
		}
		mux.ServeHTTP(w, r)
	}
}

func respond[T any](value T) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Cluster-Index", "1000")
		_ = json.NewEncoder(w).Encode(value)
	}
}

func respondAll[T any](items ...T) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("count") {
			fmt.Fprintf(w, `{"count":%d}`, len(items))
			return
		}
		w.Header().Set("X-Cluster-Index", "1000")
		for _, item := range items {
			if json.NewEncoder(w).Encode(item) != nil {
				return
			}
		}
		fmt.Fprintln(w, `{"end":true}`)
	}
}

func refuse(code api.Code, message string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(code.HTTPStatus())
		fmt.Fprintf(w, `{"reason":%q,"message":%q,"confirm":"c0ffee"}`, code, message)
	}
}

// fullPage returns one item more than a page holds.
func fullPage[T any](item func(n int) T) (items []T) {
	for n := range pageSize + 1 {
		items = append(items, item(n))
	}
	return items
}

// fakeRoutes returns responses in which every optional field is set, every list is full and all text is name.
func fakeRoutes(name string) map[string]http.HandlerFunc {
	rule := api.DenyRule{ID: "abc", Cid: testCid(0), Reason: name, Creator: name}
	backups := api.BackupStatus{Schedule: &api.BackupSchedule{Target: name, EverySeconds: 3600, BytesPerSecond: 1}, Error: name, PruneError: name,
		Last: &api.BackupSnapshot{ID: "0123"}, Running: &api.BackupRun{Peer: testPeer(0), PeerName: name}}
	claimants := api.Claimants{Cid: rule.Cid, Rule: &rule, Claims: []api.Claimant{{Namespace: "acme", Cid: rule.Cid, Name: name, Creator: name, Protected: true}}}
	now, n, seconds := time.Now(), uint64(1234), 75.0
	tags := map[string]string{"zone": name, name: name}
	pin := func(n int) api.Pin {
		return api.Pin{Cid: testCid(n), Type: api.TypeData, Timestamp: now, Allocations: []peer.ID{testPeer(0)}, PinOptions: api.PinOptions{
			Name: name, Metadata: tags, Mode: api.ModeRecursive, ExpireAt: now.Add(time.Hour), Protect: true, Require: []string{name}}}
	}
	status := api.PinInfoShort{PeerName: name, Status: api.StatusPinError, Error: name, Timestamp: now}
	quota := api.Quota{MaxBytes: 1 << 30, MaxPins: 10, MaxPending: 10, MaxRate: 1, MaxReplication: 2}
	report := api.UsageReport{Namespace: "acme", Quota: quota, Days: []api.DailyUsage{{Day: "2020-01-01", ByteHours: 24}, {Day: "2020-01-02", ByteHours: 48}}}
	owned := api.OwnedName{Namespace: "acme", Label: "site", Name: "/ipns/k51", Path: api.Path("/ipns/a.test/" + markup), LastError: name, Updated: now}
	hook := api.Webhook{ID: hookID, Name: name, URL: name, Creator: name, Created: now, Types: api.EventTypes(), Secret: "whsec_once",
		Status: api.WebhookStatus{State: api.WebhookFailing, LastError: name, Gaps: 1, LastGap: now}}
	token := api.Token{ID: "abc", Name: name, Namespace: "acme", Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd), Creator: name, Created: now, Secret: "hf_once"}
	id := api.ID{ID: testPeer(0), PeerName: name, State: api.PeerUp, Version: name, Tags: tags, RepoBytes: &n, FreeBytes: &n, PinQueue: &n,
		UptimeSeconds: &seconds, DrainPinsLeft: &n, MaintenanceUntil: &now, Lag: &api.Lag{}, Alerts: []string{api.AlertDiskLow}}
	rebalance := api.Rebalance{Ended: &now, PinsToMove: &n, BytesToMove: &n, Note: name, Peers: []api.PeerLevel{{PeerName: name, PlannedBytes: &n}}}
	drain := api.Drain{Draining: true, Problems: []api.DrainProblem{{Cid: testCid(0), Error: name}}, Warnings: []string{name}}
	overview := api.Overview{Capacity: api.Capacity{UsedBytes: n, FreeBytes: n}, Replicas: api.ReplicaCounts{Pinned: 1e6, Failed: 1},
		Health: api.Verdict{Status: api.HealthCritical, Summary: name, Activities: []api.Activity{{Summary: name, Waiting: []string{name}}},
			Public:   []api.PublicPeer{{PeerName: name, Reachability: api.ReachabilityNone, Remedy: name, Announcements: &api.Announcements{Total: n}}, {Peer: testPeer(1)}},
			Zones:    []api.ZoneLoss{{Zone: name, Remedy: name}, {Zone: "zone=b", WritesContinue: true, UnreadablePins: new(uint64(3))}},
			Problems: []api.HealthProblem{{Peer: testPeer(0), Summary: name, Message: name, Remedy: "run 'cluster-ctl " + name, Since: now}}},
		Repair: &api.Repair{Sources: []api.RepairSource{{Reason: api.RepairLost, PinsLeft: &n, SecondsLeft: &seconds}}},
		Peers: fullPage(func(i int) api.PeerOverview {
			return api.PeerOverview{ID: testPeer(i), Name: name, Role: "leader", Tags: tags, Capacity: &api.Capacity{}, DrainPinsLeft: &n, MaintenanceUntil: now}
		})}
	for i := range uint64(360) {
		overview.History = append(overview.History, api.Sample{Time: now.Add(time.Duration(i) * 10 * time.Second), Seconds: 10,
			Pins: 1e6 + i, UsedBytes: i << 40, Throughput: api.Throughput{BytesIn: i << 30, BytesOut: i << 20, ReplicasPinned: i}})
	}
	return map[string]http.HandlerFunc{
		"GET /overview":      respond(overview),
		"GET /health/alerts": respond([]api.Alert{{Peer: testPeer(0), Message: name}}),
		"GET /peers":         respondAll(id, api.ID{ID: testPeer(1), State: api.PeerUp}, api.ID{ID: testPeer(2), Error: name, State: api.PeerDown}),
		"GET /disks": respond([]api.PeerDisks{{Peer: testPeer(0), Disks: []api.Disk{{Path: name, State: api.DiskFailed, Detail: name},
			{Path: "/mnt/b", State: api.DiskRetiring, PackBytes: 1 << 30, RetireBytes: 3 << 30, FreeBytes: 6 << 30, TotalBytes: 8 << 30}}}}),
		"GET /peers/{peer}/drain":  respond(drain),
		"POST /peers/{peer}/drain": respond(drain),

		"GET /peers/{peer}/removal-warnings": respond(drain.Warnings),
		"GET /follows":                       respondAll(api.Follow{FollowSpec: api.FollowSpec{Name: name}, FollowHealth: api.FollowHealth{LastError: name}}),
		"GET /maintenance":                   respond([]api.Maintenance{{On: true, Until: now, Note: name}}),
		"GET /rebalance":                     respond(rebalance),
		"GET /rebalance/plan":                respond(rebalance),
		"GET /allocations":                   respondAll(fullPage(pin)...),
		"GET /download-links":                respondAll(api.DownloadLink{Content: api.Path("/ipfs/" + testCid(0).String()), Filename: name, Creator: name}),
		"GET /allocations/{cid}":             respond(pin(0)),
		"GET /sorted-pins": respondAll(fullPage(func(n int) api.SortedPin {
			return api.SortedPin{Pin: pin(n), Cursor: fmt.Sprint("c", n)}
		})...),
		"GET /pins": respondAll(fullPage(func(n int) api.GlobalPinInfo {
			return api.GlobalPinInfo{Cid: testCid(n), Name: name, PeerMap: map[string]api.PinInfoShort{testPeer(0).String(): status}}
		})...),
		"GET /pins/{cid}/explain": respond(api.Explanation{Pin: pin(0), Summary: name, Former: []api.FormerHolder{{Peer: testPeer(2), PeerName: name}},
			Peers: []api.PeerReason{{Peer: testPeer(0), PeerName: name, Allocated: true, Why: name, Does: name, Status: status}, {Peer: testPeer(1), Why: name}}}),
		"DELETE /pins/{cid}":          respond(api.UnpinPreview{Pin: pin(0), Protected: true}),
		"GET /events":                 refuse(api.CodeUnsupported, "no events"),
		"GET /content/stat/{path...}": respond(api.Entry{Cid: testCid(0), Type: api.EntryDirectory}),
		"GET /content/ls/{path...}": respondAll(fullPage(func(n int) api.Entry {
			return api.Entry{Name: name, Cid: testCid(n), Type: []api.EntryType{api.EntryDirectory, api.EntryFile}[n%2]}
		})...),
		"GET /namespaces":              respondAll(fullPage(func(n int) api.Namespace { return api.Namespace{Name: fmt.Sprint("customer-", n), Quota: quota} })...),
		"GET /namespaces/{name}":       respond(api.Namespace{Name: "acme", Quota: quota, Usage: api.NamespaceUsage{Pins: 9}, Suspension: api.Suspension{Since: now, Reason: name}}),
		"GET /namespaces/{name}/usage": respond(report),
		"GET /usage/namespaces":        respondAll(fullPage(func(int) api.UsageReport { return report })...),
		"GET /backup/status":           respond(backups),
		"POST /backup/schedule/run":    respond(backups),
		"GET /usage":                   respond(api.Usage{Peers: []api.PeerUsage{{Peer: testPeer(0), PeerName: name, Error: name}}}),
		"GET /trash": respondAll(fullPage(func(n int) api.TrashEntry {
			return api.TrashEntry{Cid: testCid(n), Options: api.PinOptions{Name: name}, Trashed: now, TrashedBy: name, Until: now}
		})...),
		"POST /trash/restore":    respond(api.TrashResult{Pins: 1}),
		"DELETE /trash":          respond(api.TrashResult{Pins: 1}),
		"GET /denylist":          respondAll(rule),
		"POST /denylist/{cid}":   respond(rule),
		"DELETE /denylist/{cid}": respond(struct{}{}),
		"GET /claims/{cid}":      respond(claimants),
		"DELETE /claims/{cid}":   respond(claimants),
		"GET /tokens":            respondAll(fullPage(func(int) api.Token { return token })...),
		"POST /tokens":           respond(token),
		"GET /audit": respondAll(fullPage(func(n int) api.AuditRecord {
			return api.AuditRecord{Index: 1000, Time: now, Action: "pin", Namespace: "acme", Cid: testCid(n), Detail: name, User: name}
		})...),
		"GET /owned-names":            respondAll(fullPage(func(int) api.OwnedName { return owned })...),
		"GET /owned-names/{label}":    respond(owned),
		"GET /publications":           respondAll(api.Publication{Namespace: "acme", Name: owned.Name, Updated: now, LastError: name}),
		"GET /webhooks":               respondAll(fullPage(func(int) api.Webhook { return hook })...),
		"POST /webhooks":              respond(hook),
		"GET /webhooks/{id}":          respond(hook),
		"GET /webhooks/{id}/failures": respondAll(fullPage(func(n int) api.WebhookFailure { return api.WebhookFailure{Cid: testCid(n), Error: name} })...),
	}
}

// page is a response of the dashboard.
type page struct {
	*httptest.ResponseRecorder
}

func (p page) has(text string) bool { return bytes.Contains(p.Body.Bytes(), []byte(text)) }

// send makes a request with pairs of header names and values.
func (f *fixture) send(method, link string, body io.Reader, header ...string) page {
	r := httptest.NewRequest(method, "http://localhost:9094"+link, body)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	f.ServeHTTP(w, r)
	return page{w}
}

func (f *fixture) get(link string, header ...string) page { return f.send("GET", link, nil, header...) }

func (f *fixture) post(link string, fields url.Values, header ...string) page {
	return f.send("POST", link, strings.NewReader(fields.Encode()), append(header, "Content-Type", "application/x-www-form-urlencoded")...)
}

// examples returns a URL for each route of the dashboard with a method.
func examples(method string) (links []string) {
	values := strings.NewReplacer("{$}", "", "{peer}", testPeer(0).String(), "{cid}", testCid(0).String(), "{name}", "acme", "{id}", hookID)
	for pattern := range routes() {
		if path, ok := strings.CutPrefix(pattern, method+" "); ok {
			links = append(links, values.Replace(path))
		}
	}
	return links
}
