package sim

import (
	"context"
	"fmt"
	"strings"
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
		require := func(tag string, scope api.Scope) (result api.PinResult) {
			options, by := replicas(1, 3), api.Caller{Token: "t", Scopes: api.NewScopes(api.ScopePin, scope)}
			options.Require = []string{tag}
			d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) (err error) {
				result, err = via.Pin(api.WithCaller(ctx, by), api.PinRequest{Cid: d.root, Options: options})
				return err
			})
			return result
		}
		if warning := require("zone=a", api.ScopeRead).Warning; !strings.Contains(warning, "the scope unpin") {
			t.Errorf("the warning is %q", warning)
		}
		d.expectWhole(3)
		if result := require("zone=b", api.ScopeRead); result.Warning != "" || len(result.Pin.Require) == 0 {
			t.Errorf("a tag that costs no copy has no effect: %+v", result)
		}
		require("zone=a", api.ScopeUnpin)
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
			d.pinAs(d.root, options)
			if root, _ := d.stored(); len(root.Avoid) > 0 {
				t.Errorf("the protected pin avoids %v", root.Avoid)
			}
		}
	})
}

// INV-ISOLATED: only one peer has the tag that default requires.
func TestTagsOfAnotherNamespaceCostNoCopy(t *testing.T) {
	slow.Test(t)
	for copies, options := range map[int]api.PinOptions{2: {Avoid: []string{"disk=c"}}, 3: {Erasure: "2+2"}} {
		t.Run(fmt.Sprint(copies), func(t *testing.T) {
			simulate(t, Options{Peers: 4, Configure: taggedInTurn("disk", "abbb")}, func(c *Cluster) {
				d := c.withCustomers()
				d.pinIn(api.DefaultNamespace, api.PinOptions{Require: []string{"disk=a"}})
				d.expectWhole(1)
				d.pinIn("a", options)
				time.Sleep(5 * time.Minute)
				d.expectWhole(copies)
				d.unpinIn("a")
				time.Sleep(5 * time.Minute)
				d.expectWhole(1)
			})
		})
	}
}
