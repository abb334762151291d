//go:build e2e

package e2e

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/cdproto/security"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// ordinaryLocations add /plain and /plainkubo, which have nginx's defaults except for HTTP/1.1: no
// forwarded header, not even Host, and buffering both ways. /bare and /barekubo stream, and send the
// peer's own address as Host.
const ordinaryLocations = `
	location /plain/ {` + nginxDefaults + `client_max_body_size 1m; proxy_pass http://holdfast_alive/; }
	location /plainkubo/ {` + nginxDefaults + `proxy_pass http://holdfast_proxy_1/; }
	location /bare/ { auth_request off; proxy_set_header Connection ""; proxy_pass http://10.0.0.1:9094/; }
	location /barekubo/ { auth_request off; proxy_set_header Connection close; proxy_pass http://10.0.0.1:9095/; }`

const nginxDefaults = `auth_request off; proxy_set_header Connection close; proxy_request_buffering on; proxy_buffering on; proxy_next_upstream error;`

// balancedPrelude begins each script. status prints the status of a request, and create the URL of a new upload.
const balancedPrelude = `set -eux -o pipefail
	site=${CLUSTER_URL%/cluster}
	status() { curl "$@" -sS -o /dev/null -w '%{http_code}'; }
	create() { echo "$site$(curl -fsS -X POST -H 'Tus-Resumable: 1.0.0' -H "Upload-Length: $1" -w '%header{location}' "$CLUSTER_URL/uploads")"; }
	noise() { head -c "$1" /dev/zero | openssl enc -aes-128-ctr -K $(printf %032d "$1") -iv $(printf %032d 0); }
`

