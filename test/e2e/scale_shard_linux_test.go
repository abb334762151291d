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
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// twoCopies asks for shards of the given size, or for whole copies if it is 0.
func twoCopies(shardSize uint64) api.AddParams {
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 2, 2
	params.Shard, params.ShardSize = shardSize > 0, shardSize
	return params
}

// pinnedHolders waits until all holders of a root have pinned it.
func (c *testCluster) pinnedHolders(root api.Cid) []*testPeer {
	c.samePinset(startTime)
	pin, err := c.alive()[0].rest.Allocation(c.t.Context(), root)
	if err != nil {
		c.t.Fatal(err)
	}
	holders := c.holders(root, max(2, pin.Sharding.RootHolders()))
	eventually(c.t, startTime, "pinned on all holders", func(ctx context.Context) error {
		for _, p := range holders {
			if status, err := p.status(ctx, root); err != nil || status.Status != api.StatusPinned {
				return fmt.Errorf("%s: %+v, %v", p.name, status, err)
			}
		}
		return nil
	})
	return holders
}

// compareForms times the whole form (0) and the sharded form (1) in alternating order, and reports the medians.
func compareForms(b *testing.B, name string, size int64, measure func(form int) time.Duration) {
	var whole, sharded, ratios []float64
	for round := range int(envNumber(b, "BENCH_ROUNDS", 3)) {
		var rate [2]float64
		for _, form := range []int{round % 2, 1 - round%2} {
			rate[form] = float64(size) / 1e6 / measure(form).Seconds()
		}
		whole, sharded, ratios = append(whole, rate[0]), append(sharded, rate[1]), append(ratios, rate[1]/rate[0])
	}
	for unit, values := range map[string][]float64{"-whole-MB/s": whole, "-sharded-MB/s": sharded, "-ratio": ratios} {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], name+unit)
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkShardedAdd adds files to two clusters, whole to one and sharded to the other.
func BenchmarkShardedAdd(b *testing.B) {
	large := int64(envNumber(b, "BENCH_BYTES", 1<<30))
	for _, size := range []int64{large / 4, large} {
		b.Run(fmt.Sprintf("%dMiB", size>>20), func(b *testing.B) {
			clusters, seed := []*testCluster{newClusterOf(b, "", 4, nil), newClusterOf(b, "", 4, nil)}, byte(0)
			compareForms(b, "add", size, func(form int) time.Duration {
				seed++
				began := time.Now()
				root := clusters[form].peers[1].addRandom(seed, size, twoCopies(uint64(form)*api.DefaultShardSize))
				defer clusters[form].pinnedHolders(root)
				return time.Since(began)
			})
			for form, name := range []string{"whole", "sharded"} {
				b.ReportMetric(clusters[form].peers[1].peakMiB(), name+"-peak-MiB")
			}
		})
	}
}

// BenchmarkShardedRead reads a whole and a sharded file through a peer that has no block of either.
func BenchmarkShardedRead(b *testing.B) {
	size, c := int64(envNumber(b, "BENCH_BYTES", 512<<20)), newClusterOf(b, "", 4, nil)
	var roots [2]api.Cid
	for form := range roots {
		roots[form] = c.peers[0].addRandom(byte(form), size, twoCopies(uint64(form)*uint64(size/8)))
		c.pinnedHolders(roots[form])
	}
	reader := c.join("reader", map[string]string{"CLUSTER_IPFS_READ_CACHE": "0"})
	reader.waitReady(startTime)
	c.waitHealthy()
	for _, route := range readRoutes {
		compareForms(b, route, size, func(form int) time.Duration {
			return reader.timeRead(route, roots[form], size)
		})
	}
}

// BenchmarkShardedBitswap lets a Kubo pin content from one holder, of a whole copy or of a sharded pin's root.
func BenchmarkShardedBitswap(b *testing.B) {
	large, kubo := int(envNumber(b, "BENCH_BYTES", 256<<20)), startOutsideNode(b)
	c := newClusterOf(b, "", 6, map[string]string{"CLUSTER_IPFS_ADMIT": kubo.id})
	for _, load := range []struct {
		name        string
		files, size int
	}{{"large", 1, large}, {"4KiB", large >> 16, 4 << 10}} {
		var roots [2]api.Cid
		total := load.files * load.size
		for form := range roots {
			roots[form] = c.peers[0].addRandomTree(kubo.random, load.files, load.size, form*max(total/12, api.MinShardSize))
		}
		compareForms(b, load.name, int64(total), func(form int) time.Duration {
			kubo.connectOnlyTo(c.pinnedHolders(roots[form])[0])
			defer kubo.run(nil, "repo", "gc")
			defer kubo.run(nil, "pin", "rm", roots[form].String())
			began := time.Now()
			kubo.run(nil, "pin", "add", roots[form].String())
			return time.Since(began)
		})
	}
}

// addRandomTree adds a directory with two copies, in shards unless shardSize is 0.
func (p *testPeer) addRandomTree(random *rand.ChaCha8, files, size, shardSize int) api.Cid {
	dir, data := p.t.TempDir(), make([]byte, size)
	for i := range files {
		_, _ = random.Read(data) // cannot fail
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), data, 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
	args := []string{"add", "-r", "-Q", "--rmin", "2", "--rmax", "2"}
	if shardSize > 0 {
		args = append(args, "--shard", "--shard-size", fmt.Sprint(shardSize))
	}
	root, err := api.DecodeCid(strings.TrimSpace(p.mustCtl(time.Minute, append(args, dir)...)))
	if err != nil {
		p.t.Fatal(err)
	}
	return root
}

func (o *outsideNode) connectOnlyTo(p *testPeer) {
	for address := range strings.FieldsSeq(o.run(nil, "swarm", "peers")) {
		o.run(nil, "swarm", "disconnect", address)
	}
	asPeer := kuboUser{o.t, o.bin, o.home, loopback(p.ports.proxy)}
	o.run(nil, "swarm", "connect", strings.Fields(asPeer.run(nil, "id", "--format", "<addrs>"))[0])
}

func (p *testPeer) timeRead(route string, root api.Cid, size int64) time.Duration {
	began := time.Now()
	body := p.openRead(p.t.Context(), route, root)
	defer body.Close()
	if n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, make([]byte, 1<<20)); err != nil || n != size {
		p.t.Fatalf("%s: %d bytes, %v", route, n, err)
	}
	return time.Since(began)
}

// peakMiB returns the most resident memory that the running process has had.
func (p *testPeer) peakMiB() float64 {
	return float64(procField(p.t, fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid), "VmHWM:", 0)) / 1024
}
