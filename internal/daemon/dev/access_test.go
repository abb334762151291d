package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// The expectations are written by hand, not derived from the route tables. Each key is a rule: "public",
// "any" for every valid credential, "password", or scopes joined by "+" (all of them) or "|" (one).
var (
	restAccess = map[string]string{
		"public":   "GET /health, GET /health/ready, POST /upload/{secret}, GET /download/{name}",
		"any":      "GET /id, GET /version, GET /capabilities",
		"password": "POST /token",
		"read": "GET /allocations, GET /pinlist, GET /allocations/{cid}, GET /pins, GET /pins/{cid}, GET /changes, GET /usage, " +
			"GET /trash, GET /sorted-pins, POST /download-links, GET /download-links, DELETE /download-links/{id}, " +
			"GET /orbitdb, GET /orbitdb/{manifest}, " +
			"GET /content/stat/ipfs/{path...}, GET /content/stat/ipns/{path...}, " +
			"GET /content/ls/ipfs/{path...}, GET /content/ls/ipns/{path...}, " +
			"GET /content/file/ipfs/{path...}, GET /content/file/ipns/{path...}, " +
			"GET /content/tar/ipfs/{path...}, GET /content/tar/ipns/{path...}, " +
			"GET /content/car/ipfs/{path...}, GET /content/car/ipns/{path...}, " +
			"GET /follows, GET /follows/ipns/{follow}, GET /owned-names, GET /owned-names/{label}, " +
			"GET /pins/{cid}/explain, GET /pins/{cid}/proof, GET /publications, GET /uploads, GET /sync/versions, GET /sync/options, POST /sync/links/{cid}, " +
			"GET /audit, GET /namespaces, GET /namespaces/{name}, GET /namespaces/{name}/usage, GET /usage/namespaces",
		"pin": "POST /pins/{cid}, POST /pins/ipfs/{path...}, POST /pins/ipns/{path...}, POST /pins/ipld/{path...}, " +
			"POST /trash/restore, POST /orbitdb/{manifest}, POST /follows/ipns/{follow}, POST /follows/ipns/{follow}/check, " +
			"POST /pins/{cid}/convert, POST /pins/{cid}/recover, POST /pins/{cid}/sync, POST /pins/recover, POST /pins/sync",
		"unpin": "DELETE /pins/{cid}, DELETE /pins/ipfs/{path...}, DELETE /pins/ipns/{path...}, DELETE /pins/ipld/{path...}, " +
			"DELETE /orbitdb/{manifest}, DELETE /follows/ipns/{follow}, " +
			"POST /unpins/{token}, POST /sync/retire",
		"purge":     "DELETE /trash",
		"pin|unpin": "POST /pins",
		"add": "POST /add, POST /upload-urls, OPTIONS /uploads, POST /uploads, HEAD /uploads/{id}, PATCH /uploads/{id}, " +
			"DELETE /uploads/{id}, GET /sync/check, POST /sync/options, POST /sync/versions, POST /sync/versions/{cid}, DELETE /sync/parts",
		"metrics": "GET /metrics, GET /health/alerts, GET /health/bandwidth, GET /monitor/metrics, GET /monitor/metrics/{name}, " +
			"GET /health/check, GET /overview",
		"node": "GET /names/{key}, POST /names/{key}",
		"webhook": "POST /webhooks, GET /webhooks, GET /webhooks/{webhook}, GET /webhooks/{webhook}/failures, " +
			"POST /webhooks/{webhook}/test, POST /webhooks/{webhook}/retry, DELETE /webhooks/{webhook}",
		"admin": "GET /peers, POST /peers, DELETE /peers/{peer}, POST /peers/{peer}/promote, POST /peers/{peer}/demote, " +
			"POST /peers/{peer}/auto, POST /peers/{peer}/lead, GET /peers/{peer}/drain, GET /peers/{peer}/removal-warnings, POST /peers/{peer}/drain, " +
			"DELETE /peers/{peer}/drain, GET /health/graph, POST /ipfs/gc, GET /ipfs/pins, DELETE /ipfs/pins/{cid}, " +
			"POST /ipfs/pins/handover, GET /repair, GET /workers, GET /disks, POST /disks/retire, POST /disks/use, POST /debug/bundle, POST /publications, DELETE /publications, " +
			"POST /backup/pinset, POST /backup/secrets, POST /backup/blocks, " +
			"GET /restore/tenants, POST /restore/check, POST /restore/blocks, POST /restore/records, POST /restore/content, POST /restore/secrets, " +
			"GET /secret, POST /secret/rotate, " +
			"POST /publications/rekey, POST /owned-names/{label}/adopt, " +
			"GET /denylist, POST /denylist/{cid}, DELETE /denylist/{cid}, GET /claims/{cid}, DELETE /claims/{cid}, " +
			"GET /config, POST /config, " +
			"GET /deny-target, POST /deny-name, GET /claims/{cid}/search, POST /namespaces/{name}/suspend-sites, " +
			"POST /backup/schedule, DELETE /backup/schedule, POST /backup/schedule/run, GET /backup/status, " +
			"GET /maintenance, POST /maintenance, DELETE /maintenance, GET /rebalance, GET /rebalance/plan, POST /rebalance, " +
			"DELETE /rebalance, GET /scrub, POST /scrub, POST /scrub/pause, GET /policy, GET /policy/diff, POST /policy, DELETE /policy, " +
			"POST /namespaces/{name}, PATCH /namespaces/{name}, DELETE /namespaces/{name}, " +
			"POST /namespaces/{name}/suspend, POST /namespaces/{name}/resume",
		"token": "POST /tokens, GET /tokens, DELETE /tokens/{id}",

		"read|metrics": "GET /events",

		"name": "POST /owned-names/{label}, POST /owned-names/{label}/import, POST /owned-names/{label}/publish, " +
			"POST /owned-names/{label}/rename, DELETE /owned-names/{label}",
		"name+token": "POST /owned-names/{label}/export",
	}
	pinsvcAccess = map[string]string{
		"public":    "GET /health",
		"read":      "GET /pins, GET /pins/{requestid}",
		"pin":       "POST /pins",
		"unpin":     "DELETE /pins/{requestid}",
		"pin+unpin": "POST /pins/{requestid}",
	}
	// Every other command needs the scope node.
	proxyAccess = map[string]string{
		"any":       "version",
		"read":      "pin/ls, pin/verify, cat, get, ls, refs, resolve, block/get, block/stat, dag/get, dag/export, dag/stat, dag/resolve",
		"pin":       "pin/add",
		"unpin":     "pin/rm",
		"pin+unpin": "pin/update",
		"add":       "add, block/put, dag/put, dag/import",
		"admin":     "repo/gc",
		"name|node": "key/gen, key/import, key/list, key/ls, key/rename, key/rm, key/sign, key/verify, name/publish, name/resolve",
	}
)

