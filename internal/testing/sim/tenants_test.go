package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// wantActivity checks that the workload got through to everything that it is meant to exercise.
func wantActivity(t *testing.T, w *Tenants) {
	t.Helper()
	for _, outcome := range []string{"pin ok", "pin over_quota", "unpin ok", "replace ok"} {
		if w.Count(outcome) == 0 {
			t.Errorf("no request had the outcome %q", outcome)
		}
	}
}

// Without faults no write is in doubt, so the model allows each claim exactly one fate.
func TestTenants(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		w := c.BeginTenants()
		time.Sleep(30 * time.Second)
		w.End()
		wantActivity(t, w)
	})
}

// Until the last peer is upgraded from command version 7, pins work and namespaces are refused.
// Afterwards the existing pins are the default namespace's claims.
func TestUpgradeToNamespaces(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3, CommandVersion: api.NamespacesSince - 1, TuneConsensus: smallSnapshots}, func(c *Cluster) {
		w := &Workload{Clients: 3, Keys: 5, Each: 1000, Think: time.Second}
		w.Begin(c)
		for i, p := range c.Peers() {
			c.Publish(-1 - i)
			c.Pin(p, -1-i, api.PinOptions{Name: fmt.Sprint("old", i), ReplicationFactorMin: 2, ReplicationFactorMax: 2})
			for _, leader := range c.Peers()[:2] { // one of each release, while there are both
				c.MakeLeader(leader)
				c.wantNoNamespaces()
			}
			p.Stop()
			p.commandVersion = state.CommandVersion
			c.Start(p)
			time.Sleep(10 * time.Second)
		}
		c.until("the newer version", func() error {
			if got := c.enabledVersions(); slices.Min(got) < api.NamespacesSince {
				return fmt.Errorf("it is %v", got)
			}
			return nil
		})
		c.options.CommandVersion = state.CommandVersion // for peers that join
		tenants := c.BeginTenants()
		time.Sleep(20 * time.Second)
		c.InjectFaults("isolate the leader", "lossy links", "failing node", "wrong clock", "crash all")
		w.End()
		tenants.End()
		wantActivity(t, tenants)
	})
}

// wantNoNamespaces checks that every peer refuses the writes that need namespaces.
func (c *Cluster) wantNoNamespaces() {
	c.t.Helper()
	for name, write := range map[string]func(context.Context, *cluster.Cluster) error{
		"namespace": func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.CreateNamespace(ctx, "early", api.NamespaceChange{})
			return err
		},
		"token": func(ctx context.Context, via *cluster.Cluster) error {
			return via.PutAPIToken(ctx, api.StoredToken{Hash: [32]byte{1},
				Token: api.Token{ID: "early", Namespace: api.DefaultNamespace, Scopes: api.NewScopes(api.ScopeRead)}})
		},
		"claim": func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Pin(ctx, api.PinRequest{Cid: Cid(100), Claim: "early"})
			return err
		},
	} {
		for _, p := range c.Peers() {
			if err := c.Use(p, requestTimeout, write); api.CodeOf(err) != api.CodeUnsupported {
				c.t.Errorf("a %s through %s with versions %v: %v", name, p.Name, c.enabledVersions(), err)
			}
		}
	}
}

// A pin that exceeds the byte quota replaces nothing: the customer keeps the old content.
func TestReplacementOverQuota(t *testing.T) {
	const old, next = 0, 1
	simulate(t, three, func(c *Cluster) {
		c.createNamespace(api.Namespace{Name: "small", Quota: api.Quota{MaxBytes: blockBytes * 3 / 2}})
		pin := func(ctx context.Context, via *cluster.Cluster, content int) error {
			_, err := via.Pin(ctx, api.PinRequest{Cid: Cid(content), Claim: "k", Options: api.PinOptions{Origins: c.Origin.addresses()}})
			return err
		}
		c.must(c.Use(c.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
			ctx = api.WithCaller(ctx, api.Caller{Namespace: "small"})
			if err := pin(ctx, via, old); err != nil {
				return err
			}
			time.Sleep(10 * time.Second)
			if err := pin(ctx, via, next); err != nil {
				return err
			}
			_, err := via.Unpin(ctx, api.UnpinRequest{Cid: Cid(old), After: &api.ClaimID{Cid: Cid(next), Key: "k"}})
			return err
		}))
		time.Sleep(10 * time.Second)
		c.Pin(c.Leader(), next, api.PinOptions{}) // completes the content, whose size is then known
		time.Sleep(time.Minute)
		c.must(c.withPinset(c.Leader(), func(pinset *state.Pinset) error {
			kept, err1 := pinset.ClaimsOf("small", Cid(old).Cid)
			waiting, err2 := pinset.ClaimsOf("small", Cid(next).Cid)
			if len(kept) != 1 || len(waiting) != 1 {
				t.Errorf("INV-CLAIM: the namespace has %d claims on the old content and %d on the new, want 1 of each", len(kept), len(waiting))
			}
			return errors.Join(err1, err2)
		}))
	})
}
