package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// benchResult is the result of one benchmark.
type benchResult struct {
	Name      string  `json:"name"`
	Clients   int     `json:"clients"`
	Count     int     `json:"count"`           // number of operations
	Bytes     uint64  `json:"bytes,omitempty"` // content size
	Seconds   float64 `json:"seconds"`
	PerSecond float64 `json:"per_second"`       // operations per second
	P50       float64 `json:"p50_ms,omitempty"` // latency of one operation; unset for streamed results
	P99       float64 `json:"p99_ms,omitempty"`
	Max       float64 `json:"max_ms"` // longest operation, or longest gap between streamed results
}

func writeBench(w io.Writer, r benchResult) {
	fmt.Fprintf(w, "%s: %d in %.2f s with %s: %.0f/s, ", r.Name, r.Count, r.Seconds,
		english.Plural(r.Clients, "client", ""), r.PerSecond)
	if r.P50 > 0 {
		fmt.Fprintf(w, "p50 %.2f ms, p99 %.2f ms, max %.1f ms", r.P50, r.P99, r.Max)
	} else {
		fmt.Fprintf(w, "longest gap between results %.1f ms", r.Max)
	}
	if r.Bytes > 0 {
		fmt.Fprintf(w, ", %.1f MB/s", float64(r.Bytes)/r.Seconds/1e6)
	}
	fmt.Fprintln(w)
}

// benchTTL is the lifetime of benchmark pins, in case the benchmark is killed before it removes them.
const benchTTL = time.Hour

// benchExpiry returns the expiry time of benchmark pins, or zero with --keep.
func (p *program) benchExpiry(c *cli.Context) time.Time {
	if c.Bool("keep") {
		return time.Time{}
	}
	return p.now(c).Add(benchTTL)
}

func benchCommand(p *program) *cli.Command {
	seed := &cli.Uint64Flag{Name: "seed", Value: uint64(time.Now().UnixNano()), DefaultText: "the current time",
		Usage: "random seed for the generated content"}
	keep := &cli.BoolFlag{Name: "keep",
		Usage: "keep the benchmark's pins; otherwise they are removed, or expire (by default within an hour) if the command is killed"}
	return group("bench", "Benchmark a running cluster",
		&cli.Command{
			Name:  "pins",
			Usage: "Measure how many single pin requests the cluster accepts per second",
			Description: "The pinned CIDs are generated and no node has their content, so the peers search for it until the pins are removed. " +
				"Do not run this on a production cluster.",
			Flags: []cli.Flag{
				&cli.IntFlag{Name: "count", Value: 10_000, Usage: "`NUMBER` of pins"},
				&cli.IntFlag{Name: "clients", Value: 64, Usage: "`NUMBER` of concurrent requests"}, seed, keep},
			Action: p.benchPins,
		},
		&cli.Command{
			Name:  "bulk",
			Usage: "Measure how many pins per second the cluster accepts in one bulk request (not for production clusters)",
			Flags: []cli.Flag{
				&cli.IntFlag{Name: "count", Value: 200_000, Usage: "`NUMBER` of pins"}, seed, keep},
			Action: p.benchBulk,
		},
		&cli.Command{
			Name:  "add",
			Usage: "Measure how fast the cluster adds one generated file",
			Flags: append([]cli.Flag{
				&cli.StringFlag{Name: "size", Value: "1GiB", Usage: "`SIZE` of the file"}, seed, keep}, pinFlags("mode", "max-size")...),
			Action: p.benchAdd,
		})
}

func (p *program) benchPins(c *cli.Context) error {
	count, clients := c.Int("count"), c.Int("clients")
	if count < 1 || clients < 1 {
		return usagef("--count and --clients must be at least 1")
	}
	ids := make([]api.Cid, count)
	for i := range ids {
		ids[i] = syntheticCid(c.Uint64("seed"), uint64(i))
	}
	options := api.PinOptions{Name: "bench", ExpireAt: p.benchExpiry(c)}
	result, err := measure("pins accepted", count, clients, func(i int) error {
		_, err := p.cluster.Pin(c.Context, ids[i], options)
		return err
	})
	err = printResult(&p.Screen, result, err, writeBench)
	if !c.Bool("keep") {
		err = cmp.Or(err, unpinAll(context.WithoutCancel(c.Context), p.cluster, ids, false))
	}
	return err
}