// rulesOf maps each entry of an expectation to its rule.
func rulesOf(access map[string]string) map[string]string {
	rules := map[string]string{}
	for rule, entries := range access {
		for entry := range strings.SplitSeq(entries, ", ") {
			rules[entry] = rule
		}
	}
	return rules
}

// credential is a bearer token with the scopes that it was created with.
type credential struct {
	namespace, secret string
	scopes            []string
}

// outcome returns what a rule should do to c: "allowed", "401" or "403".
func (c credential) outcome(rule string) string {
	has := func(scope string) bool { return slices.Contains(c.scopes, scope) || slices.Contains(c.scopes, "admin") }
	lacksAll := func(either string) bool { return !slices.ContainsFunc(strings.Split(either, "|"), has) }
	switch {
	case rule == "public":
	case c.secret == "" || rule == "password":
		return "401"
	case rule != "any" && slices.ContainsFunc(strings.Split(rule, "+"), lacksAll):
		return "403"
	}
	return "allowed"
}

// probe is a request and its rule.
type probe struct{ rule, method, url, media, body string }

// accessFixture is a peer with an administrator, and a victim namespace that has pins.
type accessFixture struct {
	*testing.T
	rest, proxy, pinsvc string
	victim              credential
	target, requestID   string // a pin and a pin request of the victim, which the probes name
	hidden, hiddenChild string // a directory of the victim, which no probe names
}