func runBalanced(t *testing.T, m *fixture.Machine, script string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
	defer cancel()
	out, err := m.Try(ctx, "bash", "-c", balancedPrelude+script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// balancedScripts run as a customer with a quota of 200 MB.
var balancedScripts = []struct{ name, script string }{
	{"resume", `noise 5000000 >f
		for host in "$CLUSTER_URL" "$site/plain"; do
			test "$(cluster-ctl --host "$host" add --resume -Q f)" = "$(ipfs add -Q --only-hash f)"
		done`},
	{"abandoned upload", `url=$(create 150000000)
		for _ in 1 2 3; do cluster-ctl upload ls | grep "${url##*/}"; done
		cluster-ctl usage | grep 'reserve 143 MiB'
		for _ in 1 2 3; do curl -sS -X POST -H 'Tus-Resumable: 1.0.0' -H 'Upload-Length: 150000000' "$CLUSTER_URL/uploads" | grep over_quota; done
		cluster-ctl upload cancel "${url##*/}"
		test -z "$(cluster-ctl upload ls)"`},
	{"method override", `url=$(create 1)
		test "$(status -X POST -H 'X-HTTP-Method-Override: DELETE' "$CLUSTER_URL/uploads/${url##*/}")" = 204`},
	{"add with progress", `noise 25000000 >f
		root=$(ipfs add -Q --progress f 2>/dev/null)
		curl -fsS -F file=@f "$site/plainkubo/api/v0/add?progress=true" | grep "$root"
		curl -fsS --http1.1 -H 'Transfer-Encoding: chunked' -F file=@f "$site/barekubo/api/v0/add?progress=true" | grep "$root"
		echo "$root" | ipfs cat | cmp - f`},
	{"bulk", `seq 15000 | awk '{printf "{\"cid\":\"bad\",\"name\":\"%0300d\"}\n", $1}' >lines
		test "$(curl -fsS -H 'Content-Type: application/x-ndjson' --data-binary @lines "$CLUSTER_URL/pins" | wc -l)" = 15000
		test "$(cat lines lines lines | curl -fsS -H 'Content-Type: application/x-ndjson' -X POST -T - "$site/bare/pins" | wc -l)" = 45000`},
	{"upload URL", `url=$(curl -fsS -X POST "$CLUSTER_URL/upload-urls" | grep -o 'https://[^"]*')
		curl -q -fsS -d text "$url"
		curl -q -fsS -d text "$(cluster-ctl --host "$site/plain" upload-url create)"`},
	{"links", `mkdir -p dir/sub; echo hello >dir/sub/f; root=$(cluster-ctl add -r -Q dir)
		curl -fsSL "$CLUSTER_URL/version/"
		test "$(curl -fsSL -o page -w '%{url_effective}' "$GATEWAY_URL/ipfs/$root/sub")" = "$GATEWAY_URL/ipfs/$root/sub/"
		grep -F "href=\"../../../ipfs/$root/sub/f\"" page; grep '</html>' page`},
	{"put then get", `block=$(echo unpinned | ipfs block put)
		for _ in 1 2 3; do ipfs block get "$block" | grep unpinned; done
		ipfs pin add "$block"
		leaf=$(echo '{"a":7}' | ipfs dag put); node=$(echo '{"l":{"/":"'$leaf'"}}' | ipfs dag put)
		for _ in 1 2 3; do test "$(ipfs dag get "$node/l/a")" = 7; done
		cluster-ctl pin add --wait "$(echo later | ipfs add -Q --pin=false)"`},
	{"logout", `curl -q -fsS -c jar -d "token=$CLUSTER_TOKEN" "$CLUSTER_URL/ui/login"
		cookie=$(awk '/holdfast_session/ {print $6 "=" $7}' jar)
		for _ in 1 2 3; do test "$(status -q -b "$cookie" "$CLUSTER_URL/ui/pins")" = 200; done
		curl -q -fsS -b "$cookie" -X POST "$CLUSTER_URL/ui/logout"
		for _ in 1 2 3; do test "$(status -q -b "$cookie" "$CLUSTER_URL/ui/pins")" = 401; done`},
}

// No request depends on which peer served the one before it.
func TestAnyPeerServesAnyRequest(t *testing.T) {
	t.Parallel()
	const anchor = "client_max_body_size 0;"
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Nginx: []string{anchor, anchor + ordinaryLocations}})
	carol := d.NewCustomer("carol", "--max-bytes", "200MB")
	for _, test := range balancedScripts {
		t.Run(test.name, func(t *testing.T) { runBalanced(t, carol.Machine, test.script) })
	}
	t.Run("origins", func(t *testing.T) {
		root := d.Outside.Shell(`echo outside | ipfs add -Q`)
		runBalanced(t, d.Bob.Machine, `cluster-ctl pin add --wait --origin `+d.Bootstrap.Addr+` --origin `+d.Outside.Addr+` `+root)
	})
	t.Run("tuspy", func(t *testing.T) { tuspyThroughBalancer(t, d) })
	t.Run("client address", func(t *testing.T) {
		runBalanced(t, d.Alice.Machine, `echo a >a; cluster-ctl add a; curl -fsS "$CLUSTER_URL/audit" | grep -F '"`+d.Alice.IP+`"'`)
	})
	limited := d.NewCustomer("dave", "--max-rate", "1")
	t.Run("event source", func(t *testing.T) {
		runBalanced(t, limited.Machine, `curl -fsS --fail-early -H 'Accept: text/event-stream' "$CLUSTER_URL/events?follow=false&_=[1-60]" | grep -c '^retry: '`)
	})
	t.Run("dashboard", func(t *testing.T) { dashboardThroughBalancer(t, d) })
	t.Run("restart", func(t *testing.T) { restartBehindBalancer(t, d) })
}

