//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// fetches defines "get", which fetches a URL whole, in part, with HEAD and conditionally.
const fetches = `get() {
	status() { curl -q -sS -o /dev/null -w '%{http_code}' "$@"; }
	test "$(status --etag-save etag "$@") $(status -r 1000-50999 "$@") $(status -I "$@") $(status --etag-compare etag "$@")" = '200 206 200 304'
}
`

// nginxBill adds up the body bytes in nginx's log, by payer and source.
type nginxBill struct {
	t     *testing.T
	d     *fixture.Deployment
	bytes map[string]uint64
}

// add runs a script whose requests all belong on one line of the bill.
func (b nginxBill) add(line string, u *fixture.User, script string) {
	b.t.Helper()
	before := len(b.log())
	u.Shell(fetches + script)
	for entry := range strings.Lines(b.log()[before:]) {
		bytes, err := strconv.ParseUint(strings.Fields(entry)[7], 10, 64)
		if err != nil {
			b.t.Fatal(entry, err)
		}
		b.bytes[line] += bytes
	}
}

// log returns the access log after a request without a body, before which nginx has logged the earlier ones.
func (b nginxBill) log() string {
	b.d.Admin.Shell(`curl -sSI "$CLUSTER_URL/health"`)
	return b.d.AccessLog()
}

// await waits until each peer reports the same traffic, within 1 % of the log.
func (b nginxBill) await(peers ...*fixture.Peer) {
	b.t.Helper()
	eventually(b.t, time.Minute, "the usage agrees with nginx", func(ctx context.Context) error {
		var got map[string]uint64
		for _, p := range peers {
			own := map[string]uint64{}
			for r, err := range p.REST.QueryUsage(ctx, api.UsageQuery{Namespace: api.AllNamespaces, Traffic: true}) {
				if err != nil {
					return err
				}
				own[r.Namespace+" download"], own[r.Namespace+" link"], own[r.Namespace+" site"] = r.Served.Downloads, r.Served.Links, r.Served.Sites
			}
			maps.DeleteFunc(own, func(_ string, bytes uint64) bool { return bytes == 0 })
			if got != nil && !maps.Equal(got, own) {
				return fmt.Errorf("the peers report %v and %v", got, own)
			}
			got = own
		}
		if !maps.EqualFunc(got, b.bytes, func(got, want uint64) bool { return max(got, want)-min(got, want) <= want/100 }) {
			return fmt.Errorf("billed %v, logged %v", got, b.bytes)
		}
		b.t.Logf("billed %v, logged %v", got, b.bytes)
		return nil
	})
}

func TestTrafficAgreesWithNginx(t *testing.T) {
	t.Parallel()
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Env: []string{"CLUSTER_IPFS_GATEWAY_DOMAINS=gw.example"},
		Nginx: []string{"server_name gateway.example;", "server_name gateway.example *.gw.example ~^k51;"}})
	bill := nginxBill{t, d, map[string]uint64{}}
	const add = `mkdir site; head -c 300000 /dev/urandom >site/f; cluster-ctl add -r -Q --wait --rmin 3 --rmax 3 site`
	alice, bob := d.Alice.Shell(add), d.Bob.Shell(add)
	name := d.Admin.Shell(`cluster-ctl --namespace alice name create www -Q; cluster-ctl --namespace alice name publish www ` + alice + ` >&2`)
	key, link := strings.TrimPrefix(name, "/ipns/"), d.Bob.Shell(`cluster-ctl download-link create `+bob+`/f`)

	d.Peers[0].Shell(`cluster-service state export >early.ndjson`)
	for who, u := range map[string]*fixture.User{"alice": d.Alice, "bob": d.Bob} {
		bill.add(who+" download", u, `cid=`+map[string]string{"alice": alice, "bob": bob}[who]+`
			get --oauth2-bearer "$CLUSTER_TOKEN" "$CLUSTER_URL/content/file/ipfs/$cid/f"
			curl -fsS "$CLUSTER_URL/content/{tar,car}/ipfs/$cid" >out
			curl -fsS -X POST "$PROXY_URL/api/v0/{cat,get}?arg=`+alice+`/f" >out`)
	}
	bill.add("bob link", d.Alice, `get '`+link+`'`)
	bill.add("alice site", d.Bob, `get "$GATEWAY_URL`+name+`/f"; get -H 'Host: `+key+`.ipns.gw.example' `+d.URL.GatewayRoot+`/f`)
	bill.add(api.Unattributed+" download", d.Bob, `get "$GATEWAY_URL/ipfs/`+bob+`/f?namespace=alice"
		get -H 'Host: `+key+`' `+d.URL.GatewayRoot+`/ipfs/`+bob+`/f`)
	d.Bob.Shell(`if curl -fsS "$CLUSTER_URL/content/file/ipfs/` + alice + `/f?namespace=alice"; then false; fi`)

	// The leader restarts with uncollected counts. It then knows a domain, and another peer wants credentials.
	leader, followers := leaderAndFollowers(t, d)
	leader.Env = append(leader.Env, "IPFS_NS_MAP=alice.example:"+name)
	leader.Restart()
	followers[0].Env = append(followers[0].Env, "CLUSTER_IPFS_GATEWAY_AUTH=true")
	followers[0].Restart()
	d.WaitHealthy()
	leader.Shell(`curl -q -fsS -o out -H 'Host: alice.example' http://127.0.0.1:8080/f
		curl -fsS -u ` + fixture.AdminUser + ":" + fixture.AdminPassword + ` -o out http://127.0.0.1:9094/metrics
		grep -Fx 'holdfast_served_bytes_total{namespace="alice",source="site"} 300000' out`)
	followers[0].Shell(`curl -q -fsS -o out --oauth2-bearer ` + d.Bob.Token + ` http://127.0.0.1:8080` + name + `/f`)
	bill.bytes["alice site"] += 300_000
	bill.bytes["bob download"] += 300_000
	bill.await(d.Peers...)

	checkTrafficReports(d)
	bill.add("bob link", d.Alice, `for i in 1 2 3; do get '`+link+`'; done`)
	leader.Run("cluster-ctl", "peers", "rm", "--force", followers[1].ID.String())
	bill.await(leader, followers[0])
	leader.Shell(`cluster-ctl namespace rm bob --force --yes; cluster-ctl namespace create bob
		cluster-ctl usage --namespace bob --traffic | grep 'served: 0 bytes'
		test -z "$(cluster-ctl audit | grep traffic_)"`)
}

func checkTrafficReports(d *fixture.Deployment) {
	d.Bob.Shell(`cluster-ctl usage --traffic | grep 'served: [1-9]'
		test "$(curl -fsS "$CLUSTER_URL/usage/namespaces?traffic=true&format=csv" | cut -d, -f1 | uniq | xargs)" = 'namespace bob'`)
	d.Admin.Shell(`month=$(cluster-ctl usage --all-namespaces --traffic --csv | tail -1 | cut -d, -f2 | cut -c-7)
		cluster-ctl usage --all-namespaces --month "$month" --traffic --csv | grep '^(unattributed),.*,,,[1-9]'
		cluster-ctl usage --all-namespaces --csv | grep -x namespace,day,byte_hours`)
	// Neither an import with the counts nor one without them changes the bill.
	d.Peers[0].Shell(`cluster-service state export >all.ndjson; test "$(grep -c '"kind":"traffic' all.ndjson)" -ge 2
		cluster-service state import --replace --yes all.ndjson
		cluster-service state import --replace --yes early.ndjson`)
}
