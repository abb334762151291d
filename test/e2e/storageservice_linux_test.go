//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// Through nginx, one customer stores a directory by every client and publishes it, while another
// exceeds the limits and a peer restarts, at full size each in turn. An outside Kubo
// then reads every byte.
func TestStorageService(t *testing.T) {
	fixture.Need(t, "jq")
	needTuspy(t)
	step := stopwatch(t)
	d := deploy(t, "GOMEMLIMIT=920MiB") // what a peer chooses when it is capped at 1 GiB
	d.Alice.Env = append(d.Alice.Env, "ORIGIN="+d.Outside.Addr, "TUSPY="+tuspyScript, "KUBO="+kuboCLI(t))
	d.Alice.Shell(`"$KUBO" init --profile test,autoconf-off; cluster-ctl dist keygen --no-password release`)
	for _, p := range d.Peers { // bitswap sends its wants to every new connection, which would hide an origin that is not asked
		p.Run("curl", "-fsS", "--oauth2-bearer", d.Admin.Token, "-X", "POST", "http://127.0.0.1:9095/api/v0/swarm/connect?arg="+d.Outside.Addr)
	}
	prepareExcesses(d)
	step("started")

	var all []*storedContent
	name := "/ipns/" + d.Admin.Run("ipfs", "key", "gen", "alice")
	for round, p := range d.Peers[:sized(1, 3)] {
		stored := storeDuringRestart(t, d, p, round)
		all = append(all, stored...)
		// Customers have no IPNS keys, so the operator publishes for them.
		d.Admin.Run("ipfs", "name", "publish", "--key", "alice", stored[0].path)
		step("stored while " + p.Name + " restarted")
	}
	d.Admin.Run("curl", "-q", "-fsS", "-u", fixture.AdminUser+":"+fixture.AdminPassword, d.URL.REST+"/id")
	for _, p := range d.Peers {
		checkPeakMemory(t, p)
	}

	d.Outside.Shell(`ipfs repo gc; [ "$(ipfs refs local | wc -l)" -le 1 ]`)
	d.Admin.Run("cluster-ctl", "ipfs", "gc")
	latest := all[len(all)-len(waysToStore)]
	readFromOutside(t, d, append(all, &storedContent{source: latest.source, path: name}))
	step("read from outside")
	for _, p := range d.Peers {
		if strings.Contains(p.Log(), `name=stuck subject=""`) {
			t.Errorf("%s took Bob's pins for a failure of the cluster", p.Name)
		}
	}
}

// wayToStore is one client of the service.
type wayToStore struct {
	name    string
	archive bool // it takes one file, so it gets the directory as an archive
	outside bool // the content is on the outside Kubo, and it gets the CID
	large   int  // bytes of an additional file, which may be empty
	// script stores $1 in round $2, and prints its IPFS path once the service has it. Default: the Go client.
	script string
}

var waysToStore = []wayToStore{
	{name: "cluster-ctl add", script: `cluster-ctl add -r -Q --wait "$1"`},
	{name: "add --resume", archive: true, large: 12 << 20, script: `cluster-ctl add --resume -Q "$1"`},
	{name: "ipfs add", large: 25 << 20, script: `ipfs add -r --progress "$1" | tail -n 1 | cut -d' ' -f2`},
	{name: "curl", script: `cd "$1/.."; find site -type f -printf 'form = "file=@%p;filename=%p"\n' |
		curl -fsS -K - "$CLUSTER_URL/add" | jq -ers '.[-1].cid'`},
	{name: "CAR", script: `root=$("$KUBO" add -r -Q --cid-version 1 "$1"); "$KUBO" dag export "$root" >"$1.car"
		cluster-ctl add --format car -Q "$1.car"`},
	{name: "tuspy", archive: true, large: 12 << 20,
		script: debianPython + ` -c "$TUSPY" "$CLUSTER_URL" "$CLUSTER_TOKEN" "$1" '' | grep ^Qm`},
	{name: "upload URL", archive: true, script: `url=$(cluster-ctl upload-url create --max-size 10MiB)
		curl -q -fsS -F "file=@$1" "$url" | jq -er .cid`},
	{name: "Go client"},
	{name: "dist publish", archive: true, script: `file=site_v1.0.$2_linux-amd64.tar.gz; mkdir -p "v$2"; cp "$1" "v$2/$file"
		site=$(cluster-ctl dist publish -Q --no-ipns --secret-key release.key "v$2"); echo "$site/site/v1.0.$2/$file"`},
	{name: "REST origins", outside: true, script: `curl -fsS -o /dev/null -X POST "$CLUSTER_URL/pins/$1?origins=$ORIGIN"
		until curl -fsS "$CLUSTER_URL/pins/$1" | grep '"status":"pinned"' >/dev/null; do sleep 0.2; done; echo "$1"`},
	{name: "Pinning Service API", outside: true, script: `
		id=$(curl -fsS --json "{\"cid\": \"$1\", \"origins\": [\"$ORIGIN\"]}" "$PINNING_URL/pins" | jq -er .requestid)
		while :; do
			status=$(curl -fsS "$PINNING_URL/pins/$id" | jq -er .status)
			case $status in pinned) exec echo "$1";; failed) exit 1;; esac
			sleep 0.2
		done`},
}

// storedContent is what one client stores in one round.
type storedContent struct {
	wayToStore
	source string // file or directory
	input  string // source, or its CID
	path   string // where the service says that it is
	err    error
}

