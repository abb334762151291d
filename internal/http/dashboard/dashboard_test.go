package dashboard

import (
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// allPages returns the URLs of all pages and of their variants.
func allPages() []string {
	links := slices.DeleteFunc(examples("GET"), func(link string) bool { return strings.HasSuffix(link, "/download") || strings.HasSuffix(link, ".csv") })
	name := url.QueryEscape(markup)
	return append(links, "/ui/login?next=/ui/"+name, "/ui/usage?namespace=acme", "/ui/usage?namespace=default", "/ui/peers/"+testPeer(2).String(),
		"/ui/pins?q="+name, "/ui/pins?status=error&count=1", "/ui/pins/new?path="+name, "/ui/namespaces?q="+name, "/ui/?done="+name,
		"/ui/pins/"+testCid(0).String()+"/files?path="+name+"/"+name)
}

var inlineCode = regexp.MustCompile(`<style|<script>|<[^>]* (style|on[a-z]+)="|(src|href|action)="(https?:)?//`)

func TestPagesKeepNamesAsText(t *testing.T) {
	f := newFixture(t)
	pages := map[string]page{
		"new token":   f.post("/ui/tokens", url.Values{"namespace": {"acme"}, "scope": {"read"}}),
		"new webhook": f.post("/ui/webhooks", url.Values{"url": {"https://app.example/"}, "type": {"pin"}}),
		"drain":       f.post("/ui/peers/"+testPeer(0).String()+"/drain", nil),
	}
	for _, link := range allPages() {
		pages[link] = f.get(link)
	}
	f.caller = tokenWith(api.ScopeRead)
	pages["tenant"] = f.get("/ui/")
	for name, p := range pages {
		if p.Code != http.StatusOK || !p.has("</html>") {
			t.Errorf("%s: status %d\n%s", name, p.Code, p.Body)
		}
		if p.has("<marquee") || p.has("ZgotmplZ") || inlineCode.Match(p.Body.Bytes()) {
			t.Errorf("%s has markup from a name, inline code or an external link:\n%s", name, p.Body)
		}
		if p.has("\u202e") && !strings.Contains(name, "=") { // a form field repeats the query as it is
			t.Errorf("%s has a bidirectional override", name)
		}
		for header, want := range map[string]string{"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self';",
			"X-Content-Type-Options": "nosniff", "Cache-Control": "no-store", "Content-Type": "text/html; charset=utf-8"} {
			if got := p.Header().Get(header); !strings.HasPrefix(got, want) {
				t.Errorf("%s has %s: %s", name, header, got)
			}
		}
		if shown := p.has("hf_once") || p.has("whsec_once"); shown != strings.HasPrefix(name, "new ") {
			t.Errorf("%s shows a secret: %t", name, shown)
		}
	}
}

func TestFullPagesAreSmall(t *testing.T) {
	f := newFixture(t)
	f.routes = fakeRoutes(strings.Repeat("long name/", 25)[:249] + "s")
	for _, link := range allPages() {
		if p := f.get(link); p.Code != http.StatusOK || p.Body.Len() > 100_000 {
			t.Errorf("%s: status %d, %d bytes", link, p.Code, p.Body.Len())
		}
	}
}

func TestNothingIsServedWithoutAdmission(t *testing.T) {
	f := newFixture(t)
	f.refusal = api.Errorf(api.CodeUnauthorized, "unauthorized: the API token expired")
	for _, method := range []string{"GET", "POST"} {
		for _, link := range examples(method) {
			if p := f.send(method, link, nil); p.Code != http.StatusUnauthorized || !p.has("The API token expired.") || !p.has(`id="login"`) || p.has("marquee") {
				t.Errorf("%s %s: status %d\n%s", method, link, p.Code, p.Body)
			}
		}
	}
	if len(f.calls) > 0 {
		t.Errorf("the API got %q", f.calls)
	}
}

func TestAPIRefusesACallWithoutCaller(t *testing.T) {
	server, err := httpserver.Open(httpserver.API{Deny: httpserver.DenyREST}, httpserver.Shared{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	server.SetHandler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the handler was called") }))
	response, err := transport{handler: server}.RoundTrip(httptest.NewRequest("GET", "/peers", nil))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusUnauthorized {
		t.Errorf("status %d", response.StatusCode)
	}
}

func TestOtherOriginsCanOnlyLink(t *testing.T) {
	f := newFixture(t)
	for _, link := range append(examples("POST"), "/ui/login", "/ui/logout", "/ui/theme") {
		for _, header := range [][]string{{"Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "document"}, {"Sec-Fetch-Site", "cross-site"},
			{"Origin", "http://localhost:8080"}, {"Origin", "null"}, {"Webhook-Signature", "v1,x"}} {
			if p := f.post(link, nil, header...); p.Code != http.StatusForbidden {
				t.Errorf("POST %s with %q: status %d", link, header, p.Code)
			}
		}
	}
	for _, destination := range []string{"script", "image", "iframe", "empty"} {
		if p := f.get("/ui/pins", "Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", destination); p.Code != http.StatusForbidden {
			t.Errorf("a page as %s: status %d", destination, p.Code)
		}
	}
	if len(f.calls) > 0 {
		t.Errorf("the API got %q", f.calls)
	}
	for _, link := range examples("GET") {
		if p := f.get(link, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document"); p.Code == http.StatusForbidden {
			t.Errorf("a link to %s is refused", link)
		}
	}
	for _, call := range f.calls {
		if !strings.HasPrefix(call, "GET ") && !strings.HasPrefix(call, "HEAD ") && !strings.Contains(call, "dry-run=true") {
			t.Errorf("opening a page calls %s", call)
		}
	}
}

func TestPagesOfferOnlyWhatScopesAllow(t *testing.T) {
	f, pin := newFixture(t), "/ui/pins/"+testCid(0).String()
	for _, test := range []struct {
		scope      api.Scope
		link       string
		has, lacks []string
	}{
		{api.ScopeRead, pin, []string{`href="/ui/audit"`}, []string{"/retry", "/unpin", "/ui/peers", "/ui/upload", "/ui/tokens", "/ui/webhooks"}},
		{api.ScopeRead, "/ui/pins", []string{`id="results"`}, []string{"/ui/pins/new", `name="namespace"`}},
		{api.ScopeAdd, "/ui/", []string{"/ui/upload", "cannot list pins"}, []string{"/ui/pins", "/ui/usage"}},
		{api.ScopeMetrics, "/ui/", []string{`id="health"`}, []string{"/ui/pins", "/ui/peers"}},
		{api.ScopeRead, "/ui/upload", []string{"needs the scope add"}, []string{"dropzone"}},
		{api.ScopeRead, "/ui/names", []string{"/ui/pinsets"}, []string{"/ui/adopt-key"}},
		{api.ScopeRead, "/ui/pinsets", []string{"join token"}, []string{"/rekey"}},
		{api.ScopeAdmin, "/ui/names", []string{"/ui/adopt-key"}, nil},
		{api.ScopeAdmin, "/ui/pinsets", []string{"/rekey"}, nil},
		{api.ScopeAdmin, pin, []string{"/retry", "/unpin", "/ui/peers/"}, nil},
	} {
		f.caller = tokenWith(test.scope)
		p := f.get(test.link)
		for _, text := range slices.Concat(test.has, test.lacks) {
			if want := slices.Contains(test.has, text); p.has(text) != want {
				t.Errorf("%s with the scope %s: has %q is %t", test.link, test.scope, text, !want)
			}
		}
	}
}

func TestOverviewListsNoPins(t *testing.T) {
	f := newFixture(t)
	if f.get("/ui/"); !slices.Equal(f.calls, []string{"GET /overview?history=hour"}) {
		t.Errorf("the overview calls %q", f.calls)
	}
}

// A search must read one page from an index. It must not count the matches or ask the peers for all statuses.
func TestSearchReadsOnePage(t *testing.T) {
	f := newFixture(t)
	f.caller = tokenWith(api.ScopeRead)
	for query, want := range map[string]string{
		"q=back":                          "GET /sorted-pins?limit=51&namespace=acme&order=newest&search=back",
		"q=back&by=prefix":                "GET /sorted-pins?limit=51&name-prefix=back&namespace=acme&order=newest",
		"q=back&by=name":                  "GET /sorted-pins?limit=51&name=back&namespace=acme&order=newest",
		"q=a%3Db%3Dc&by=meta":             "GET /sorted-pins?limit=51&meta-a=b%3Dc&namespace=acme&order=newest",
		"q=+/ipfs/" + testCid(0).String(): "GET /allocations/" + testCid(0).String() + "?namespace=acme",
		"q=b&by=prefix&after=" + testCid(7).String(): "GET /allocations?after=" + testCid(7).String() + "&limit=51&name-prefix=b&namespace=acme",
	} {
		f.calls = nil
		if f.get("/ui/pins?" + query); len(f.calls) != 2 || f.calls[0] != want || !strings.HasPrefix(f.calls[1], "GET /pins?cids=") {
			t.Errorf("%s calls %q", query, f.calls)
		}
	}
	f.routes["GET /sorted-pins"] = refuse(api.CodeInvalid, "not a cursor")
	for _, query := range []string{"q=x&by=meta", "after=x", "status=x", "peer=x"} {
		if p := f.get("/ui/pins?" + query); p.Code != http.StatusBadRequest || !p.has(`id="search"`) {
			t.Errorf("%s: status %d", query, p.Code)
		}
	}
}

func TestFormsCallTheAPI(t *testing.T) {
	id, c := testPeer(0).String(), testCid(0).String()
	for _, test := range []struct{ link, fields, want string }{
		{"/ui/maintenance", "action=begin&for=4h", "POST /maintenance?for=4h0m0s"},
		{"/ui/peers/" + id + "/maintenance", "action=end&for=1h", "DELETE /maintenance?peer=" + id},
		{"/ui/peers/" + id + "/drain", "action=cancel", "DELETE /peers/" + id + "/drain"},
		{"/ui/rebalance", "action=begin", "POST /rebalance"},
		{"/ui/rebalance", "action=cancel", "DELETE /rebalance"},
		{"/ui/pins/" + c + "/retry?namespace=acme", "", "POST /pins/" + c + "/recover?namespace=acme"},
		{"/ui/pins/" + c + "/unpin?namespace=acme", "force=on&confirm=c0ffee", "DELETE /pins/" + c + "?confirm=c0ffee&force=true&namespace=acme"},
		{"/ui/namespaces/acme", "max-bytes=2+GiB&max-rate=5",
			"PATCH /namespaces/acme?max-bytes=2147483648&max-pending=0&max-pins=0&max-rate=5&max-replication=0&unpin-guard=false"},
		{"/ui/namespaces/acme/remove", "confirm=acme", "DELETE /namespaces/acme"},
		{"/ui/names", "label=site&namespace=acme", "POST /owned-names/site?namespace=acme"},
		{"/ui/names/site/publish?namespace=acme", "previous=none&path=" + c, "POST /owned-names/site/publish?namespace=acme&path=" + c + "&previous=none"},
		{"/ui/names/site/remove?namespace=acme", "", "DELETE /owned-names/site?namespace=acme"},
		{"/ui/adopt-key", "peer=" + id + "&key=site&namespace=acme", "POST /owned-names/site/adopt?key=site&namespace=acme&peer=" + id},
		{"/ui/pinsets/rekey?namespace=acme", "", "POST /publications/rekey?namespace=acme"},
		{"/ui/tokens/abc/revoke", "", "DELETE /tokens/abc"},
		{"/ui/webhooks/" + hookID + "/retry", "", "POST /webhooks/" + hookID + "/retry"},
	} {
		f := newFixture(t)
		pattern, _, _ := strings.Cut(test.want, "?")
		f.routes = map[string]http.HandlerFunc{pattern: func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "null") }}
		fields, _ := url.ParseQuery(test.fields)
		p := f.post(test.link, fields)
		next, _ := url.Parse(p.Header().Get("Location"))
		if p.Code != http.StatusSeeOther || noticeText(next.Query().Get("done")) == "" || !slices.Equal(f.calls, []string{test.want}) {
			t.Errorf("%s: status %d to %s, calls %q", test.link, p.Code, next, f.calls)
		}
	}
}

func TestFailedFormKeepsItsValues(t *testing.T) {
	f := newFixture(t)
	for _, test := range []struct {
		link    string
		fields  url.Values
		status  int
		problem string
		kept    string
	}{
		{"/ui/namespaces/acme", url.Values{"max-bytes": {"lots"}}, 400, "limit on storage", `value="lots"`},
		{"/ui/namespaces", url.Values{"name": {"b"}, "max-bytes": {""}, "max-rate": {"99999999999"}}, 400, "whole number", `value="b"`},
		{"/ui/namespaces/acme/remove", url.Values{"confirm": {"other"}}, 400, "Nothing was removed", `value="1 GiB"`},
		{"/ui/tokens", url.Values{"expire-in": {"soon"}, "scope": {"add"}}, 400, "lifetime", `value="add" checked`},
		{"/ui/webhooks", url.Values{"url": {"https://app.example/"}}, 400, "event type", `value="https://app.example/"`},
		{"/ui/pins/new", url.Values{"path": {markup}, "metadata": {"key"}}, 400, "KEY=VALUE, unlike", ">key</textarea>"},
		{"/ui/pins/new", url.Values{"name": {strings.Repeat("x", maxFormBytes)}}, 413, "shorten", ""},
	} {
		if p := f.post(test.link, test.fields); p.Code != test.status || !p.has(test.problem) || !p.has(test.kept) || p.has("<marquee") {
			t.Errorf("%s: status %d\n%s", test.link, p.Code, p.Body)
		}
	}
	if at := slices.IndexFunc(f.calls, func(call string) bool { return !strings.HasPrefix(call, "GET ") }); at >= 0 {
		t.Errorf("an invalid form calls %s", f.calls[at])
	}

	preview := f.routes["DELETE /pins/{cid}"]
	f.routes["DELETE /pins/{cid}"] = func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("dry-run") {
			preview(w, r)
		} else {
			refuse(api.CodeUnconfirmed, "too many unpins")(w, r)
		}
	}
	if p := f.post("/ui/pins/"+testCid(0).String()+"/unpin", nil); p.Code != 428 || !p.has(`name="confirm" value="c0ffee"`) {
		t.Errorf("a refused mass unpin: status %d\n%s", p.Code, p.Body)
	}
}

func TestLoginStaysOnTheDashboard(t *testing.T) {
	f := newFixture(t)
	for next, want := range map[string]string{"/ui/pins?q=a": "/ui/pins?q=a", "": "/ui/", "//app.example/ui/": "/ui/", "https://app.example/ui/": "/ui/",
		"/ui/../pins": "/ui/", "/ui/%2e%2e/pins": "/ui/", `/ui/..\..\/app.example`: "/ui/", "/uix": "/ui/", "/ui/\n": "/ui/"} {
		if got := f.post("/ui/login", url.Values{"token": {"t"}, "next": {next}}).Header().Get("Location"); got != want {
			t.Errorf("next=%q leads to %q", next, got)
		}
	}
	f.refusal = api.Errorf(api.CodeUnauthorized, "no match")
	if p := f.post("/ui/login", url.Values{"user": {"ann"}, "password": {"hunter2"}}); p.Code != 401 || !p.has(`value="ann"`) || p.has("hunter2") {
		t.Errorf("a failed login: status %d\n%s", p.Code, p.Body)
	}
}

func TestThemeIsRemembered(t *testing.T) {
	f := newFixture(t)
	cookie, _, _ := strings.Cut(f.post("/ui/theme", url.Values{"theme": {"dark"}}).Header().Get("Set-Cookie"), ";")
	if !f.get("/ui/login", "Cookie", cookie).has(`data-theme="dark"`) || !f.get("/ui/login", "Cookie", themeCookie+"=x").has(`data-theme="system"`) {
		t.Errorf("the cookie %s does not select the theme", cookie)
	}
}

func TestContentIsOnlyDownloaded(t *testing.T) {
	f, root := newFixture(t), testCid(0).String()
	f.routes["GET /content/file/{path...}"] = func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Content-Range", r.Header.Get("Range"))
		_, _ = io.WriteString(w, "<script>"+r.PathValue("path"))
		if strings.HasSuffix(r.URL.Path, "broken") {
			panic(http.ErrAbortHandler)
		}
	}
	p := f.get("/ui/pins/"+root+"/download?path="+url.QueryEscape("../../a?/b\"\r\n%.html"), "Range", "bytes=1-")
	if want := "<script>ipfs/" + root + "/a?/b\"\r\n%.html"; p.Body.String() != want {
		t.Errorf("the body is %q", p.Body)
	}
	for header, want := range map[string]string{"Content-Type": "application/octet-stream", "Content-Disposition": `attachment; filename="b\"__%.html"`,
		"Content-Security-Policy": downloadPolicy, "X-Content-Type-Options": "nosniff", "Content-Range": "bytes=1-"} {
		if got := p.Header().Get(header); got != want {
			t.Errorf("%s: %s", header, got)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("a truncated download looks complete")
		}
	}()
	f.get("/ui/pins/" + root + "/download?path=broken")
}

// linkWithID returns the target of a page's link, or "".
func linkWithID(p page, id string) string {
	match := regexp.MustCompile(`id="` + id + `"[^>]* href="([^"]*)"`).FindStringSubmatch(p.Body.String())
	if match == nil {
		return ""
	}
	return html.UnescapeString(match[1])
}