func tuspyThroughBalancer(t *testing.T, d *fixture.Deployment) {
	if _, err := d.Alice.Try(t.Context(), "/usr/bin/python3", "-c", "import tusclient.client"); err != nil {
		fixture.Missing(t, "install the Debian package python3-tuspy")
	}
	runBalanced(t, d.Alice.Machine, `noise 3000000 >f
		/usr/bin/python3 -c '
import os
from tusclient import client
tus = client.TusClient(os.environ["CLUSTER_URL"] + "/uploads", headers={"Authorization": "Bearer " + os.environ["CLUSTER_TOKEN"]})
tus.uploader("f", chunk_size=500000, metadata={"hash": "d41d8cd98f00b204e9800998ecf8427e"}).upload()'
		cluster-ctl pin ls | grep "$(ipfs add -Q --only-hash f)"`)
}

// restartBehindBalancer kills the peer that has an upload. The upload and the charts continue.
func restartBehindBalancer(t *testing.T, d *fixture.Deployment) {
	owner := d.Peers[2]
	direct := "http://" + owner.IP + ":9094"
	patch := `patch() { status -X PATCH -H 'Tus-Resumable: 1.0.0' -H "Upload-Offset: $1" -H 'Content-Type: application/offset+octet-stream' \
			-d "$2" "$CLUSTER_URL/uploads/$(cat id)"; }
	`
	runBalanced(t, d.Bob.Machine, patch+`basename "$(CLUSTER_URL=`+direct+` create 5)" >id; test "$(patch 0 a) $(patch 1 b)" = '204 204'`)
	owner.Kill()
	runBalanced(t, d.Bob.Machine, patch+`test "$(patch 2 c)" = 423; cluster-ctl upload ls 2>&1 | grep 'warning: .*incomplete'`)
	const oldest = `oldest() { curl -fsS "$1/overview" | grep -o '"history":\[{[^}]*'; }; `
	runBalanced(t, d.Admin.Machine, oldest+`until oldest "$CLUSTER_URL"; do sleep 0.2; done`)
	owner.Start()
	d.WaitHealthy()
	runBalanced(t, d.Admin.Machine, oldest+`oldest `+direct+` >sample; oldest http://`+d.Peers[0].IP+`:9094 | cmp - sample`)
	runBalanced(t, d.Bob.Machine, patch+`for at in 2 3 4; do until test "$(patch $at c)" != 423; do sleep 0.1; done; done
		cluster-ctl pin ls | grep "$(printf abccc | ipfs add -Q --only-hash)"`)
}

// tunnelToBalancer returns a loopback address that leads to nginx, for the browser.
func tunnelToBalancer(t *testing.T, d *fixture.Deployment) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	forward := func(from net.Conn) {
		defer from.Close()
		if to, err := d.Admin.Dial(t.Context(), "tcp", d.Balancer.IP+":443"); err == nil {
			go func() { _, _ = io.Copy(to, from); to.Close() }()
			_, _ = io.Copy(from, to)
		}
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go forward(conn)
		}
	}()
	return listener.Addr().String()
}

func dashboardThroughBalancer(t *testing.T, d *fixture.Deployment) {
	b := startBrowser(t, findChromium(t), "https://"+tunnelToBalancer(t, d))
	callInTab(b, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
	for i, prefix := range []string{"/cluster", "/plain"} {
		b.open(prefix+"/ui", 401)
		b.fill("[name=user]", fixture.AdminUser)
		b.fill("[name=password]", fixture.AdminPassword)
		b.follow("#login-password", 200)
		b.follow("#menu a[href$='/upload']", 200)
		b.drop(randomUpload(t, byte(i), 500_000))
		b.follow("#uploads li a", 200)
		b.follow(".tabs a[href$=files]", 200)
		// A form that fails shows its page again, under an address with fewer segments.
		b.open(prefix+"/ui/namespaces/carol", 200)
		b.click("#remove summary")
		evaluateInTab[bool](b, `document.querySelector("form[action$=remove]").noValidate = true`)
		b.follow("form[action$=remove] button", 400)
		b.follow("#logout", 200)
		if at := evaluateInTab[string](b, "location.pathname"); at != prefix+"/ui/login" {
			t.Errorf("the logout leads to %s", at)
		}
	}
}
