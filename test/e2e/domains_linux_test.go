//go:build e2e

package e2e

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// With the commands of docs/guides/sites.md, the shipped Caddyfile gets a certificate for a customer's domain, also
// without a leader, and for no other domain that points to the site.
func TestDomainsWithAutomaticTLS(t *testing.T) {
	t.Parallel()
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Domains: true})
	carol := d.NewCustomerWithScopes("carol", "read,add,pin,unpin,name")
	name := carol.Run("cluster-ctl", "name", "create", "www", "-Q")
	var records []string
	for _, domain := range []string{"www.carol.test.", "late.carol.test.", "removed.carol.test.", "stranger.test."} {
		records = append(records, domain+" A "+d.Caddy.IP, "_dnslink."+domain+` TXT "dnslink=`+name+`"`)
	}
	d.SetDNS(records...)
	visit := func(url, want string) {
		t.Helper()
		d.Outside.Shell(`until [ "$(curl -fsSL -m 30 ` + url + `)" = ` + want + ` ]; do sleep 0.5; done`)
	}

	carol.Shell(`mkdir public; echo first >public/index.html
		cluster-ctl sync public --name www --publish www --keep 3`)
	charged := func() uint64 {
		t.Helper()
		var report api.UsageReport
		if err := json.Unmarshal([]byte(carol.Run("cluster-ctl", "usage", "--enc", "json")), &report); err != nil {
			t.Fatal(err)
		}
		return report.Usage.Bytes
	}
	before := charged()
	carol.Shell(`for host in removed late www; do cluster-ctl follow add $host.carol.test --wait; done
		cluster-ctl follow rm removed.carol.test`)
	if after := charged(); before == 0 || after != before {
		t.Errorf("the site is charged %d bytes with its domains, and %d without", after, before)
	}
	visit("http://www.carol.test", "first")
	carol.Shell(`echo second >public/index.html; cluster-ctl sync public --name www --publish www --keep 3`)
	visit("https://www.carol.test", "second")

	if got := d.Outside.Run("curl", "-sS", "-w", "%{http_code}", "-H", "Host: stranger.test", "https://www.carol.test"); got != "421" {
		t.Errorf("another host with the site's certificate: %q", got)
	}
	for _, domain := range []string{"stranger.test", "removed.carol.test"} {
		for _, p := range d.Peers {
			p.Shell(`until [ "$(curl -sS -o /dev/null -w '%{http_code}' 'http://127.0.0.1:8080/.well-known/holdfast/domain?domain=` +
				domain + `')" = 404 ]; do sleep 0.5; done`)
		}
		if _, err := d.Outside.Try(t.Context(), "curl", "-sS", "https://"+domain); err == nil || strings.Contains(d.CA.Log(), domain) {
			t.Errorf("Caddy requested a certificate for %s: %v", domain, err)
		}
	}

	carol.Shell(`cluster-ctl add -r --replication 3 --wait public`)
	d.Peers[0].Kill()
	d.Peers[1].Kill()
	visit("https://late.carol.test", "second")
}
