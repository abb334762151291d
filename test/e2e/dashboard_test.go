//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

const (
	// markupName would add elements and run script if a page did not escape it.
	markupName = `"'><img src=x onerror=alert(1)><marquee>&amp;`
	seededPins = 60 // more than one page
)

// dashboardTest is a browser in front of the first of three peers.
type dashboardTest struct {
	*browserTab
	cluster *testCluster
	rest    *client.Client // of an administrator, to check the pages against
}

// TestDashboard uses every page of the dashboard in a browser. Set E2E_SCREENSHOTS to a directory
// to get pictures of them.
func TestDashboard(t *testing.T) {
	chromium := findChromium(t)
	c := startDashboardCluster(t)
	d := dashboardTest{startBrowser(t, chromium, fmt.Sprintf("http://127.0.0.1:%d", c.peers[0].ports.rest)), c, c.peers[0].rest}
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"log in", d.logIn}, {"list pins", d.listPins}, {"upload", d.uploadFiles}, {"without script", d.workWithoutScript},
		{"pin and unpin", d.pinAndUnpin}, {"webhooks", d.manageWebhooks}, {"tenant", d.manageTenant}, {"peers", d.managePeers},
		{"other origin", d.visitOtherOrigin}, {"overview", d.watchOverview}, {"customers", d.serveCustomers}, {"failures", d.watchFailures},
	} {
		began := time.Now()
		step.run()
		t.Logf("%s: %s", step.name, time.Since(began).Round(time.Millisecond))
	}
	c.noPanic()
}

func startDashboardCluster(t *testing.T) *testCluster {
	c := &testCluster{t: t, base: workDir(t)}
	for k, name := range []string{"peer0", "peer1" + markupName, "peer2"} {
		settings := map[string]string{"CLUSTER_HTTP_USERS": "ann:correct-horse", "CLUSTER_PEERNAME": name,
			"CLUSTER_TAGS": fmt.Sprint("zone=eu-", k+1), "CLUSTER_WEBHOOKS_ALLOW": "127.0.0.0/8"}
		p := newPeer(t, c.base, fmt.Sprint("peer", k), settings)
		p.env["CLUSTER_IPFS_GATEWAY_URLS"] = fmt.Sprint("http://127.0.0.1:", append(c.peers, p)[0].ports.gateway)
		var err error
		if p.rest, err = client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, User: "ann", Password: "correct-horse"}); err != nil {
			t.Fatal(err)
		}
		if k == 0 {
			p.mustService("init", "--private")
		} else {
			p.mustService("join", "--private", c.token())
		}
		p.startReady()
		c.peers = append(c.peers, p)
	}
	c.waitHealthy()
	return c
}

// inline returns a CID that contains its content, so that peers can pin it without fetching.
func (d dashboardTest) inline(content string) api.Cid {
	hash, err := multihash.Sum([]byte(content), multihash.IDENTITY, -1)
	d.check(nil, err)
	return api.NewCid(cid.NewCidV1(cid.Raw, hash))
}

func (d dashboardTest) logInWithPassword(password string, status int64) {
	d.fill("[name=user]", "ann")
	d.fill("[name=password]", password)
	d.follow("#login-password", status)
}

func (d dashboardTest) logInWithToken(token string, status int64) {
	d.fill("[name=token]", token)
	d.follow("#login-token", status)
}

func (d dashboardTest) logIn() {
	d.open("/ui/pins", 401)
	d.logInWithPassword("wrong", 401)
	d.waitText("[role=alert]", "The user name or password is wrong.")
	d.inspect("login")
	d.logInWithPassword("correct-horse", 200)
	d.waitText("#no-results h2", "No pins yet")
	d.inspect("pins-empty")
	if cookies := evaluateInTab[string](d.browserTab, "document.cookie"); cookies != "" {
		d.t.Errorf("script can read the cookies %q", cookies)
	}

	const background = "getComputedStyle(document.body).backgroundColor"
	d.preferScheme("dark")
	dark := evaluateInTab[string](d.browserTab, background)
	d.preferScheme("light")
	light := evaluateInTab[string](d.browserTab, background)
	d.click("#theme [value=dark]")
	if got := evaluateInTab[string](d.browserTab, background); got != dark || dark == light {
		d.t.Errorf("the background is %s after choosing the dark theme; dark is %s and light %s", got, dark, light)
	}
	d.click("#theme [value=system]")

	d.resize(phoneWidth)
	d.click(".topbar button")
	d.screenshot("menu-phone")
	d.follow("#menu a[href='/ui/audit']", 200)
	d.resize(desktopWidth)
	d.open("/ui/missing", 404)
	d.inspect("not-found")
}

