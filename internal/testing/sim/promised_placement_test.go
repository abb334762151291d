package sim

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func TestPlacementKeepsLessOnlyWithTheRight(t *testing.T) {
	simulate(t, Options{Peers: 5, Configure: taggedInTurn("zone", "abbbc")}, func(c *Cluster) {
		d := c.newMovedDAG().store(replicas(1, 3))
		require := func(tag string, scope api.Scope, want api.Code) {
			options, by := replicas(1, 3), api.Caller{Token: "t", Scopes: api.NewScopes(api.ScopePin, scope)}
			options.Require = []string{tag}
			d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
				result, err := via.Pin(api.WithCaller(ctx, by), api.PinRequest{Cid: d.root, Options: options})
				if api.CodeOf(err) != want || err == nil && len(result.Pin.Require) == 0 {
					t.Errorf("%s with the scope %s: %+v, %v", tag, scope, result, err)
				}
				return nil
			})
		}
		require("zone=a", api.ScopeRead, api.CodeForbidden)
		d.expectWhole(3)
		require("zone=b", api.ScopeRead, "") // it costs no copy
		require("zone=a", api.ScopeUnpin, "")
		d.expectWhole(1)
	})
}

func TestCustomerDoesNotDecideTheSpread(t *testing.T) {
	simulate(t, Options{Peers: 3, Configure: func(c *config.Config) { c.SpreadBy = []string{"zone"} }}, func(c *Cluster) {
		d := c.withCustomers()
		d.pinIn("b", api.PinOptions{SpreadBy: []string{"zone"}})
		d.pinIn(api.DefaultNamespace, api.PinOptions{SpreadBy: []string{"region"}})
		if root, _ := d.stored(); fmt.Sprint(root.SpreadBy) != "[region]" {
			t.Errorf("the pin is spread by %v", root.SpreadBy)
		}
	})
}

func TestPlacementKeepsTheCopyOfAHolderThatIsDown(t *testing.T) {
	simulate(t, Options{Peers: 3, Configure: taggedInTurn("zone", "abc")}, func(c *Cluster) {
		options := replicas(1, 3)
		options.Protect = true
		d, down := c.newMovedDAG().store(options), c.Follower()
		down.Crash(0)
		time.Sleep(15 * time.Minute)
		defer c.Start(down)
		for _, tag := range []string{"zone=a", "zone=b", "zone=c"} {
			options.Avoid = []string{tag}
			d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
				if _, err := via.Pin(ctx, api.PinRequest{Cid: d.root, Options: options}); api.CodeOf(err) != api.CodeProtected {
					t.Errorf("the protected pin avoids %s: %v", tag, err)
				}
				return nil
			})
		}
	})
}

// Only one peer has the tag that default requires. The other namespace gets its copies when that claim has gone.
func TestTagsBindTheCopiesOfAnotherNamespace(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4, Configure: taggedInTurn("disk", "abbb")}, func(c *Cluster) {
		d, tagged := c.withCustomers(), replicas(1, 2)
		tagged.Require = []string{"disk=a"}
		d.pinIn(api.DefaultNamespace, tagged)
		d.expectWhole(1)
		d.pinIn("a", replicas(1, 2))
		time.Sleep(5 * time.Minute)
		if root, _ := d.stored(); len(root.Allocations) != 1 || root.ReplicationFactorMin != 2 { // so repair raises an alert
			t.Errorf("the shared pin is %+v", root)
		}
		d.unpinIn(api.DefaultNamespace)
		time.Sleep(5 * time.Minute)
		d.expectWhole(2)
	})
}
