//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

const (
	loadInterval = 100 * time.Millisecond
	loadTimeout  = 20 * time.Second
	loadFileSize = 32 << 10
)

// loadRequest sends request number i to a peer.
type loadRequest func(ctx context.Context, p *fixture.Peer, i int) error

type loadResult struct {
	begun, ended time.Time
	err          error
}

type loadResults []loadResult

// startLoad sends requests to the peers in turn, at a fixed rate, so that a stalled request does not hide later ones.
// The function waits for the end.
func startLoad(b *testing.B, peers []*fixture.Peer, length time.Duration, request loadRequest) func() loadResults {
	results, begun := make(loadResults, length/loadInterval), time.Now()
	var running sync.WaitGroup
	b.Cleanup(running.Wait)
	running.Go(func() {
		for i := range results {
			pause(b.Context(), time.Until(begun.Add(time.Duration(i)*loadInterval)))
			running.Go(func() {
				ctx, cancel := context.WithTimeout(b.Context(), loadTimeout)
				defer cancel()
				results[i].begun = time.Now()
				results[i].err = request(ctx, peers[i%len(peers)], i)
				results[i].ended = time.Now()
			})
		}
	})
	return func() loadResults { running.Wait(); return results }
}

// startingAt continues the numbers of an earlier load.
func startingAt(first int, request loadRequest) loadRequest {
	return func(ctx context.Context, p *fixture.Peer, i int) error { return request(ctx, p, first+i) }
}

// p99 returns a latency in milliseconds. A failure counts as loadTimeout.
func (results loadResults) p99() float64 {
	times := make([]time.Duration, len(results))
	for i, r := range results {
		if times[i] = r.ended.Sub(r.begun); r.err != nil {
			times[i] = loadTimeout
		}
	}
	slices.Sort(times)
	return times[(len(times)-1)*99/100].Seconds() * 1000
}

// longestPause returns the longest time without a success, between the starts of the first and the last request.
func (results loadResults) longestPause() (longest time.Duration) {
	last := results[len(results)-1].begun
	times := []time.Time{results[0].begun, last}
	for _, r := range results {
		if r.err == nil && r.ended.Before(last) {
			times = append(times, r.ended)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	for i, at := range times[1:] {
		longest = max(longest, at.Sub(times[i]))
	}
	return longest
}

func (results loadResults) reportFailures(b *testing.B, kind string) {
	failed := slices.DeleteFunc(slices.Clone(results), func(r loadResult) bool { return r.err == nil })
	if b.ReportMetric(float64(len(failed)), kind+"-failures"); len(failed) > 0 {
		last := failed[len(failed)-1]
		b.Logf("the last failed %s began at %.1f s: %v", kind, last.begun.Sub(results[0].begun).Seconds(), last.err)
	}
}

// pinLoad pins a new inline CID, which needs only the log.
func pinLoad(ctx context.Context, p *fixture.Peer, i int) error {
	root, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.IDENTITY}.Sum(fmt.Append(nil, i))
	if err == nil {
		_, err = p.REST.PinPath(ctx, "/ipfs/"+root.String(), api.PinOptions{}, false)
	}
	return err
}

// addLoad adds a new file. Its number is negative, unlike those of storeFiles.
func addLoad(ctx context.Context, p *fixture.Peer, i int) error {
	_, err := addThrough(ctx, p.REST, numberedNoise(-1-i, loadFileSize), api.NewAddParams())
	return err
}

// readLoad stores files and returns a request that checks one. Their number is prime, and so large that
// a file has left a peer's read cache when that peer reads it again.
func readLoad(b *testing.B, d *fixture.Deployment) loadRequest {
	roots := storeFiles(b, d, 101, loadFileSize)
	return func(ctx context.Context, p *fixture.Peer, i int) error {
		i %= len(roots)
		file, err := p.REST.ReadFile(ctx, "/ipfs/"+roots[i].String(), 0, 0)
		if err != nil {
			return err
		}
		defer file.Close()
		got, err := io.ReadAll(file)
		if want, _ := io.ReadAll(numberedNoise(i, loadFileSize)); err == nil && !bytes.Equal(got, want) {
			b.Errorf("%s returned wrong bytes for %s", p.Name, roots[i])
		}
		return err
	}
}

// storeFiles adds n files through all peers, and waits until each has two copies.
func storeFiles(b *testing.B, d *fixture.Deployment, n int, size int64) []api.Cid {
	roots := make([]api.Cid, n)
	var adds errgroup.Group
	adds.SetLimit(2 * len(d.Peers))
	for i := range roots {
		adds.Go(func() (err error) {
			roots[i], err = addThrough(b.Context(), d.Peers[i%len(d.Peers)].REST, numberedNoise(i, size), api.NewAddParams())
			return err
		})
	}
	if err := adds.Wait(); err != nil {
		b.Fatal(err)
	}
	eventually(b, time.Minute, "two copies of each file", func(context.Context) error {
		if copies := newCopies(b, d.Peers, api.StatusPinned, map[string]bool{}); copies < 2*n {
			return fmt.Errorf("%d files have %d", n, copies)
		}
		return nil
	})
	return roots
}