func (d dashboardTest) listPins() {
	var want []string
	for n := range seededPins {
		options := api.PinOptions{Name: fmt.Sprintf("backups/db-%02d", n), Metadata: map[string]string{"shard": fmt.Sprint(n % 4)}}
		if n == 0 {
			options = api.PinOptions{Name: markupName, Metadata: map[string]string{markupName: markupName}}
		}
		d.check(d.rest.Pin(d.t.Context(), d.inline(fmt.Sprint("content of pin ", n)), options))
		want = append(want, options.Name)
	}
	d.open("/ui/pins", 200)
	d.waitText("#total", "60 pins")
	d.waitText("#results .badge", strings.TrimSpace(strings.Repeat("pinned\n", 50)))
	first := d.text("#results td.lead")
	d.follow("#next-page", 200)
	d.inspect("pins")
	got := strings.Split(first+"\n"+d.text("#results td.lead"), "\n")
	if slices.Reverse(got); !slices.Equal(got, want) {
		d.t.Errorf("the two pages list %q", got)
	}
	d.follow("#previous-page", 200)
	d.waitText("#results td.lead", first)

	runInTab(d.browserTab, "type", chromedp.KeyEvent("/"))
	d.fill("input:focus", "DB-1")
	d.load("Enter", 200, chromedp.KeyEvent(kb.Enter))
	d.waitText("#total", "10 pins")
	d.open("/ui/pins?by=meta&q=shard%3D1", 200)
	d.waitText("#total", "15 pins")
	d.open("/ui/pins?q="+d.inline("content of pin 0").String(), 200)
	d.follow("#results td.lead a", 200)
	d.waitText("h1", markupName)
	d.waitText("#metadata dt, #metadata dd", markupName+"\n"+markupName)
	d.waitText("#holders tbody .badge", "pinned\npinned")
	d.inspect("pin")
	d.follow("#retry", 200)
	d.follow(".tabs a[href$=history]", 200)
	d.waitText("#records tbody", "ann at 127.0.0.1…")
	d.waitText("#events", "accepted…")
	d.inspect("pin-history")
}

// expectedCid returns the CID that cluster-ctl computes for a file or directory.
func (d dashboardTest) expectedCid(path string) string {
	return d.cluster.peers[0].mustCtl(browserTimeout, "--basic-auth", "ann:correct-horse", "--force-http", "add", "-r", "-Q", "--no-pin", path)
}

