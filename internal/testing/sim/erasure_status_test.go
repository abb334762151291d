package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func (f shardedFile) wantExplanation(ctx context.Context, id api.Cid, text string) {
	f.t.Helper()
	if e, err := f.users.Explain(ctx, id); err != nil || !strings.Contains(e.Summary, text) {
		f.t.Errorf("the explanation %q lacks %q: %v", e.Summary, text, err)
	}
}

// wantContent checks that usage and lineage show the file, and no parity or manifest.
func (f shardedFile) wantContent(ctx context.Context) api.Usage {
	f.t.Helper()
	usage, err := f.users.Usage(ctx, api.PinFilter{})
	if err != nil || usage.Content != (api.Amount{Pins: 1, Blocks: 33, Bytes: f.pin.Sharding.Bytes}) || usage.PinsLeftOut != 0 {
		f.t.Errorf("usage of %d bytes: %+v, %v", f.pin.Sharding.Bytes, usage, err)
	}
	below := everyItem(f.Cluster, f.users.Below(ctx))
	if above, err := f.users.Above(ctx, below); err != nil || !slices.Equal(above, slices.Repeat([]api.Cid{f.pin.Cid}, 32)) {
		f.t.Errorf("the pins above the %d indirect ones: %v, %v", len(below), above, err)
	}
	return usage
}

