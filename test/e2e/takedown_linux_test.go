//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// A deny rule holds on every peer and route, through an export, and after kill -9 without a leader.
func TestTakedown(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	dir := d.Alice.Shell(`mkdir site; echo malware >site/bad; echo fine >site/good; cluster-ctl add -r -Q site`)
	bad := cid.MustParse(d.Alice.Shell(`cluster-ctl add -Q --protect site/bad`))
	prelude := fmt.Sprintf("dir=%s bad=%s v1=%s raw=%s\n", dir, bad, cid.NewCidV1(cid.DagProtobuf, bad.Hash()), cid.NewCidV1(cid.Raw, bad.Hash())) + `set -x
		refused() { if "$@" >out 2>&1 || ! grep -aq denylist out; then cat out; return 1; fi; }
		status() { test "$(curl -sS -o /dev/null -w '%{http_code}' "${@:2}")" = "$1"; }
		`
	d.Alice.Shell(prelude + `ipfs dag export $bad >bad.car; cluster-ctl download-link create $dir/bad >link
		for _ in 1 2 3; do status 200 $GATEWAY_URL/ipfs/$dir/bad; done`)
	d.Bob.Shell(prelude + `cluster-ctl pin add $v1; cluster-ctl pin add $raw`)
	name := d.Admin.Shell(prelude + `ipfs name publish -Q $dir`)
	d.Outside.Shell(prelude + `ipfs cat $dir/good`)

	denyEverywhere(t, d, bad)
	d.Alice.Shell(prelude + `
		for url in $(cat link) $GATEWAY_URL/{ipfs/{$v1,$raw,$dir/bad,$bad?format=car},ipns/` + name + `/bad} $CLUSTER_URL/content/{file,car}/ipfs/{$bad,$dir/bad}; do
			for _ in 1 2 3; do status 410 $url; done
		done
		status 410 -H "If-None-Match: \"$bad\"" $GATEWAY_URL/ipfs/$dir/bad
		for url in $GATEWAY_URL/ipfs/$dir?format={car,tar} $CLUSTER_URL/content/{car,tar}/ipfs/$dir; do
			if curl -fs $url -w '%{http_code}' >out || grep -E 'malware|502$' out; then exit 1; fi
		done
		status 200 $GATEWAY_URL/ipfs/$dir/good
		status 200 $GATEWAY_URL/ipfs/$dir/
		refused ipfs cat $dir/bad
		refused ipfs block get $raw
		refused cluster-ctl pin add $v1
		echo $v1 | refused cluster-ctl pin add --from -
		refused cluster-ctl add site/bad
		refused cluster-ctl add --resume site/bad
		refused cluster-ctl add --format car bad.car
		refused ipfs pin add $dir/bad
		refused ipfs add site/bad
		refused ipfs dag import bad.car
		status 403 -H 'Content-Type: application/json' -d "{\"cid\":\"$bad\"}" $PINNING_URL/pins
		status 403 $CLUSTER_URL/denylist`)
	d.Outside.Shell(prelude + `! ipfs --timeout 2s block get $bad`)
	d.Bob.Shell(prelude + `cluster-ctl pin rm $raw`)

	d.Peers[0].Shell(`cluster-service state export -f pins.json`)
	d.Admin.Shell(prelude + `refused cluster-ctl pin add $raw
		cluster-ctl name create site; refused cluster-ctl name publish site $bad
		cluster-ctl deny claims $raw | grep 'alice.*protected'
		cluster-ctl deny unpin --dry-run $bad | grep 'would be removed: 2'
		cluster-ctl deny unpin $bad | grep 'claims removed: 2'
		cluster-ctl ipfs gc`)
	d.Bob.Shell(prelude + `cluster-ctl audit | grep takedown
		grep -m1 '"reason": *"takedown"' <(exec timeout 60 cluster-ctl --enc json events --oldest 2>&1); kill $! || true`)
	d.Peers[0].Shell(`cluster-service state import --dry-run pins.json 2>&1 | grep "keep.*is denied"; cluster-service state import --revert pin pins.json`)
	d.Admin.Shell(prelude + `cluster-ctl deny unpin $bad | grep 'claims removed: 2'
		cluster-ctl deny rm $v1
		cluster-ctl cat $dir/bad | grep malware`)
	d.Peers[0].Shell(`cluster-service state import --revert deny --keep-changes pins.json`)
	d.Admin.Shell(prelude + `cluster-ctl deny ls | grep "$bad.*complaint"; cluster-ctl deny add --reason order $raw | grep "$bad.*order"`)

	denyEverywhere(t, d, cid.MustParse(dir))
	for _, p := range d.Peers {
		p.Kill()
	}
	d.Peers[2].Start()
	d.Alice.Shell(prelude + `status 410 http://` + d.Peers[2].IP + `:8080/ipfs/$dir/good`)
}

// denyEverywhere adds a rule, and waits until every gateway applies it.
func denyEverywhere(t *testing.T, d *fixture.Deployment, c cid.Cid) {
	t.Helper()
	begun := time.Now()
	if _, err := d.Peers[1].REST.Deny(t.Context(), api.NewCid(c), "complaint"); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Peers {
		for status := 0; status != http.StatusGone; {
			response, err := d.Alice.HTTP.Head(fmt.Sprintf("http://%s:8080/ipfs/%s", p.IP, c))
			if err != nil || time.Since(begun) > time.Minute {
				t.Fatalf("%s: status %d, error %v", p.Name, status, err)
			}
			response.Body.Close()
			status = response.StatusCode
		}
	}
	t.Logf("all gateways refuse %s after the request was sent", time.Since(begun))
}