func (d dashboardTest) writeFiles(files map[string]string) string {
	dir := d.t.TempDir()
	for name, content := range files {
		d.check(nil, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		d.check(nil, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	}
	return dir
}

func (d dashboardTest) uploadFiles() {
	const page = "<script>alert(document.cookie)</script>"
	dir := d.writeFiles(map[string]string{"site/index.html": page, "site/img/a+b 100%.txt": "a", "site/img.txt": "b", "site/" + markupName: "c",
		"site/.env": "secret", "site/img/.git/config": "secret", "video.bin": strings.Repeat("0123456789", 300_000), "broken.car": "not a CAR"})
	d.check(nil, os.Mkdir(filepath.Join(dir, "site", "empty"), 0o755))
	site, video := filepath.Join(dir, "site"), filepath.Join(dir, "video.bin")
	d.open("/ui/upload", 200)
	d.drop(site, video, filepath.Join(dir, "broken.car"))
	d.waitText("#uploads [data-state]", "Failed")
	d.waitText("#uploads .failure", "CAR…")
	root := d.expectedCid(site)
	d.waitText("#uploads .copyable code", root+"\n"+d.expectedCid(video))
	d.inspect("upload")

	d.follow("#uploads li a", 200)
	d.follow(".tabs a[href$=files]", 200)
	d.waitText("#files td.entry", markupName+"\nempty\nimg\nimg.txt\nindex.html")
	d.inspect("pin-files")
	if got := d.download("#files a[href$='index.html']", "index.html"); string(got) != page {
		d.t.Errorf("the download is %q", got)
	}
	d.download("#files header a[href$=car]", "site.car")
	d.follow("#files td.entry a[href$=img]", 200)
	if got := d.download("#files td.action a", "a+b 100%.txt"); string(got) != "a" {
		d.t.Errorf("the download is %q", got)
	}

	d.open("/ui/upload", 200)
	runInTab(d.browserTab, "choose a file", chromedp.SetUploadFiles(chromedp.CSS("#pick-files"), []string{filepath.Join(d.downloads, "site.car")}))
	d.waitText("#uploads .copyable code", root)
}

func (d dashboardTest) workWithoutScript() {
	dir := d.writeFiles(map[string]string{"one.txt": "1", `"two".txt`: "2"})
	files := []string{filepath.Join(dir, "one.txt"), filepath.Join(dir, `"two".txt`)}
	d.enableScript(false)
	defer d.enableScript(true)
	d.open("/ui/upload", 200)
	runInTab(d.browserTab, "choose files", chromedp.SetUploadFiles(chromedp.CSS("#pick-files"), files))
	d.follow("#dropzone button", 200)
	d.waitText("#uploads strong", "one.txt\n\"two\".txt")
	d.waitText("#uploads .copyable code", d.expectedCid(files[0])+"\n"+d.expectedCid(files[1]))
	d.screenshot("upload-without-script")
}

func (d dashboardTest) pinAndUnpin() {
	c := d.inline("pinned in the browser")
	d.open("/ui/pins/new", 200)
	d.fill("[name=path]", "not-a-cid")
	d.fill("[name=metadata]", "project=website")
	d.follow("#pin", 400)
	d.inspect("pin-new")
	d.fill("[name=path]", c.String())
	d.follow("#pin", 200)
	if pin, err := d.rest.Allocation(d.t.Context(), c); err != nil || pin.Metadata["project"] != "website" {
		d.t.Errorf("the form stored %+v, %v", pin, err)
	}
	d.follow("#unpin", 200)
	d.inspect("unpin")
	d.follow("#confirm-unpin", 200)
	if _, err := d.rest.Allocation(d.t.Context(), c); api.CodeOf(err) != api.CodeNotFound {
		d.t.Errorf("after the unpin: %v", err)
	}
}

func (d dashboardTest) manageWebhooks() {
	var received atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { received.Add(1) }))
	defer endpoint.Close()
	d.open("/ui/webhooks", 200)
	d.click("#create summary")
	d.fill("#create [name=url]", endpoint.URL)
	d.fill("#create [name=name]", markupName)
	d.inspect("webhooks-new")
	d.follow("#create button", 200)
	d.waitText("#secret code", "whsec_…")
	d.inspect("webhooks")
	d.follow("#results td.lead a", 200)
	d.follow("#test", 200)
	if n := received.Load(); n != 1 {
		d.t.Errorf("the endpoint received %d requests", n)
	}
	d.inspect("webhook")
	d.click("#remove")
	d.follow("#confirm-remove .danger", 200)
	d.waitText("#results h2", "No webhooks")
}

