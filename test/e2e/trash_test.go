//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

var trashedPins = sized(500, 10_000)

// trashedContent returns the content of one file: a few KiB, and two blocks for every hundredth.
func trashedContent(n int) []byte {
	content := make([]byte, 200+n%4000)
	if n%100 == 0 {
		content = make([]byte, 300<<10)
	}
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(content) // never fails
	return content
}

// pinFilesSingly pins each file with two replicas and options of its own, and returns the CIDs. The content
// arrives as one directory, which is unpinned afterwards.
func pinFilesSingly(t *testing.T, c *testCluster) []api.Cid {
	t.Helper()
	p, dir, cids, lines := c.peers[0], t.TempDir(), make([]api.Cid, trashedPins), []api.BulkLine{}
	forEachFile(t, func(_ context.Context, n int) error {
		return os.WriteFile(filepath.Join(dir, strconv.Itoa(n)), trashedContent(n), 0o600)
	})
	var root api.Cid
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 3, 3
	err := p.rest.AddPaths(t.Context(), client.Files{Paths: []string{dir}, Recursive: true}, params, func(out api.AddedOutput) error {
		if _, name, isFile := strings.Cut(out.Name, "/"); isFile && out.Cid.Defined() {
			n, err := strconv.Atoi(name)
			cids[n] = out.Cid
			return err
		}
		root = out.Cid
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for n, id := range cids {
		options := api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, Protect: n%7 == 0,
			Name: fmt.Sprint("file ", n), Metadata: map[string]string{"order": fmt.Sprint(n), "owner": "Zoë"}}
		if n%5 == 0 {
			options.ExpireAt = time.Now().AddDate(1, 0, 0)
		}
		lines = append(lines, api.BulkLine{Cid: id, Options: options})
	}
	for result, err := range p.rest.Bulk(t.Context(), slices.Values(lines), "files") {
		if err != nil || result.Err != nil {
			t.Fatal(err, result.Err)
		}
	}
	c.waitReplicas(t, uint64(2*trashedPins+3))
	p.mustCtl(time.Minute, "pin", "rm", root.String())
	return cids
}

// forEachFile calls do for the number of each file, concurrently.
func forEachFile(t *testing.T, do func(ctx context.Context, n int) error) {
	t.Helper()
	group, ctx := errgroup.WithContext(t.Context())
	group.SetLimit(32)
	for n := range trashedPins {
		group.Go(func() error { return do(ctx, n) })
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
}

// pinsWithoutPlacement returns the pins of the default namespace without their holders and revisions.
func pinsWithoutPlacement(t *testing.T, p *testPeer) map[api.Cid]api.Pin {
	t.Helper()
	pins := map[api.Cid]api.Pin{}
	for pin, err := range p.rest.Allocations(t.Context(), api.PinFilter{}) {
		if err != nil {
			t.Fatal(err)
		}
		pin.Allocations, pin.Revision, pin.Claimed = nil, 0, false
		pins[pin.Cid] = pin
	}
	return pins
}

// waitReplicas waits until the running peers have want complete replicas, including those in a trash.
func (c *testCluster) waitReplicas(t *testing.T, want uint64) {
	t.Helper()
	err := poll(t.Context(), 5*time.Minute, func(ctx context.Context) error {
		var have uint64
		for _, p := range c.alive() {
			metrics, err := p.metrics(ctx)
			if err != nil {
				return err
			}
			have += uint64(metrics[`holdfast_tracker_pins{status="pinned"}`])
		}
		if have != want {
			return fmt.Errorf("there are %d replicas, want %d", have, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// INV-TRASH: pins that were unpinned survive GC and the loss of a peer, and come back as they were. The second
// peer is lost after the restore, so the content can only come from the replicas that were repaired in the trash.
func TestTrashSurvivesGCAndALostPeer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, map[string]string{"CLUSTER_REPAIR_BELOW_MIN_GRACE": "2s", "CLUSTER_REPAIR_PINS_PER_SECOND": "2000"})
	p, cids := c.peers[0], pinFilesSingly(t, c)
	timed := func(args ...string) string {
		start := time.Now()
		defer func() { t.Logf("%s took %v", strings.Join(args[:2], " "), time.Since(start).Round(time.Millisecond)) }()
		return p.mustCtl(5*time.Minute, args...)
	}
	c.waitReplicas(t, uint64(2*trashedPins))
	p.mustCtl(time.Minute, "namespace", "update", "default", "--trash", "7d")
	before, list := pinsWithoutPlacement(t, p), filepath.Join(t.TempDir(), "cids")
	if err := os.WriteFile(list, []byte(strings.Trim(strings.ReplaceAll(fmt.Sprint(cids), " ", "\n"), "[]")), 0o600); err != nil {
		t.Fatal(err)
	}

	timed("pin", "rm", "--force", "--yes", "--from", list)
	if left, entries := len(pinsWithoutPlacement(t, p)), strings.Count(timed("trash", "ls"), "kept until"); left > 0 || entries != trashedPins {
		t.Fatalf("%d pins are left, and the trash has %d", left, entries)
	}
	timed("ipfs", "gc")
	c.peers[2].kill()
	c.waitReplicas(t, uint64(2*trashedPins))
	if out := timed("trash", "restore", "--since", "1h"); !strings.HasPrefix(strings.ReplaceAll(out, ",", ""), fmt.Sprintf("restored %d pins", trashedPins)) {
		t.Errorf("the restore says %q", out)
	}
	if after := pinsWithoutPlacement(t, p); len(before) != trashedPins || !reflect.DeepEqual(after, before) {
		t.Errorf("%d pins came back, of %d; the first was\n%+v and is\n%+v", len(after), len(before), before[cids[0]], after[cids[0]])
	}

	c.peers[1].kill()
	forEachFile(t, func(ctx context.Context, n int) error {
		file, err := p.rest.ReadFile(ctx, "/ipfs/"+cids[n].String(), 0, 0)
		if err != nil {
			return err
		}
		defer file.Close()
		if got, err := io.ReadAll(file); err != nil || !bytes.Equal(got, trashedContent(n)) {
			return fmt.Errorf("file %d has %d other bytes: %v", n, len(got), err)
		}
		return nil
	})
}

// An export carries the trash to a new cluster as trash, and --replace fills it.
func TestTrashInExports(t *testing.T) {
	t.Parallel()
	from, to := newCluster(t, 1, nil).peers[0], newCluster(t, 1, nil).peers[0]
	ctl := func(p *testPeer, line string) string { return p.mustCtl(time.Minute, strings.Fields(line)...) }
	add := func(p *testPeer, flags, text string) string {
		file := filepath.Join(t.TempDir(), text)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(ctl(p, flags+" add -Q --wait --metadata k=v --name "+text+" "+file))
	}
	ctl(from, "namespace update default --trash 7d")
	ctl(from, "namespace create acme --trash 36h")
	for _, flags := range []string{"", "--namespace acme"} {
		add(from, flags, "kept")
		ctl(from, flags+" pin rm "+add(from, flags, "unpinned"))
	}
	export := filepath.Join(t.TempDir(), "pins.json")
	from.mustService("state", "export", "-f", export)
	to.mustService("state", "import", export)
	for _, line := range []string{"namespace ls", "--enc json trash ls", "--enc json --namespace acme trash ls"} {
		if got, want := ctl(to, line), ctl(from, line); got != want || !strings.Contains(got, "rash") {
			t.Errorf("%s after the import:\n%s\nwant:\n%s", line, got, want)
		}
	}
	if pins := ctl(to, "pin ls -A"); strings.Contains(pins, "unpinned") || !strings.Contains(pins, "kept") {
		t.Errorf("the pins are %s", pins)
	}
	ctl(to, "namespace create other")
	to.mustService("state", "import", "--from-namespace", "acme", "--namespace", "other", export)
	if entries := ctl(to, "--namespace other trash ls"); !strings.Contains(entries, "unpinned |") {
		t.Errorf("the trash of another namespace has %q", entries)
	}

	add(from, "", "later")
	for range 2 {
		from.mustService("state", "import", "--replace", "--force", export)
	}
	if _, told, err := from.ctl(time.Minute, "trash", "purge", "--all"); exitCode(err) != 1 || !strings.Contains(told, "removes 2 pins") {
		t.Errorf("a purge without --yes: %v: %s", err, told)
	}
	ctl(from, "trash restore --all")
	if pins := ctl(from, "pin ls"); len(strings.Split(strings.TrimSpace(pins), "\n")) != 3 {
		t.Errorf("the pins are %s", pins)
	}
	ctl(from, "--namespace acme trash purge --all --yes")
	from.mustService("state", "check")
}