// wantAlerts checks the names of the alerts that name the pin.
func (f shardedFile) wantAlerts(want ...string) {
	f.t.Helper()
	var got []string
	for _, alert := range f.via.Alerts() {
		if strings.Contains(alert.Message, f.pin.Cid.String()) {
			got = append(got, alert.Name)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		f.t.Errorf("want the alerts %q: %+v", want, f.via.Alerts())
	}
}

func TestErasureStatusShowsOnePin(t *testing.T) {
	tags := func(c *config.Config) {
		c.Tags = map[string]string{"zone": fmt.Sprint(c.PeerName > "peer1"), "host": c.PeerName}
	}
	withCodedFile(t, "a", "3+2", tags, func(ctx context.Context, f shardedFile) {
		root, size := f.pin.Cid.String(), f.pin.Sharding.Bytes
		if status := f.wantStatus(ctx, 3, api.StatusPinned).Info().Sharding; int(status.Stripes)*5 != len(f.shards) {
			t.Errorf("%d shards: %+v", len(f.shards), status)
		}
		if stored := f.wantContent(ctx).Copies.Bytes; stored < size*5/3 || stored > size*2 {
			t.Errorf("%d bytes take %d", size, stored)
		}
		if a, _ := f.Leader().proc.Load().daemon.Pinset().Namespace("a"); a.Usage != (api.NamespaceUsage{Pins: 1, Bytes: size}) {
			t.Errorf("the quota counts %+v for %d bytes", a.Usage, size)
		}
		f.wantExplanation(caller.Self(ctx), f.pin.Cid, "2 more peer failures; does not survive the loss of zone=true; survives the loss of any one host")
		f.wantExplanation(caller.Self(ctx), f.shards[0].Stripe.Shards[3], "parity shard 1 of a 3+2 stripe with 5 of 5 shards")
		reader := api.WithCaller(ctx, api.Caller{Namespace: "a", Token: "reader", Scopes: api.NewScopes(api.ScopeRead)})
		if e, err := f.users.Explain(reader, f.pin.Cid); err != nil || !strings.Contains(e.Summary, "survives 2") || strings.Contains(e.Summary, "zone") {
			t.Errorf("a tenant's explanation: %q, %v", e.Summary, err)
		}
		f.wantShardsShown(reader, false)
		f.wantShardsShown(caller.Self(ctx), true)
		f.awaitEvents("pin.pinned,pin.failed", func(e api.Event) string { return e.Cid.String() }, "pin.pinned "+root)
	})
}

func TestErasureStatusAsPeersFail(t *testing.T) {
	slow.Test(t)
	withCodedFile(t, api.DefaultNamespace, "4+1", nil, func(ctx context.Context, f shardedFile) {
		down := slices.DeleteFunc(slices.Clone(f.Peers()), func(p *Peer) bool { return p == f.Leader() || f.pin.AllocatedTo(p.ID) })[:2]
		down[0].Crash(0)
		time.Sleep(2 * time.Minute)
		status := f.wantStatus(ctx, 1, api.StatusPinned)
		if s := status.Info().Sharding; status.Service() != api.ServicePinning || status.Failed+status.Unreachable > 0 || s.Degraded != s.Stripes || s.Unavailable > 0 {
			t.Errorf("degraded: %s, %+v, %+v", status.Service(), s, status.Info())
		}
		f.wantContent(ctx)
		f.wantAlerts(api.AlertReplicas)

		down[1].Crash(0)
		time.Sleep(2 * time.Minute)
		status = f.wantStatus(ctx, 0, api.StatusError)
		for _, text := range []string{status.Info().Sharding.Worst[0].String(), down[0].Name, down[1].Name, "bring back"} {
			if status.Service() == api.ServiceFailed || !strings.Contains(status.Problem(), text) {
				t.Errorf("%s: %q lacks %q", status.Service(), status.Problem(), text)
			}
		}
		f.wantAlerts(api.AlertLastCopy, api.AlertReplicas)

		f.Start(down...)
		time.Sleep(time.Minute)
		f.wantStatus(ctx, 2, api.StatusPinned)
		f.wantAlerts()
	})
}

func TestErasureStatusAfterRecover(t *testing.T) {
	withCodedFile(t, api.DefaultNamespace, "4+1", nil, func(ctx context.Context, f shardedFile) {
		holder := f.Peers()[slices.IndexFunc(f.Peers(), func(p *Peer) bool { return p.Disk.Has(f.leaf.Cid) })]
		holder.Disk.Lose(f.leaf.Cid)
		holder.Disk.SetCapacity(1)
		_, err := f.users.Recover(ctx, f.pin.Cid, false)
		f.must(err)
		time.Sleep(3 * time.Minute)
		f.wantAlerts(api.AlertReplicas) // not stuck: the stripe can be read
		f.wantStatus(ctx, 1, api.StatusPinned)

		holder.Disk.SetCapacity(1 << 40)
		_, err = f.users.Recover(ctx, f.pin.Cid, false)
		f.must(err)
		if time.Sleep(20 * time.Second); !holder.Disk.Has(f.leaf.Cid) {
			t.Error("the lost block of a shard was not rebuilt")
		}
		f.wantStatus(ctx, 2, api.StatusPinned)
		f.wantContent(ctx)
	})
}

func TestErasureStatusAfterTheTrash(t *testing.T) {
	withCodedFile(t, "a", "3+2", nil, func(ctx context.Context, f shardedFile) {
		_, err := f.users.UpdateNamespace(caller.Self(ctx), "a", api.NamespaceChange{TrashSeconds: new(uint64(3600))})
		f.must(err)
		_, err = f.users.Unpin(ctx, api.UnpinRequest{Cid: f.pin.Cid})
		f.must(err)
		time.Sleep(time.Minute)
		entries, err := f.Leader().proc.Load().daemon.Pinset().ClaimsOn(f.pin.Cid.Cid)
		if err != nil || len(entries) != 1 {
			t.Fatalf("the trash has %+v: %v", entries, err)
		}
		_, err = ops.RestoreEntries.Call(ctx, f.via.Operations(), []ops.TrashRef{{ID: entries[0].ID, TrashedMicros: entries[0].Created.UnixMicro()}})
		f.must(err)
		time.Sleep(10 * time.Second)
		if now := f.wantStatus(ctx, 3, api.StatusPinned).Info().Sharding; now.Layout != f.pin.Sharding.Layout || now.Next != nil {
			t.Errorf("restored as %+v", now)
		}
	})
}