// benchBulk measures one bulk write. Lines are committed in chunks, so only the longest gap between
// results is meaningful, not the percentiles.
func (p *program) benchBulk(c *cli.Context) error {
	count, seed := c.Int("count"), c.Uint64("seed")
	if count < 1 {
		return usagef("--count must be at least 1")
	}
	options := api.PinOptions{Name: "bench", ExpireAt: p.benchExpiry(c)}
	lines := func(unpin bool) iter.Seq[api.BulkLine] {
		return func(yield func(api.BulkLine) bool) {
			for i := range count {
				line := api.BulkLine{Cid: syntheticCid(seed, uint64(i)), Unpin: unpin}
				if !unpin {
					line.Options = options
				}
				if !yield(line) {
					return
				}
			}
		}
	}
	next, stop := iter.Pull2(p.cluster.Bulk(c.Context, lines(false), ""))
	defer stop()
	result, err := measure("pins accepted in bulk", count, 1, func(int) error {
		got, err, ok := next()
		switch {
		case !ok:
			return api.Errorf(api.CodeInternal, "the peer returned fewer results than lines were sent")
		case err != nil:
			return err
		case got.Err != nil:
			return got.Err
		}
		return nil
	})
	result.P50, result.P99 = 0, 0
	err = printResult(&p.Screen, result, err, writeBench)
	if !c.Bool("keep") {
		for _, failed := range p.cluster.Bulk(context.WithoutCancel(c.Context), lines(true), "") {
			err = cmp.Or(err, failed) // per-line errors are ignored: a pin may be absent
		}
	}
	return err
}

// measure calls op for 0 to count-1 from the given number of goroutines. It stops at the first error.
func measure(name string, count, clients int, op func(int) error) (benchResult, error) {
	var next atomic.Int64
	var failed atomic.Pointer[error]
	took := make([]time.Duration, count)
	var workers sync.WaitGroup
	began := time.Now()
	for range min(clients, count) {
		workers.Go(func() {
			for failed.Load() == nil {
				i := int(next.Add(1)) - 1
				if i >= count {
					return
				}
				start := time.Now()
				if err := op(i); err != nil {
					failed.Store(&err)
					return
				}
				took[i] = time.Since(start)
			}
		})
	}
	workers.Wait()
	elapsed := time.Since(began)
	if err := failed.Load(); err != nil {
		return benchResult{}, *err
	}
	slices.Sort(took)
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	return benchResult{Name: name, Clients: clients, Count: count, Seconds: elapsed.Seconds(),
		PerSecond: float64(count) / elapsed.Seconds(), P50: ms(took[count/2]), P99: ms(took[count*99/100]), Max: ms(took[count-1])}, nil
}

// unpinAll removes the pins, ignoring those that do not exist. force overrides protection.
func unpinAll(ctx context.Context, cluster *client.Client, ids []api.Cid, force bool) error {
	_, err := measure("unpin", len(ids), 64, func(i int) error {
		_, err := cluster.UnpinPath(ctx, ids[i].String(), client.UnpinOptions{Force: force})
		if api.CodeOf(err) == api.CodeNotFound {
			return nil
		}
		return err
	})
	return err
}

// syntheticCid returns a deterministic CID whose content no node stores.
func syntheticCid(seed, i uint64) api.Cid {
	var content [16]byte
	binary.BigEndian.PutUint64(content[:], seed)
	binary.BigEndian.PutUint64(content[8:], i)
	sum := sha256.Sum256(content[:])
	digest, err := multihash.Encode(sum[:], multihash.SHA2_256)
	if err != nil {
		return api.Cid{} // cannot happen: the digest has the right length for SHA-256
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

func (p *program) benchAdd(c *cli.Context) error {
	size, err := syntax.Size(c.String("size"))
	if err != nil {
		return usagef("--size: %v", err)
	}
	if size == 0 {
		return usagef("invalid --size %q; use a size such as 1GiB", c.String("size"))
	}
	params := api.NewAddParams()
	if params.PinOptions, err = p.pinOptions(c); err != nil {
		return err
	}
	if params.ExpireIn = c.Duration("expire-in"); params.ExpireIn == 0 && !c.Bool("keep") {
		params.ExpireIn = benchTTL
	}
	var root api.Cid
	seed := c.Uint64("seed")
	result, err := measure("add", 1, 1, func(int) error {
		var key [32]byte
		binary.BigEndian.PutUint64(key[:], seed)
		content := io.LimitReader(rand.NewChaCha8(key), int64(size))
		return p.cluster.AddPaths(c.Context, client.Files{Paths: []string{"-"}, Stdin: content}, params,
			func(out api.AddedOutput) error {
				if out.Cid.Defined() {
					root = out.Cid
				}
				return nil
			})
	})
	result.Bytes = size
	err = printResult(&p.Screen, result, err, writeBench)
	if !c.Bool("keep") && root.Defined() {
		err = cmp.Or(err, unpinAll(context.WithoutCancel(c.Context), p.cluster, []api.Cid{root}, params.Protect))
	}
	return err
}