// manageTenant creates a namespace with a read-only token, and uses the dashboard with it.
func (d dashboardTest) manageTenant() {
	ctx := d.t.Context()
	d.open("/ui/namespaces", 200)
	d.click("#create summary")
	d.fill("#create [name=name]", "acme")
	d.fill("#create [name=max-bytes]", "1.5 GiB")
	d.fill("#create [name=max-pins]", "4")
	d.follow("#create button", 200)
	own := d.inline("the tenant's pin")
	d.check(d.rest.In("acme").Pin(ctx, own, api.PinOptions{Name: "invoice.pdf"}))
	d.follow("#save", 200)
	if namespace, err := d.rest.Namespace(ctx, "acme"); err != nil || namespace.Quota != (api.Quota{MaxBytes: 3 << 29, MaxPins: 4}) {
		d.t.Errorf("the form stored %+v, %v", namespace, err)
	}
	d.inspect("namespace")
	d.open("/ui/namespaces", 200)
	d.inspect("namespaces")
	d.open("/ui/usage", 200)
	d.inspect("usage")
	if csv := d.download("#csv", "usage.csv"); !bytes.HasPrefix(csv, []byte("namespace,day,")) {
		d.t.Errorf("the usage report is %q", csv)
	}

	d.open("/ui/tokens?namespace=acme", 200)
	d.click("#create summary")
	d.fill("#create [name=name]", markupName)
	d.inspect("tokens-new")
	d.follow("#create button", 200)
	secret := d.text("#secret code")
	d.inspect("tokens")
	d.open("/ui/audit", 200)
	d.waitText("#records tbody tr:first-child .tag", "token create")
	d.inspect("audit")

	d.follow("#logout", 200)
	d.open("/ui/", 401)
	d.logInWithToken(secret, 200)
	d.waitText("#menu nav a", "Overview\nPins\nFollows\nNames\nTrash\nUsage\nAudit log")
	d.waitText("#stat-pins, #stat-requests", "1\n1 of 4")
	d.inspect("tenant-overview")
	d.open("/ui/usage", 200)
	d.inspect("tenant-usage")
	d.open("/ui/pins", 200)
	d.waitText("#results td.lead", "invoice.pdf")
	d.follow("#results td.lead a", 200)
	if n := d.count("#unpin, #retry"); n > 0 {
		d.t.Errorf("a read-only token is offered %d actions", n)
	}
	if status := evaluateInTab[int](d.browserTab, `fetch(location.pathname + '/unpin', {method: 'POST'}).then(r => r.status)`); status != 403 {
		d.t.Errorf("an unpin with a read-only token has status %d", status)
	}
	d.open("/ui/pins/"+d.inline("content of pin 1").String()+"/download", 404)
	for _, path := range []string{"/ui/pins?namespace=default", "/ui/upload", "/ui/tokens", "/ui/webhooks", "/ui/peers"} {
		d.open(path, 403)
	}
	d.inspect("forbidden")

	d.open("/ui/login", 200)
	expiring, err := d.rest.CreateToken(ctx, api.Token{Namespace: "acme", Scopes: api.NewScopes(api.ScopeRead), ExpiresAt: time.Now().Add(6 * time.Second)})
	d.check(nil, err)
	d.logInWithToken(expiring.Secret, 200)
	d.waitText("#login [role=alert]", "The API token expired at…")
	d.inspect("token-expired")
	d.logInWithToken(expiring.Secret, 401)

	d.logInWithPassword("correct-horse", 200)
	d.open("/ui/tokens", 200)
	id := strings.Split(secret, "_")[1]
	d.click("#token-" + id + " td.action > button")
	d.screenshot("token-revoke")
	d.follow("#revoke-"+id+" .danger", 200)
	d.waitText("#notice", "revoked…")
	// The leader may have removed the expired token by now.
	if left := evaluateInTab[string](d.browserTab, textExpression("#results td[data-label=Expires]")); left != "" && left != "expired" {
		d.t.Errorf("a token that expires %q is still listed", left)
	}
	d.open("/ui/namespaces/acme", 200)
	d.click("#remove summary")
	d.click("#remove [name=force]")
	d.fill("#remove [name=confirm]", "acme")
	d.follow("#remove button", 200)
	d.waitText("#results td.lead", "default")
}

// allocated counts the pins, and the replicas in all and on one peer, by listing the pinset.
func (d dashboardTest) allocated(on *testPeer) (pins, replicas, onPeer int) {
	for pin, err := range d.rest.Allocations(d.t.Context(), api.PinFilter{Namespace: api.AllNamespaces}) {
		d.check(nil, err)
		pins, replicas = pins+1, replicas+len(pin.Allocations)
		if pin.AllocatedTo(on.id) {
			onPeer++
		}
	}
	return pins, replicas, onPeer
}

