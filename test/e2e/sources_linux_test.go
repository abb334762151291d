//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// deployWithSource lists two sources on all peers: a closed port, and the gateway.
func deployWithSource(t testing.TB, limits string, env ...string) (d *fixture.Deployment, source *fixture.SourceGateway) {
	t.Helper()
	d = fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Env: env,
		Prepare: func(d *fixture.Deployment, p *fixture.Peer) {
			if source == nil {
				source = d.StartSourceGateway(limits)
			}
			p.Env = append(p.Env, "CLUSTER_IPFS_SOURCE_GATEWAYS="+source.URL+":81,"+source.URL)
		}})
	return d, source
}

// addToSource adds random files, named 0/0, 0/1 and so on with 100 in a directory, and returns their root.
func addToSource(t testing.TB, source *fixture.SourceGateway, seed byte, files, size int) string {
	t.Helper()
	random, data := rand.NewChaCha8([32]byte{seed}), make([]byte, size)
	for i := range files {
		dir := filepath.Join(source.Home, "content", fmt.Sprint(i/100))
		_, _ = random.Read(data) // never fails
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return source.Shell("ipfs add -r -Q --pin=false content; rm -r content")
}

// TestMoveInFromAGateway follows docs/guides/migrate.md with private peers.
func TestMoveInFromAGateway(t *testing.T) {
	t.Parallel()
	const size = 16 << 20
	d, source := deployWithSource(t, "limit_rate 2m; limit_req zone=all burst=8 nodelay;", "CLUSTER_IPFS_PUBLIC=false")
	defer func() { t.Log(source.Requests()) }()
	requireContent := func(root string) {
		t.Helper()
		export := "ipfs dag export --progress=false " + root + " | sha256sum"
		if d.Peers[0].Shell(strings.Replace(export, "ipfs", localIPFS, 1)) != source.Shell(export) {
			t.Errorf("%s differs", root)
		}
	}
	root := addToSource(t, source, 0, 4, size/4)
	d.Alice.Shell("echo " + root + " >cids.txt; cluster-ctl pin add --from cids.txt --replication 3")
	for _, part := range []int{size / 4, 3 * size / 4} {
		eventually(t, time.Minute, "a part of the download", func(context.Context) error {
			if sent := source.Sent(); sent < part {
				return fmt.Errorf("%d bytes", sent)
			}
			return nil
		})
		source.Cut()
	}
	d.Alice.Shell("cluster-ctl pin add --wait --replication 3 " + root)
	requireContent(root)
	t.Logf("the gateway sent %.2f times the size", float64(source.Sent())/size)
	if source.Sent() >= 2*size {
		t.Error("holders have downloaded separately, or started again after a cut")
	}

	for i, form := range []string{"--shard", "--erasure 2+1"} {
		root := addToSource(t, source, byte(1+i), 120, 10_000)
		before := strings.Count(source.Requests(), " 200 ")
		d.Admin.Shell("cluster-ctl pin add --wait " + form + " " + root)
		if requireContent(root); strings.Count(source.Requests(), " 200 ") > before+10 {
			t.Errorf("%s did not use a CAR", form)
		}
	}

	requireSourceLimits(t, d, source)

	// A limited depth needs single blocks, which exceed the gateway's rate.
	d.Admin.Shell("cluster-ctl pin add --wait --max-depth 2 " + addToSource(t, source, 3, 25, 100))
	if !strings.Contains(source.Requests(), " 429 ") {
		t.Error("no request was throttled")
	}
	for _, p := range d.Peers {
		if shown := p.Log() + p.Run("cluster-service", "config", "show"); strings.Contains(shown, fixture.SourcePassword) || !strings.Contains(shown, source.IP) {
			t.Errorf("the log and settings of %s:\n%s", p.Name, shown)
		}
	}
}

// requireSourceLimits checks that a quota stops a download, and that the gateway is not asked for denied or uploaded content.
func requireSourceLimits(t *testing.T, d *fixture.Deployment, source *fixture.SourceGateway) {
	t.Helper()
	denied, large := addToSource(t, source, 4, 1, 100), addToSource(t, source, 5, 20, 10_000)
	d.Admin.Shell("cluster-ctl deny add --reason test " + denied)
	d.Alice.Shell("(! cluster-ctl pin add " + denied + " 2>&1) | grep denylist")
	private := d.Alice.Shell("echo private >file; cluster-ctl add -Q --wait --replication 1 file")
	d.Alice.Shell("cluster-ctl pin add --wait --replication 3 " + private)
	d.NewCustomer("small", "--max-bytes", "50kB").Shell("(! cluster-ctl pin add --wait " + large + " 2>&1) | grep quota")
	if asked := source.Requests(); strings.Contains(asked, denied) || strings.Contains(asked, private) {
		t.Errorf("the gateway was asked for %s or %s", denied, private)
	}
}

// BenchmarkSourceGateway compares a pin with one copy to curl piped into ipfs dag import, which also pins. A ratio
// above 1 means that the cluster is faster.
func BenchmarkSourceGateway(b *testing.B) {
	for _, rate := range []string{"0", "50m"} { // of each response; 0: unlimited
		b.Run("limit="+rate, func(b *testing.B) {
			d, source := deployWithSource(b, "limit_rate "+rate+";")
			for i, shape := range []struct {
				name        string
				files, size int
			}{{"file", 1, int(envNumber(b, "BENCH_BYTES", 512<<20))}, {"tree", int(envNumber(b, "BENCH_FILES", 10_000)), 4096}} {
				results := map[string][]float64{}
				for round := range int(envNumber(b, "BENCH_ROUNDS", 3)) {
					root := addToSource(b, source, byte(2*round+i), shape.files, shape.size)
					var took [2]float64
					for _, side := range []int{round % 2, 1 - round%2} {
						began := time.Now()
						if side == 0 {
							d.Outside.Shell("curl -fsS '" + source.URL + "/ipfs/" + root + "?format=car' | ipfs dag import")
						} else {
							d.Admin.Shell("cluster-ctl pin add --wait --replication 1 " + root)
						}
						took[side] = time.Since(began).Seconds()
					}
					for unit, value := range map[string]float64{"-kubo-s": took[0], "-cluster-s": took[1], "-ratio": took[0] / took[1]} {
						results[unit] = append(results[unit], value)
					}
				}
				for unit, values := range results {
					slices.Sort(values)
					b.ReportMetric(values[len(values)/2], shape.name+unit)
				}
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}
