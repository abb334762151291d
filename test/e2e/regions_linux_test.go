//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// Nine peers in three distant zones hold a real directory in each form. Each zone is lost and returns in turn, without
// an operator. Meanwhile all other peers accept adds, and a new Kubo finds and reads every byte.
func TestThreeRegions(t *testing.T) {
	t.Parallel()
	step := stopwatch(t)
	d := fixture.Start(t, threeRegions(t))
	step("joined")
	// Each form has a directory of its own, so that none supplies the blocks of another.
	directories := [][]string{{"text", "html", "regexp"}, {"net", "crypto", "cmd/go"}}[sized(0, 1)]
	shardSize, read := fmt.Sprintf(" --shard-size %dKiB", sized(128, 1024)), ""
	for i, form := range []string{"", "--shard" + shardSize, "--erasure 4+2" + shardSize} {
		dir := filepath.Join(goSource(t), directories[i])
		root := d.Admin.Shell(fmt.Sprintf("cluster-ctl add -r -Q --hidden --wait %s '%s'", form, dir))
		read += fmt.Sprintf("(ipfs get --progress=false %s; diff -r %[1]s '%s') & reads+=($!)\n", root, dir)
	}
	read += `for pid in "${reads[@]}"; do wait $pid; done`
	for i, z := range d.Zones {
		awaitExpendable(t, d)
		step("each zone is expendable")
		dropCaches(t, d)
		z.CutOff()
		returns := time.Now().Add(time.Duration(sized(13, 50)) * time.Second) // copies move; at full size, votes too
		var killed []*fixture.Peer
		if i == 1 { // this zone also loses power
			killed = z.Peers()
		}
		for _, p := range killed {
			p.Kill()
		}
		step("lost zone " + z.Name)
		reader := d.StartKubo("reader-"+z.Name, `{"Provide": {"Enabled": false}}`)
		reader.Shell(read)
		reader.Kill()
		step("Kubo has read everything")
		addThroughEach(t, peersExcept(d, z.Peers()...), 100*i)
		step("the other peers accept adds")
		pause(t.Context(), time.Until(returns))
		d.Heal()
		for _, p := range killed {
			p.Start()
		}
		d.WaitHealthy()
		step("the zone is back")
		addThroughEach(t, z.Peers(), 100*i+50)
		step("it accepts adds")
	}
	awaitExpendable(t, d)
}

// threeRegions describes nine peers that join zone by zone, with the manual's settings.
func threeRegions(t testing.TB) fixture.Options {
	return fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t),
		Sites: fixture.InZones(3, "a", "b", "c"), Link: regionLink, Env: regionSettings}
}

// awaitExpendable waits until health says that any zone may fail, by a count that includes all earlier writes.
func awaitExpendable(t testing.TB, d *fixture.Deployment) {
	t.Helper()
	since := time.Now()
	addThroughEach(t, d.Peers[:1], int(since.Unix())) // an unchanged cluster is counted only every five minutes
	eventually(t, 3*time.Minute, "each zone is expendable", func(ctx context.Context) error {
		verdict, err := d.Peers[0].REST.CheckHealth(ctx)
		if err == nil && (len(verdict.Zones) != len(d.Zones) ||
			slices.ContainsFunc(verdict.Zones, func(z api.ZoneLoss) bool { return !z.Expendable || z.CountedAt.Before(since) })) {
			err = fmt.Errorf("%+v", verdict)
		}
		return err
	})
}

// dropCaches runs GC on all peers at once. That empties their read caches, and removes the copies that are no longer allocated.
func dropCaches(t *testing.T, d *fixture.Deployment) {
	t.Helper()
	var runs errgroup.Group
	for _, p := range d.Peers {
		runs.Go(func() error {
			_, err := p.Try(t.Context(), "cluster-ctl", "ipfs", "gc", "--local")
			return err
		})
	}
	if err := runs.Wait(); err != nil {
		t.Fatal(err)
	}
}

func addThroughEach(t testing.TB, peers []*fixture.Peer, firstNumber int) {
	t.Helper()
	for i, p := range peers {
		eventually(t, time.Minute, "an add through "+p.Name, func(ctx context.Context) error {
			_, err := addThrough(ctx, p.REST, numberedNoise(firstNumber+i, 1000), api.NewAddParams())
			return err
		})
	}
}

func peersExcept(d *fixture.Deployment, except ...*fixture.Peer) []*fixture.Peer {
	return slices.DeleteFunc(slices.Clone(d.Peers), func(p *fixture.Peer) bool { return slices.Contains(except, p) })
}