func (d dashboardTest) managePeers() {
	target := d.cluster.peers[1]
	d.open("/ui/peers", 200)
	d.waitText("#peers td.lead a", "peer0\npeer1"+markupName+"\npeer2")
	d.waitText("#zones td.lead", "eu-1\neu-2\neu-3")
	d.inspect("peers")
	d.follow("#rebalance", 200)
	d.inspect("rebalance")
	for _, page := range []string{"names", "adopt-key", "pinsets", "follows", "denylist"} {
		d.open("/ui/"+page, 200)
		d.inspect(page)
	}

	d.open("/ui/peers/"+target.id.String(), 200)
	d.follow("#begin-maintenance", 200)
	if windows, err := d.rest.Maintain(d.t.Context(), api.MaintenanceRequest{}); err != nil || len(windows) != 1 || windows[0].Peer != target.id {
		d.t.Errorf("the maintenance windows are %+v, %v", windows, err)
	}
	d.inspect("peer")
	d.follow("#end-maintenance", 200)
	d.follow("#preview-drain", 200)
	_, _, held := d.allocated(target)
	d.waitText("#stat-pins", fmt.Sprint(held))
	d.inspect("drain")
	d.follow("#begin-drain", 200)
	d.open("/ui/peers/"+target.id.String(), 200)
	d.waitText("#drain", "Other peers have all its pins…")
	if _, _, held := d.allocated(target); held != 0 {
		d.t.Errorf("the drain is shown as done, but the peer has %d pins", held)
	}
	d.follow("#cancel-drain", 200)
}

// visitOtherOrigin opens a page on another port of the same host, as the gateway could serve it. The
// browser sends the session cookie with that page's forms.
func (d dashboardTest) visitOtherOrigin() {
	c := d.inline("content of pin 1")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><form method="post" action="%s/ui/pins/%s/unpin"><button>Unpin</button></form>`, d.base, c)
	}))
	defer other.Close()
	d.load(other.URL, 200, chromedp.Navigate(other.URL))
	d.follow("button", 403)
	d.check(d.rest.Allocation(d.t.Context(), c))
}

func (d dashboardTest) watchOverview() {
	d.open("/", 200)
	eventually(d.t, browserTimeout, "the overview's figures", func(context.Context) error {
		pins, replicas, _ := d.allocated(d.cluster.peers[0])
		want := fmt.Sprintf("3 of 3\n%d\n%d\n0\n0\n0\n0", pins, replicas)
		if got := d.text("#stat-peers, #stat-pins, .legend dd"); got != want || d.count("#health[data-status=healthy]") != 1 || d.count(".plot") != 4 {
			return fmt.Errorf("they are %q, want %q, with the verdict %q and %d charts", got, want, d.text("#verdict"), d.count(".plot"))
		}
		return nil
	})
	d.inspect("overview")
}

// watchFailures kills a peer, and then the one that serves the page, while the overview is open.
func (d dashboardTest) watchFailures() {
	victim := d.cluster.peers[2]
	_, _, held := d.allocated(victim)
	link := "#peer-" + victim.id.String() + " a" // its row moves to the top
	evaluateInTab[bool](d.browserTab, fmt.Sprintf("(window.focused = document.querySelector(%q)).focus(), true", link))
	victim.kill()
	d.waitText("#verdict", "peer2 is down…")
	d.waitText("#stat-peers", "2 of 3")
	d.waitText("#replicas-cluster_error", fmt.Sprint(held))
	d.waitText(".problems", "What to do:…")
	if !evaluateInTab[bool](d.browserTab, "document.activeElement === window.focused") {
		d.t.Error("the refresh moved the focus or reloaded the page")
	}
	d.inspect("overview-degraded")
	d.load("Enter", 200, chromedp.KeyEvent(kb.Enter))
	d.inspect("peer-down")
	d.open("/ui/pins?status=cluster_error&count=1", 200)
	d.waitText("#total", fmt.Sprint(held, " pins"))
	d.waitText("#results tbody tr:first-child .badge", "degraded")

	d.open("/ui/peers", 200)
	d.cluster.peers[0].kill()
	d.waitText("#connection", "The connection to the peer is lost.…")
	d.inspect("connection-lost")
}
