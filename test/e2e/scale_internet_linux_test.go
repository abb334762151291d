//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// busyLookups take their time in the router, which unlike a dozen DHT servers can delay any number at once.
// The providers announce nothing in the DHT, so a hit takes 2 s and a miss 8 s.
var busyLookups = fixture.Lookups{RouterHit: 2 * time.Second, RouterMiss: 8 * time.Second}

// startIndexedProvider starts a Kubo with directories of four random files of 4 KiB. The router knows their roots.
func startIndexedProvider(b *testing.B, d *fixture.Deployment, seed, pins int) (*fixture.Kubo, []string) {
	k := d.StartKubo(fmt.Sprint("provider", seed), `{"Bootstrap": [], "Routing": {"Type": "none"}, "Provide": {"Enabled": false}}`)
	random, data := rand.NewChaCha8([32]byte{byte(seed)}), make([]byte, 4096)
	for i := range 4 * pins {
		dir := filepath.Join(k.Home, "content", fmt.Sprint(i/4))
		_, _ = random.Read(data) // never fails
		if err := os.MkdirAll(dir, 0o700); err != nil {
			b.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), data, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	roots := strings.Fields(k.Shell(`ipfs refs $(ipfs add -r -Q content)`))
	if len(roots) != pins {
		b.Fatalf("%d roots, want %d", len(roots), pins)
	}
	d.Internet.Router.Provide(k.Addr, roots...)
	return k, roots
}

func bulkPin(b *testing.B, rest *client.Client, roots []string, options api.PinOptions) {
	var lines []api.BulkLine
	for i, root := range roots {
		id, err := api.DecodeCid(root)
		if err != nil {
			b.Fatal(err)
		}
		lines = append(lines, api.BulkLine{Line: i + 1, Cid: id, Options: options})
	}
	for result, err := range rest.Bulk(b.Context(), slices.Values(lines), "") {
		if err != nil || result.Err != nil {
			b.Fatal(err, result.Err)
		}
	}
}

// timePins returns the seconds from the request until that many of the pins have a copy.
func timePins(b *testing.B, rest *client.Client, roots []string, live int, limit time.Duration) float64 {
	count := func(ctx context.Context) (uint64, error) {
		return rest.CountStatuses(ctx, api.StatusQuery{Filter: api.StatusPinned})
	}
	before, err := count(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	began := time.Now()
	bulkPin(b, rest, roots, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
	eventually(b, limit, "the live pins", func(ctx context.Context) error {
		pause(ctx, min(time.Since(began)/50, time.Second))
		pinned, err := count(ctx)
		if err == nil && int(pinned-before) < live {
			err = fmt.Errorf("%d of %d are pinned", pinned-before, live)
		}
		return err
	})
	return time.Since(began).Seconds()
}

// timeKuboPins returns the seconds until a new Kubo has the live roots. It works on ten pins at a time, and
// gives up on a dead one after the time of a lookup that misses.
func timeKuboPins(b *testing.B, d *fixture.Deployment, name string, roots []string, dead map[string]bool) float64 {
	k := d.StartKubo(name, `{"Provide": {"Strategy": "roots"}}`)
	defer k.Kill()
	began := time.Now()
	var next, last atomic.Int64
	var pinners sync.WaitGroup
	for range 10 {
		pinners.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(roots); i = int(next.Add(1)) - 1 {
				limit := time.Minute
				if dead[roots[i]] {
					limit = busyLookups.RouterMiss
				}
				response, err := k.HTTP.Post(fmt.Sprintf("http://127.0.0.1:5001/api/v0/pin/add?arg=%s&timeout=%s", roots[i], limit), "", nil)
				if err != nil {
					b.Error(err)
					return
				}
				_, _ = io.Copy(io.Discard, response.Body) // the pins are checked afterwards
				response.Body.Close()
				if !dead[roots[i]] {
					last.Store(int64(time.Since(began)))
				}
			}
		})
	}
	pinners.Wait()
	pinned := strings.Fields(k.Run("ipfs", "pin", "ls", "-q", "--type", "recursive"))
	for _, root := range roots {
		if !dead[root] && !slices.Contains(pinned, root) {
			b.Fatalf("Kubo has not pinned %s", root)
		}
	}
	return time.Duration(last.Load()).Seconds()
}

// BenchmarkPinsFromTheInternet makes 1,000 pins of five providers, one of which has left, in random order and with one
// copy. It reports the time for the live ones, and its ratio to Kubo's. Kubo is also timed without the dead ones.
func BenchmarkPinsFromTheInternet(b *testing.B) {
	d := deployOnInternet(b, fixture.Options{Lookups: busyLookups})
	var roots []string
	dead := map[string]bool{}
	for i := range 5 {
		k, own := startIndexedProvider(b, d, i, int(envNumber(b, "BENCH_PINS", 1000))/5)
		if roots = append(roots, own...); i == 0 {
			k.Kill()
			k.CutOff()
			for _, root := range own {
				dead[root] = true
			}
		}
	}
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(roots), func(i, j int) { roots[i], roots[j] = roots[j], roots[i] })
	live := slices.DeleteFunc(slices.Clone(roots), func(root string) bool { return dead[root] })
	kubo, kuboLive := timeKuboPins(b, d, "kubo", roots, dead), timeKuboPins(b, d, "kubo-live", live, nil)
	b.Logf("Kubo took %.1f s, and %.1f s without the dead pins", kubo, kuboLive)
	cluster := timePins(b, d.Peers[0].REST, roots, len(live), startTime)
	b.ReportMetric(cluster, "cluster-s")
	b.ReportMetric(kubo, "kubo-s")
	b.ReportMetric(kuboLive, "kubo-without-dead-s")
	b.ReportMetric(cluster/kubo, "ratio")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkPinBesideDeadCIDs times a customer's pin alone, and then beside another's 10,000 CIDs that nobody provides.
// Each pin has a new provider, and so needs a lookup. It reports the medians of three, and the worst.
func BenchmarkPinBesideDeadCIDs(b *testing.B) {
	const rounds = 3
	d := deployOnInternet(b, fixture.Options{Lookups: busyLookups})
	rest := d.Peers[0].REST
	for _, name := range []string{"live", "dead"} {
		d.Peers[0].Run("cluster-ctl", "namespace", "create", name)
	}
	var roots, absent []string
	for i := range 2 * rounds {
		_, own := startIndexedProvider(b, d, i, 1)
		roots = append(roots, own...)
	}
	for i := range envNumber(b, "BENCH_PINS", 10_000) {
		absent = append(absent, rawCid(b, 74, i).String())
	}
	timeEach := func(roots []string, gap time.Duration) (seconds []float64) {
		for _, root := range roots {
			pause(b.Context(), gap)
			seconds = append(seconds, timePins(b, rest.In("live"), []string{root}, 1, time.Minute))
		}
		b.Logf("%.1f s", seconds)
		slices.Sort(seconds)
		return seconds
	}
	alone := timeEach(roots[:rounds], 0)
	bulkPin(b, rest.In("dead"), absent, api.PinOptions{})
	beside := timeEach(roots[rounds:], 10*time.Second)
	b.ReportMetric(alone[rounds/2], "alone-s")
	b.ReportMetric(beside[rounds/2], "beside-s")
	b.ReportMetric(beside[rounds-1], "worst-beside-s")
	b.ReportMetric(beside[rounds/2]/alone[rounds/2], "ratio")
	b.ReportMetric(0, "ns/op")
}
