package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
)

// importTarget is the part of a running peer's pinset that an import of pins uses.
type importTarget struct {
	importer.Pinset
	peer admin.Importer
}

func (t importTarget) Tenants(ctx context.Context) (importer.TenantsResult, error) {
	return t.peer.Tenants(ctx)
}

func (t importTarget) Dump(ctx context.Context, _ string, begin func(uint64) error, each func(backup.Record) error) ([]string, error) {
	return nil, backup.Dump(ctx, t.peer.Pinset, time.Now(), begin, each)
}

func (t importTarget) Import(ctx context.Context, lines *importer.Lines) (importer.ImportResult, error) {
	return t.peer.Import(ctx, lines, nil)
}

// reimport exports the pinset, unpins the DAG, and imports it as if some peers had had other IDs.
func (d movedDAG) reimport(renamed []*Peer) {
	var export strings.Builder
	out := backup.NewWriter(&export)
	d.must(errors.Join(backup.Dump(context.Background(), d.pinset(), time.Now(), func(uint64) error { return nil }, out.WriteRecord), out.End()))
	for d.unpinRoot(); d.pinset().ShardCount() > 0; {
		time.Sleep(5 * time.Second)
	}
	text := export.String()
	for _, p := range renamed {
		text = strings.ReplaceAll(text, p.ID.String(), blocks.NewBlock([]byte(p.Name)).Cid().String())
	}
	d.must(d.Use(d.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		in := importer.New(strings.NewReader(text), importer.Options{Log: io.Discard})
		d.must(in.Check())
		d.must(in.Plan(ctx, importTarget{peer: admin.Importer{Cluster: via, Pinset: d.pinset()}}))
		return in.Apply(ctx)
	}))
}

func TestImportedStripesBecomeComplete(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.newMovedDAG().store(api.PinOptions{Erasure: "2+1", ShardSize: 512 << 10})
		before, _ := d.stored()
		for renamed := 1; renamed <= 3; renamed++ {
			d.reimport(c.Peers()[:renamed])
			d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
				time.Sleep(5 * time.Second)
				info, err := via.Status(ctx, d.root, false)
				if s := info.Sharding; s == nil || !s.Complete() || s.Survives != 1 || s.Erasure != "2+1" || (s.Layout == before.Sharding.Layout) != (renamed < 3) {
					return fmt.Errorf("with %d unknown holders: %+v: %w", renamed, s, err)
				}
				return nil
			})
			c.AwaitSettled()
		}
	})
}