// prepare copies a directory of Go's source. Each copy has other blocks, so none can hide the loss of another.
func (w wayToStore) prepare(t *testing.T, d *fixture.Deployment, seed int) *storedContent {
	t.Helper()
	c := &storedContent{wayToStore: w, source: filepath.Join(t.TempDir(), "site")}
	if err := os.CopyFS(c.source, os.DirFS(filepath.Join(goSource(t), "archive"))); err != nil {
		t.Fatal(err)
	}
	d.Alice.Shell(fmt.Sprintf(`cd '%s'; find . -type f -exec sed -i '1i %d' {} +; mv '%s' .`, c.source, seed, randomUpload(t, byte(seed), w.large)))
	if w.archive {
		c.source += ".tar.gz"
		d.Alice.Run("tar", "-C", filepath.Dir(c.source), "-czf", c.source, "site")
	}
	if c.input = c.source; w.outside {
		c.input = d.Outside.Run("ipfs", "add", "-r", "-Q", "--pin=false", c.source)
	}
	return c
}

func (c *storedContent) store(ctx context.Context, customer *fixture.User, round int) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if c.script != "" {
		c.path, c.err = customer.Try(ctx, "bash", "-euo", "pipefail", "-c", c.script, "-", c.input, fmt.Sprint(round))
	} else {
		files := client.Files{Paths: []string{c.input}, Recursive: true}
		c.err = customer.REST.AddPaths(ctx, files, api.NewAddParams(), func(added api.AddedOutput) error {
			c.path = added.Cid.String()
			return nil
		})
	}
	c.err = errors.Join(c.err, ctx.Err())
}

// storeDuringRestart runs all clients beside Bob, and restarts a peer when the first has finished. That may
// break a request, so a client may fail once, but it must not hang.
func storeDuringRestart(t *testing.T, d *fixture.Deployment, p *fixture.Peer, round int) (stored []*storedContent) {
	t.Helper()
	for i, way := range waysToStore {
		stored = append(stored, way.prepare(t, d, round*len(waysToStore)+i))
	}
	awaitRefusals := exceedLimits(t, d)
	var clients sync.WaitGroup
	finished := make(chan struct{}, len(stored))
	for _, c := range stored {
		clients.Go(func() { c.store(t.Context(), d.Alice, round); finished <- struct{}{} })
	}
	<-finished
	checkPeakMemory(t, p)
	p.Restart()
	d.WaitHealthy()
	clients.Wait()
	for _, c := range stored {
		if c.err != nil && !errors.Is(c.err, context.DeadlineExceeded) {
			t.Logf("%s tries again: %v", c.name, c.err)
			c.store(t.Context(), d.Alice, round)
		}
		if c.err != nil {
			t.Errorf("%s: %v", c.name, c.err)
		}
	}
	if awaitRefusals(); t.Failed() {
		t.FailNow()
	}
	return stored
}

// readFromOutside has the outside Kubo find and fetch everything, and compares it with the sources.
func readFromOutside(t *testing.T, d *fixture.Deployment, all []*storedContent) {
	t.Helper()
	var readers errgroup.Group
	readers.SetLimit(6)
	for _, c := range all {
		readers.Go(func() error {
			if err := pinOutside(t, d, c.path); err != nil { // get alone would fetch one file at a time
				return fmt.Errorf("%s: %w\n%s", c.name, err, describeContent(t.Context(), d, c.path))
			}
			const script = `ipfs get -o "$3/copy" "$1"; diff -r "$2" "$3/copy"`
			_, err := d.Outside.Try(t.Context(), "sh", "-ec", script, c.name, c.path, c.source, t.TempDir())
			return err
		})
	}
	if err := readers.Wait(); err != nil {
		t.Fatal(err)
	}
}

// pinOutside gives the outside Kubo a minute to fetch a path, in three attempts. On a busy machine,
// its bitswap session can drop the only peer for replying late, and then sends no more requests.
func pinOutside(t *testing.T, d *fixture.Deployment, path string) (err error) {
	for range 3 {
		_, err = d.Outside.Try(t.Context(), "ipfs", "pin", "add", "--timeout", "20s", path)
		if err == nil || !strings.Contains(err.Error(), context.DeadlineExceeded.Error()) {
			break
		}
		t.Log(err)
	}
	return err
}

// describeContent reports what is needed to tell lost blocks from a missing announcement or a stalled transfer.
func describeContent(ctx context.Context, d *fixture.Deployment, path string) string {
	var report strings.Builder
	run := func(m *fixture.Machine, script string) {
		out, _ := m.Try(ctx, "sh", "-c", "exec 2>&1; "+script, "-", path) // the output includes the error
		fmt.Fprintf(&report, "%s: %s\n%s\n", m.Name, script, out)
	}
	run(d.Outside.Machine, `ipfs refs --offline -r "$1" | tail -n 1`)
	run(d.Outside.Machine, `ipfs routing findprovs --timeout 10s "$1"`)
	run(d.Outside.Machine, `ipfs swarm peers`)
	run(d.Alice.Machine, `cluster-ctl status "$1"`)
	run(d.Alice.Machine, `ipfs dag stat --timeout 10s --progress=false "$1"`)
	return report.String()
}

func checkPeakMemory(t *testing.T, p *fixture.Peer) {
	t.Helper()
	var kib int
	_, peak, _ := strings.Cut(p.Run("cat", fmt.Sprintf("/proc/%d/status", p.PID())), "VmHWM:")
	if _, err := fmt.Sscan(peak, &kib); err != nil || kib > 1<<20 {
		t.Errorf("%s has used %d MiB: %v", p.Name, kib>>10, err)
	}
}
