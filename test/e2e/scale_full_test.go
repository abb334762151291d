//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// slowSource yields 40 kB a second until stop is closed.
type slowSource struct {
	stop <-chan struct{}
	io.Reader
}

func (s slowSource) Read(p []byte) (int, error) {
	select {
	case <-s.stop:
		return 0, io.EOF
	case <-time.After(100 * time.Millisecond):
		return s.Reader.Read(p[:min(len(p), 4000)])
	}
}

// BenchmarkFullCluster measures how long after a tenth of its pins were removed a full cluster accepts adds again,
// with no operator, beside a slow upload, a dead peer and 2,000 pins of absent CIDs.
func BenchmarkFullCluster(b *testing.B) {
	const fileBytes = 4 << 20
	c := newClusterOf(b, "", 3, map[string]string{"CLUSTER_IPFS_STORAGE_MAX": "400MiB"})
	via, ctx, random := c.leader(), b.Context(), rand.NewChaCha8([32]byte{1})
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 2, 2
	for _, p := range c.peers {
		if p != via {
			p.kill()
			break
		}
	}
	add := func(ctx context.Context) (api.Cid, error) {
		return via.addFrom(ctx, io.LimitReader(random, fileBytes), params)
	}
	eventually(b, time.Minute, "an add without the dead peer", func(ctx context.Context) error { _, err := add(ctx); return err })
	uploading, stop := context.WithCancel(ctx)
	defer stop()
	uploaded := make(chan error, 1)
	go func() {
		source := rand.NewChaCha8([32]byte{2})
		_, err := via.addFrom(ctx, io.MultiReader(io.LimitReader(source, fileBytes), slowSource{uploading.Done(), source}), params)
		uploaded <- err
	}()
	for i := range 2000 {
		absent, _ := cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.SHA2_256}.Sum(fmt.Append(nil, i)) // a known function never fails
		if _, err := via.rest.Pin(ctx, api.NewCid(absent), params.PinOptions); err != nil {
			b.Fatal(err)
		}
	}
	var roots []api.Cid
	root, err := add(ctx)
	for ; err == nil; root, err = add(ctx) {
		roots = append(roots, root)
	}
	if api.CodeOf(err) != api.CodeNoSpace {
		b.Fatalf("after %d adds: %v", len(roots), err)
	}
	for i := 0; i < len(roots); i += 10 {
		if _, err := via.rest.Unpin(ctx, roots[i]); err != nil {
			b.Fatal(err)
		}
	}
	began, accepted := time.Now(), 0
	eventually(b, 10*time.Minute, "three adds", func(ctx context.Context) error {
		for ; accepted < 3; accepted++ { // more than the remains of the refused add would make room for
			if _, err := add(ctx); err != nil {
				pause(ctx, time.Second) // each refused add leaves a batch of garbage on a peer that has room
				return err
			}
		}
		return nil
	})
	b.ReportMetric(time.Since(began).Seconds(), "s-until-adds")
	stop()
	b.Logf("%d files filled the cluster; the slow upload ended with %v", len(roots), <-uploaded)
}