var administrator = credential{secret: "admin-password"}

const (
	victimNamespace = "victim-co"
	privateText     = "private-7f3a" // in every name and metadata of the victim
	absentPeer      = "12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5"
	formMedia       = "multipart/form-data; boundary=b"
)

func fileForm(text string) string {
	return "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n" + text + "\r\n--b--\r\n"
}

func (f *accessFixture) send(c credential, p probe) (status int, text string) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, p.method, p.url, strings.NewReader(p.body))
	if err != nil {
		f.Fatal(err)
	}
	r.Header.Set("Content-Type", p.media)
	if c.secret != "" {
		r.Header.Set("Authorization", "Bearer "+c.secret)
	}
	response, err := http.DefaultTransport.RoundTrip(r) // follows no redirects
	if err != nil {
		f.Fatalf("%s %s: %v", p.method, p.url, err)
	}
	defer response.Body.Close()
	var all strings.Builder
	_, _ = io.Copy(&all, response.Body) // a stream that fails is broken off
	return response.StatusCode, all.String()
}

func (f *accessFixture) must(c credential, p probe) string {
	f.Helper()
	status, text := f.send(c, p)
	if status >= 300 {
		f.Fatalf("%s %s: %d %s", p.method, p.url, status, text)
	}
	return text
}

// fields returns the values of a JSON string field in text.
func (f *accessFixture) fields(name, text string) (values []string) {
	f.Helper()
	for _, match := range regexp.MustCompile(`"`+name+`":"([^"]+)"`).FindAllStringSubmatch(text, -1) {
		values = append(values, match[1])
	}
	if len(values) == 0 {
		f.Fatalf("no %s in %s", name, text)
	}
	return values
}

func (f *accessFixture) token(namespace string, scopes ...string) credential {
	text := f.must(administrator, probe{method: "POST", url: f.rest + "/tokens?namespace=" + namespace + "&scope=" + strings.Join(scopes, ",")})
	return credential{namespace, f.fields("secret", text)[0], scopes}
}

