//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// routingGuide returns the code blocks of the guide and the reference in a language, with the deployment's URL.
func routingGuide(t *testing.T, d *fixture.Deployment, language string) (code string) {
	for _, dir := range []string{"guides", "reference"} {
		page, err := os.ReadFile("../../docs/" + dir + "/routing.md")
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllSubmatch(page, -1) {
			code += string(block[1])
		}
	}
	return strings.ReplaceAll(code, "https://gateway.example", d.URL.GatewayRoot)
}

// Clients that know only the gateway's URL fetch a customer's content while one holder is down. The
// settings and the script are those of the guide.
func TestDelegatedRouting(t *testing.T) {
	t.Parallel()
	chromium := filepath.Base(findChromium(t))
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Prepare: func(d *fixture.Deployment, p *fixture.Peer) {
		own := strings.NewReplacer("203.0.113.1", p.IP, "/dns4/peer1.example", "/ip4/"+p.IP)
		p.Env = append(p.Env, strings.Fields(own.Replace(routingGuide(t, d, "text")))...)
		p.StartWebSocketProxy()
	}})
	d.Admin.Run("cluster-ctl", "config", "set", "ipfs.gateway_urls="+d.URL.GatewayRoot)
	root := d.Alice.Shell(`mkdir site; echo hello >site/small; seq 200000 >site/large; cluster-ctl add -r -Q --raw-leaves site`)
	hashOf := func(file string) string {
		return d.Outside.Shell(`ipfs add -Q --only-hash --raw-leaves ../alice/site/` + file)
	}
	nodeName := d.Admin.Shell(`ipfs name publish -Q /ipfs/` + root + `/small`)
	ownedName := d.Admin.Shell(`cluster-ctl name create -Q site; cluster-ctl name publish site /ipfs/` + root + ` >&2`)
	d.Bob.Shell(`curl -qs -o /dev/null -w '%{http_code}' "$GATEWAY_URL/ipfs/` + root + `/small" | grep 406`)
	loseHolder(t, d, root)

	resolve := `for _ in 1 2; do ipfs name resolve --nocache ` + nodeName + ` | grep ` + root + `/small; done; `
	getRoot := resolve + `ipfs get -o site /ipns/` + strings.TrimPrefix(ownedName, "/ipns/") + `; diff -r site ../alice/site`
	getInner := `ipfs cat ` + hashOf("large") + ` | cmp - ../alice/site/large`
	for i, client := range []struct{ transport, connections, script string }{
		{"HTTP", "^$", getRoot}, {"HTTP", "^$", getInner}, {"TCP", "/tcp/4001/", getRoot},
		{"Websocket", "/tcp/4443/", getInner}, {"WebTransport", "/webtransport/", getInner}, {"WebRTCDirect", "/webrtc-direct/", getInner},
	} {
		kubo := d.StartKubo(fmt.Sprint(client.transport, i), onlyTransport(routingGuide(t, d, "json"), client.transport))
		kubo.Shell(client.script)
		connections := kubo.Run("ipfs", "swarm", "peers")
		if !regexp.MustCompile(client.connections).MatchString(connections) {
			t.Errorf("%s has the connections %q", kubo.Name, connections)
		}
		kubo.Kill()
	}
	fetchInBrowser(t, d, chromium, hashOf("small"))

	d.Admin.Shell(`cluster-ctl deny add --reason test ` + root + `
		until curl -qfsS "$GATEWAY_URL/routing/v1/providers/` + root + `" | grep -F '"Providers":[]'; do sleep 0.1; done`)
}

