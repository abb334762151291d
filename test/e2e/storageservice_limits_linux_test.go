//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// excess is a script that exceeds a limit, and a part of the refusal that it must print.
type excess struct{ name, refusal, script string }

// The quotas are so tight that they would hide the peers' own limits, so Bob also has an account without any.
var excesses = []excess{
	{"bytes", "max-bytes", `small -F file=@4MB "$CLUSTER_URL/add"`},
	{"bytes through the proxy", "max-bytes", `out=$(CLUSTER_TOKEN=$SMALL ipfs add --progress 4MB 2>&1) || echo "$out"`},
	{"unpinned bytes", "over_quota", `for _ in 1 2 3 4; do head -c 900000 /dev/urandom | small -F file=@- "$CLUSTER_URL/add?no-pin=true"; done`},
	{"reserved bytes", "over_quota", `small -X POST -H 'Tus-Resumable: 1.0.0' -H 'Upload-Length: 4000000' "$CLUSTER_URL/uploads"`},
	{"pending pins", "max-pending", `head -n 5 absent | bulk --oauth2-bearer "$SMALL"`},
	{"replicas", "max-replication", `small -X POST "$CLUSTER_URL/pins/bafkqaaa?replication=3"`},
	{"pins", "max-pins", `head -n 5 absent | bulk --oauth2-bearer "$FEW"`},
	{"requests", "status 429", `send --oauth2-bearer "$FEW" -Z "$CLUSTER_URL/allocations?limit=[1-40]"`},
	{"wrong passwords", "status 429", `curl -q -s -m 5 -w 'status %{http_code}\n' -Z "https://admin:wrong${RANDOM}[1-40]@${CLUSTER_URL#https://}/id"`},
	{"block size", "over 2MiB", `send -F file=@4MB "$PROXY_URL/api/v0/block/put"`},
	{"decoded size", "memory for requests", `for _ in 1 2 3 4; do send -F file=@records.json "$PROXY_URL/api/v0/dag/put" & done; wait`},
	{"upload slots", " 429 ", debianPython + ` -c "$STALL"`},
}

// stallScript begins 150 uploads for each peer, and prints the responses that arrive while it sends no more.
const stallScript = `
import os, socket, ssl, time, urllib.parse
url, tls, uploads = urllib.parse.urlsplit(os.environ["CLUSTER_URL"]), ssl.create_default_context(), []
for _ in range(450):
    uploads.append(tls.wrap_socket(socket.create_connection((url.hostname, 443)), server_hostname=url.hostname))
    uploads[-1].sendall("\r\n".join([
        f"POST {url.path}/add HTTP/1.1", "Host: " + url.hostname, "Authorization: Bearer " + os.environ["CLUSTER_TOKEN"],
        "Content-Type: multipart/form-data; boundary=b", "Content-Length: 100000000", "",
        "--b", 'Content-Disposition: form-data; name="file"; filename="f"', "", "x" * 10000]).encode())
end = time.monotonic() + 5
for upload in reversed(uploads):
    upload.settimeout(max(end - time.monotonic(), 0.001))
    try:
        print(upload.recv(40))
    except OSError:
        pass
`

const excessFunctions = `
send() { curl -sS -m 20 -w ' status %{http_code}\n' "$@"; }
small() { send --oauth2-bearer "$SMALL" "$@"; }
bulk() { send -H 'Content-Type: application/x-ndjson' --data-binary @- "$@" "$CLUSTER_URL/pins"; }
`

// prepareExcesses gives Bob his accounts and files, and fills the fetch queues with his pins of content that nobody has.
func prepareExcesses(d *fixture.Deployment) {
	d.Bob.Env = append(d.Bob.Env, "STALL="+stallScript,
		"SMALL="+d.NewCustomer("bob-small", "--max-bytes", "2MB", "--max-pending", "3", "--max-replication", "2").Token,
		"FEW="+d.NewCustomer("bob-few", "--max-pins", "2", "--max-rate", "4").Token)
	d.Bob.Shell(excessFunctions + `
		head -c 4000000 /dev/urandom >4MB
		jq -cn '[range(950000) | {a: 1}]' >records.json
		printf '{"cid": "f01551220%064x"}\n' $(seq 600) >absent
		bulk --fail <absent`)
}

// provoke repeats the script until it is refused. One run may meet a peer that is restarting.
func (e excess) provoke(ctx context.Context, customer *fixture.User) error {
	return poll(ctx, startTime, func(ctx context.Context) error {
		out, _ := customer.Try(ctx, "bash", "-c", "exec 2>&1"+excessFunctions+e.script) // only the output matters
		if strings.Contains(out, e.refusal) {
			return nil
		}
		pause(ctx, time.Second)
		return fmt.Errorf("%s: no refusal with %q in: %.600s", e.name, e.refusal, out)
	})
}

// exceedLimits has Bob begin every excess. The returned function waits until each has been refused.
func exceedLimits(t *testing.T, d *fixture.Deployment) (wait func()) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, e := range excesses {
		running.Go(func() {
			if err := e.provoke(t.Context(), d.Bob); err != nil {
				t.Error(err)
			}
		})
	}
	return running.Wait
}