func newAccessFixture(t *testing.T) *accessFixture {
	cluster, err := New(Options{Peers: 1, Dir: t.TempDir(), Shift: freeShift(t, 1), Environment: func(name string) (string, bool) {
		return "admin:" + administrator.secret, name == "CLUSTER_HTTP_USERS"
	}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, done := make(chan Peer, 1), make(chan struct{})
	go func() {
		defer close(done)
		if err := cluster.Run(ctx, func(all []Peer) { ready <- all[0] }); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	f := &accessFixture{T: t}
	select {
	case p := <-ready:
		for into, addr := range map[*string]string{&f.rest: p.REST, &f.proxy: p.Proxy, &f.pinsvc: p.Pinsvc} {
			_, address, _ := manet.DialArgs(multiaddr.StringCast(addr))
			*into = "http://" + address
		}
	case <-done:
		t.FailNow()
	}
	for _, name := range []string{victimNamespace, "other"} {
		for range time.Tick(10 * time.Millisecond) { // a new cluster takes a moment to raise its command version
			if status, _ := f.send(administrator, probe{method: "POST", url: f.rest + "/namespaces/" + name}); status != http.StatusNotImplemented {
				break
			}
		}
	}
	f.victim = f.token(victimNamespace, "read", "pin", "unpin", "add")
	add := f.rest + "/add?wrap-with-directory=true&name=" + privateText + "&meta-" + privateText + "=" + privateText
	f.target = f.fields("cid", f.must(f.victim, probe{method: "POST", url: add, media: formMedia, body: fileForm("target")}))[1]
	cids := f.fields("cid", f.must(f.victim, probe{method: "POST", url: add, media: formMedia, body: fileForm("hidden")}))
	f.hiddenChild, f.hidden = cids[0], cids[1]
	f.requestID = f.fields("requestid", f.must(f.victim, probe{method: "POST", url: f.pinsvc + "/pins", media: "application/json",
		body: `{"cid":"` + f.target + `","name":"` + privateText + `"}`}))[0]
	return f
}

// tableProbes returns a request for each route, and fails unless the routes are those of the expectation.
// Administrative requests name things that do not exist, where they can.
func (f *accessFixture) tableProbes(base string, routes []string, access map[string]string) (probes []probe) {
	rules := rulesOf(access)
	if want, got := slices.Sorted(maps.Keys(rules)), slices.Sorted(slices.Values(routes)); !slices.Equal(got, want) {
		f.Fatalf("decide who may use each route: the API has\n%q\nand the expectation\n%q", got, want)
	}
	fill := strings.NewReplacer("{cid}", f.target, "ipns/{path...}", "ipns/"+absentPeer, "{path...}", f.target+"/f", "{requestid}", f.requestID,
		"{follow}", "site.test", "{manifest}", f.target, "{key}", "scratch", "{label}", "scratch", "{webhook}", "0123456789abcdef",
		"{peer}", absentPeer, "{name}", "scratch", "{id}", "0123456789abcdef", "{token}", "x", "{secret}", "x", "/changes", "/changes?since=0",
		"/convert", "/convert?to=whole",
		"/ipfs/gc", "/ipfs/gc?local=invalid") // a GC takes ten seconds
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		p := probe{rule: rules[route], method: method, url: base + fill.Replace(path)}
		switch {
		case route == "GET /events":
			p.url += "?oldest=true&follow=false"
		case route == "POST /add":
			p.media, p.body = formMedia, fileForm("new")
		case base == f.pinsvc && method == "POST":
			p.media, p.body = "application/json", `{"cid":"`+f.target+`"}`
		case route == "POST /pins":
			p.media, p.body = "application/x-ndjson", `{"cid":"`+f.target+`"}`+"\n"+`{"unpin":"`+f.target+`"}`
		}
		probes = append(probes, p)
	}
	return probes
}

func (f *accessFixture) restProbes() []probe {
	var capabilities api.Capabilities
	if err := json.Unmarshal([]byte(f.must(administrator, probe{method: "GET", url: f.rest + "/capabilities"})), &capabilities); err != nil {
		f.Fatal(err)
	}
	var routes []string
	for _, r := range capabilities.Routes {
		routes = append(routes, r.Method+" "+r.Path)
	}
	probes := f.tableProbes(f.rest, routes, restAccess)
	for _, query := range []string{"/allocations?size=true", "/allocations?name=" + privateText, "/pins?local=true", "/pins?filter=pinned",
		"/sorted-pins?order=newest", "/sorted-pins?order=largest", "/pins?cids=" + f.target, "/usage?name-prefix=p", "/audit?cid=" + f.target} {
		probes = append(probes, probe{rule: "read", method: "GET", url: f.rest + query})
	}
	return append(probes,
		probe{rule: "pin+unpin", method: "POST", url: f.rest + "/pins/" + f.target + "?force=true"},
		probe{rule: "pin", method: "POST", url: f.rest + "/pins/" + f.hiddenChild + "?pin-update=" + f.target},
		probe{rule: "unpin", method: "DELETE", url: f.rest + "/pins/" + f.hiddenChild + "?dry-run=true"},
		probe{rule: "unpin", method: "DELETE", url: f.rest + "/pins/" + f.hiddenChild})
}

// pinsvcProbes takes the routes from the reference, which a test of package pinsvc generates from its table.
func (f *accessFixture) pinsvcProbes() []probe {
	page, err := os.ReadFile("../../../docs/reference/pinsvc.md")
	if err != nil {
		f.Fatal(err)
	}
	var routes []string
	for _, match := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`]*)` \\|").FindAllStringSubmatch(string(page), -1) {
		routes = append(routes, match[1])
	}
	return append(f.tableProbes(f.pinsvc, routes, pinsvcAccess),
		probe{rule: "read", method: "GET", url: f.pinsvc + "/pins?status=queued,pinning,pinned,failed&cid=" + f.target})
}

func (f *accessFixture) proxyProbes() (probes []probe) {
	rules := rulesOf(proxyAccess)
	call := func(rule, command string) probe {
		return probe{rule: rule, method: "POST", url: f.proxy + "/api/v0/" + command}
	}
	for _, name := range kuborpc.Names() {
		p := call(rules[name], name+"?arg="+f.target)
		switch p.rule {
		case "", "admin", "name|node": // the invalid option keeps the command from running
			p = call(cmp.Or(p.rule, "node"), name+"?stream-channels=invalid")
		case "any":
			p = call(p.rule, name)
		case "add":
			p = call(p.rule, name)
			p.media, p.body = formMedia, fileForm(`"new"`)
		case "pin+unpin":
			p.url += "&arg=" + f.target
		}
		delete(rules, name)
		if !strings.HasPrefix(name, "commands/completion") { // only Kubo's command line has these
			probes = append(probes, p)
		}
	}
	if len(rules) > 0 {
		f.Fatalf("no such commands: %v", rules)
	}
	toFiles := call("add+node", "add?to-files=/")
	toFiles.media, toFiles.body = formMedia, fileForm("new")
	return append(probes, toFiles, call("read", "pin/ls?names=true"), call("read", "pin/ls?type=indirect"), call("read", "pin/verify?verbose=true"),
		call("read", "pin/ls?arg="+f.hiddenChild), call("read", "cat/"+f.hiddenChild), probe{rule: "node", method: "GET", url: f.proxy + "/outside-the-api"})
}

// check sends a probe and compares the outcome with its rule. Unless c may see the whole cluster, the
// response must hold nothing of the victim that the request did not.
func (f *accessFixture) check(c credential, p probe) {
	f.Helper()
	status, text := f.send(c, p)
	got := "allowed"
	switch {
	case status == http.StatusUnauthorized && !strings.Contains(p.url, "/upload/"): // that handler refuses the made-up secret
		got = "401"
	case status == http.StatusForbidden && (strings.Contains(text, "needs the scope") || p.method == "HEAD"):
		got = "403"
	}
	if want := c.outcome(p.rule); got != want {
		f.Errorf("%s %s with %v in %q: %d %s, want %s", p.method, p.url, c.scopes, c.namespace, status, text, want)
	}
	if slices.ContainsFunc(c.scopes, func(s string) bool { return s == "admin" || s == "metrics" || s == "node" }) {
		return
	}
	for _, private := range []string{privateText, victimNamespace, f.hidden, f.requestID, f.victim.secret[3:19]} {
		if strings.Contains(text, private) && !strings.Contains(p.url, private) {
			f.Errorf("%s %s with %v in %q reveals %s: %s", p.method, p.url, c.scopes, c.namespace, private, text)
		}
	}
}

// checkForeignNamespace checks that naming another namespace is refused alike whether or not it exists.
func (f *accessFixture) checkForeignNamespace(c credential, p probe) {
	f.Helper()
	if p.rule == "public" || c.outcome(p.rule) != "allowed" {
		return
	}
	url, first := p.url+map[bool]string{false: "?", true: "&"}[strings.Contains(p.url, "?")], ""
	for i, name := range []string{victimNamespace, "absent", "default", "*"} {
		p.url = url + "namespace=" + name
		status, text := f.send(c, p)
		if i == 0 {
			first = text
		}
		if status != http.StatusForbidden || text != first {
			f.Errorf("%s %s with a token of %s: %d %s", p.method, p.url, c.namespace, status, text)
		}
	}
}

// TestAccess calls every route and proxy command without credentials, with each single scope, and with
// the token of another namespace.
func TestAccess(t *testing.T) {
	f := newAccessFixture(t)
	victimsPins := func() string {
		const unrelated = `"revision":\d+` // the other claims on a CID change its revision
		return regexp.MustCompile(unrelated).ReplaceAllString(f.must(f.victim, probe{method: "GET", url: f.rest + "/allocations"}), "") +
			f.fields("requestid", f.must(f.victim, probe{method: "GET", url: f.pinsvc + "/pins/" + f.requestID}))[0]
	}
	before := victimsPins()
	if !strings.Contains(before, privateText) || !strings.Contains(before, f.hidden) {
		t.Fatalf("the victim sees %s", before)
	}
	probes := slices.Concat(f.restProbes(), f.pinsvcProbes(), f.proxyProbes())
	other := f.token("other", "read", "pin", "unpin", "add", "webhook", "token")
	for _, method := range []string{"POST", "DELETE"} { // read with and without a pin on the victim's CID
		f.must(other, probe{method: method, url: f.rest + "/pins/" + f.target})
		for _, p := range probes {
			if p.rule == "read" {
				f.check(other, p)
			}
		}
	}
	credentials := []credential{{}, other}
	for _, scope := range []string{"read", "pin", "unpin", "add", "webhook", "token", "purge"} {
		credentials = append(credentials, f.token("other", scope), f.token("default", scope))
	}
	for _, c := range append(credentials, f.token("default", "metrics"), f.token("default", "node"), f.token("default", "admin")) {
		for _, p := range probes {
			f.check(c, p)
		}
	}
	for _, p := range probes {
		f.checkForeignNamespace(other, p)
	}
	for _, path := range []string{"", "/usage"} {
		status, text := f.send(other, probe{method: "GET", url: f.rest + "/namespaces/" + victimNamespace + path})
		if status != http.StatusForbidden {
			t.Errorf("the victim's namespace%s: %d %s", path, status, text)
		}
	}
	if after := victimsPins(); after != before {
		t.Errorf("the victim's pins changed from\n%s\nto\n%s", before, after)
	}
	if text := f.must(f.victim, probe{method: "POST", url: f.proxy + "/api/v0/cat?arg=" + f.hiddenChild}); text != "hidden" {
		t.Errorf("the victim's content is %q", text)
	}
	if text := f.must(administrator, probe{method: "GET", url: f.rest + "/audit"}); !strings.Contains(text, `"POST /scrub/pause"`) {
		t.Errorf("the audit log lacks the administrative requests: %s", text)
	}
}

// TestPinUpdateInANamespace replaces a pin that another namespace has too.
func TestPinUpdateInANamespace(t *testing.T) {
	f := newAccessFixture(t)
	other := f.token("other", "read", "pin", "unpin", "add")
	call := func(c credential, command string) string {
		return f.must(c, probe{method: "POST", url: f.proxy + "/api/v0/" + command, media: formMedia, body: fileForm("12345")})
	}
	call(other, "block/put?pin=true")
	if text := f.must(other, probe{method: "GET", url: f.rest + "/namespaces/other"}); !strings.Contains(text, `"pins":1,"pending":0,"bytes":5`) {
		t.Errorf("after a pinned put: %s", text)
	}
	next := f.hidden
	f.must(other, probe{method: "POST", url: f.proxy + "/api/v0/pin/add?arg=" + f.target})
	call(other, "pin/update?arg="+f.target+"&arg="+next)
	if text := call(other, "pin/ls?type=recursive"); strings.Contains(text, f.target) || !strings.Contains(text, next) {
		t.Errorf("after the update: %s", text)
	}
	if text := call(f.victim, "pin/ls?type=recursive"); !strings.Contains(text, f.target) {
		t.Errorf("the victim has %s", text)
	}
}
