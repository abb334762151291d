package sim

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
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
		c.InjectFaults(2)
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
