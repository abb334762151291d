//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chromedp/chromedp"

	"github.com/holdfast-ipfs/holdfast/api"
)

// dashboardUser runs cluster-ctl with one user's credentials, and returns its output.
type dashboardUser func(args ...string) string

func (d dashboardTest) user(flag, secret string) dashboardUser {
	return func(args ...string) string {
		d.t.Helper()
		return d.cluster.peers[0].mustCtl(browserTimeout, append([]string{flag, secret, "--force-http"}, args...)...)
	}
}

func (d dashboardTest) newCustomer(admin dashboardUser, name string) (_ dashboardUser, token string) {
	admin("namespace", "create", name, "--trash", "1h", "--max-pins", "20")
	created, err := d.rest.CreateToken(d.t.Context(), api.Token{Namespace: name,
		Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd, api.ScopePin, api.ScopeUnpin, api.ScopeName)})
	d.check(nil, err)
	return d.user("--token", created.Secret), created.Secret
}

// serveCustomers has two customers upload with cluster-ctl, and checks what one of them and the administrator see.
func (d dashboardTest) serveCustomers() {
	before, replicas, _ := d.allocated(d.cluster.peers[0])
	admin := d.user("--basic-auth", "ann:correct-horse")
	alice, token := d.newCustomer(admin, "alice")
	bob, _ := d.newCustomer(admin, "bob")
	dir := d.writeFiles(map[string]string{"Annual Report.txt": "a good year", "bob-report.txt": "a good year", "site/index.html": "hello",
		"contract.txt": "signed", "sharded.bin": strings.Repeat("sharded", 300_000), "coded.bin": strings.Repeat("coded", 300_000)})
	add := func(as dashboardUser, file string, flags ...string) string {
		return as(append(append([]string{"add", "-Q", "--wait"}, flags...), filepath.Join(dir, file))...)
	}
	report := add(alice, "Annual Report.txt", "--replication", "2")
	eventually(d.t, browserTimeout, "a healthy cluster", func(context.Context) error { // unknown until the zones are counted
		health, _, err := d.cluster.peers[0].ctl(browserTimeout, "--basic-auth", "ann:correct-horse", "--force-http", "health", "check")
		if strings.Contains(health, "Fetching") {
			d.t.Fatalf("after add --wait:\n%s", health)
		}
		return err
	})
	if list := alice("pin", "ls"); !strings.HasPrefix(list, report+" |  | ") || !strings.Contains(list, "Metadata: no") {
		d.t.Errorf("the file name changed the output of pin ls: %s", list)
	}
	add(bob, "bob-report.txt")
	alice("name", "create", "blog")
	alice("name", "publish", "blog", add(alice, "site", "-r"))
	add(alice, "contract.txt", "--name", "Lease")
	add(alice, "contract.txt")
	alice("pin", "rm", d.addThroughREST("alice", "draft.txt"))
	add(alice, "sharded.bin", "--shard")
	add(alice, "coded.bin", "--erasure", "2+1")

	d.open("/ui/", 200)
	d.waitText("#stat-pins", fmt.Sprint(before+5))
	d.open("/ui/pins", 200)
	d.waitText("#total", fmt.Sprint(before+5, " pins"))
	d.open("/ui/pins?q=BOB-", 200)
	d.waitText("#results td[data-label=Namespace]", "alice and 1 more")
	d.inspect("search-all-namespaces")
	d.follow("#logout", 200)
	d.logInWithToken(token, 200)
	d.browseAsCustomer()
	d.open("/ui/login", 200)
	d.logInWithPassword("correct-horse", 200)

	admin("namespace", "rm", "alice", "--force", "--yes")
	admin("namespace", "rm", "bob", "--force", "--yes")
	eventually(d.t, browserTimeout, "the removal of the customers' shards", func(ctx context.Context) error {
		o, err := d.rest.Overview(ctx, api.HistoryNone)
		if err == nil && o.Replicas.Allocated != uint64(replicas) {
			err = fmt.Errorf("there are %d replicas, want %d", o.Replicas.Allocated, replicas)
		}
		return err
	})
	d.open("/ui/", 200)
}

// addThroughREST uploads a file as curl does, with its name only in the form.
func (d dashboardTest) addThroughREST(namespace, name string) (root string) {
	form := fmt.Sprintf("--b\r\nContent-Disposition: form-data; name=file; filename=%q\r\n\r\ncontent\r\n--b--\r\n", name)
	d.check(nil, d.rest.In(namespace).Add(d.t.Context(), strings.NewReader(form), "multipart/form-data; boundary=b", api.NewAddParams(),
		func(out api.AddedOutput) error { root = out.Cid.String(); return nil }))
	return root
}

func (d dashboardTest) browseAsCustomer() {
	d.waitText("#stat-pins, #stat-trash, #stat-requests", "5\n1 more in the trash\n6 of 20")
	d.inspect("customer-overview")
	d.follow("#stat-trash", 200)
	d.waitText("td.lead bdi", "draft.txt")
	d.open("/ui/pins", 200)
	d.waitText("#results td.lead, #total", "coded.bin\nsharded.bin\nLease\nsite\nAnnual Report.txt\n5 pins")
	d.waitText("#results td[data-label=Copies] small", "survives 1 failure\nin shards")
	d.inspect("customer-pins")
	d.open("/ui/usage", 200)
	d.waitText("#traffic", "0 B of traffic")
	d.inspect("customer-usage")
	d.open("/ui/pins?q=bob", 200)
	d.waitText("#no-results h2", "No pin matches")
	d.fill("[name=q]", " rEPORT ")
	d.follow("#search button", 200)
	d.waitText("#results td.lead", "Annual Report.txt")
	link := evaluateInTab[string](d.browserTab, "document.querySelector('#results a.gateway').href")
	d.follow("#results td.lead a", 200)
	d.waitText("h1, #options .copyable code", "Annual Report.txt\n"+link)
	d.inspect("customer-pin")
	d.load(link, 200, chromedp.Navigate(link))
	d.waitText("body", "a good year")
}