// loseHolder kills a holder of root. The router must name exactly the live holders before and after.
func loseHolder(t *testing.T, d *fixture.Deployment, root string) {
	var pin api.Pin
	for found, err := range d.Alice.REST.Allocations(t.Context(), api.PinFilter{}) {
		if pin = found; err != nil {
			t.Fatal(err)
		}
	}
	holders := slices.DeleteFunc(slices.Clone(d.Peers), func(p *fixture.Peer) bool { return !pin.AllocatedTo(p.ID) })
	lookup := d.URL.Gateway + "/routing/v1/providers/" + d.Outside.Run("ipfs", "cid", "base32", root)
	check := func(ctx context.Context) error {
		response, err := d.Outside.Try(ctx, "curl", "-fsS", lookup)
		for _, p := range d.Peers {
			if err == nil && strings.Contains(response, "/"+p.IP+"/") != slices.Contains(holders, p) {
				err = fmt.Errorf("wrong about %s: %s", p.IP, response)
			}
		}
		return err
	}
	eventually(t, startTime, "both holders as providers", check)
	holders[0].Kill()
	holders = holders[1:]
	eventually(t, startTime, "the remaining holder as provider", check)
}

// onlyTransport extends a Kubo configuration so that the node fetches in one way and accepts no connections.
func onlyTransport(config, transport string) string {
	swarm := `"AddrFilters": ["/ip4/0.0.0.0/ipcidr/0"]` // Bitswap.Libp2pEnabled would turn off HTTP too
	if transport != "HTTP" {
		enabled := map[string]bool{}
		for _, name := range []string{"TCP", "QUIC", "Websocket", "WebTransport", "WebRTCDirect"} {
			enabled[name] = name == transport
		}
		network, _ := json.Marshal(enabled)
		swarm = fmt.Sprintf(`"Transports": {"Network": %s}`, network)
	}
	return strings.Replace(config, "{", fmt.Sprintf(`{"Addresses": {"API": "/ip4/127.0.0.1/tcp/5001", "Swarm": []},
		"Swarm": {"DisableNatPortMap": true, %s}, "HTTPRetrieval": {"Enabled": %t},`, swarm, transport == "HTTP"), 1)
}

// dialFromBrowser connects to addresses from the router. It opens more WebSockets than a node accepts
// from one remote address, and returns the node's greeting on the last.
const dialFromBrowser = `
async function dial(router, cid) {
	const find = async transport =>
		(await (await fetch(router + '/routing/v1/providers/' + cid + '?filter-addrs=' + transport)).json()).Providers[0].Addrs[0].split('/')
	const wt = await find('webtransport'), ws = await find('ws'), sockets = []
	const serverCertificateHashes = wt.filter((_, i) => wt[i - 1] === 'certhash').map(hash => ({algorithm: 'sha-256',
		value: Uint8Array.from(atob(hash.slice(1).replaceAll('-', '+').replaceAll('_', '/')).slice(2), c => c.charCodeAt(0))}))
	await new WebTransport('https://' + wt[2] + ':' + wt[4] + '/.well-known/libp2p-webtransport?type=noise', {serverCertificateHashes}).ready
	let greeting
	while (sockets.length < 10) {
		greeting = await new Promise((onmessage, onclose) =>
			sockets.push(Object.assign(new WebSocket('wss://' + ws[2] + ':' + ws[4]), {onmessage, onclose})))
	}
	return greeting.data.text()
}`

// fetchInBrowser runs the guide's script on a page of another origin than the gateway's.
func fetchInBrowser(t *testing.T, d *fixture.Deployment, chromium, block string) {
	b := startBrowser(t, d.Bob.Wrapper(chromium), "https://"+d.Balancer.IP, chromedp.IgnoreCertErrors,
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 192.0.0.*")) // the deployment's subnet
	b.open("/", 404)
	arguments := fmt.Sprintf("(%q, %q)", d.URL.GatewayRoot, block)
	fetchBlock := "(" + routingGuide(t, d, "js") + ")" + arguments + ".then(block => new TextDecoder().decode(block), String)"
	if got := evaluateInTab[string](b, fetchBlock); got != "hello\n" {
		t.Errorf("the block is %q", got)
	}
	if got := evaluateInTab[string](b, "("+dialFromBrowser+")"+arguments); !strings.Contains(got, "/multistream/") {
		t.Errorf("the node's greeting is %q", got)
	}
	const corrupt = `Response.prototype.arrayBuffer = async () => new ArrayBuffer(6);`
	if got := evaluateInTab[string](b, corrupt+fetchBlock); !strings.Contains(got, "does not match") {
		t.Errorf("a corrupt block gives %q", got)
	}
}
