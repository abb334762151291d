package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// taggedInTurn gives each new peer the next letter of values as a tag.
func taggedInTurn(tag, values string) func(*config.Config) {
	return func(c *config.Config) {
		c.Tags, values = map[string]string{tag: values[:1]}, values[1:]
	}
}

// crowdedAlert returns a check of whether the alert about crowded stripes names the pin.
func (d stripedDAG) crowdedAlert(want bool) func() error {
	return func() error {
		raised := d.Leader().proc.Load().daemon.Cluster().Alerts()
		if want != slices.ContainsFunc(raised, func(a api.Alert) bool {
			return a.Name == api.AlertPlacement && a.Subject == "stripes" && a.Count == 1 && strings.Contains(a.Message, d.root.String())
		}) {
			return fmt.Errorf("want the alert: %t; got %+v", want, raised)
		}
		return nil
	}
}

// warningOf makes the DAG a coded pin by a pin or a conversion, through a follower.
func (d stripedDAG) warningOf(request string, options api.PinOptions) (warning string) {
	d.must(d.Origin.PutBlocks(context.Background(), d.blocks))
	if request == "convert" {
		d.store(api.PinOptions{Require: options.Require})
	}
	d.on(d.Follower(), func(ctx context.Context, via *cluster.Cluster) error {
		if request == "convert" {
			result, err := ops.Convert.Call(caller.Self(ctx), via.Operations(), ops.ConvertRequest{Cid: d.root, To: ops.ToErasure, Erasure: options.Erasure})
			if warning = result.Warning; err == nil && result.Cid != d.root {
				d.t.Errorf("the conversion returned %+v", result)
			}
			return err
		}
		options.Origins = d.Origin.addresses()
		result, err := via.Pin(ctx, api.PinRequest{Cid: d.root, Options: options})
		warning = result.Warning
		return err
	})
	return warning
}

func TestCrowdedStripesAreReported(t *testing.T) {
	slow.Test(t)
	for _, test := range []struct {
		request, tag, values string
		options              api.PinOptions
		crowded              bool
	}{
		{"pin", "zone", "aabb", askFor("2+1"), true},
		{"convert", "rack", "aabb", askFor("2+1"), true},
		{"pin", "zone", "aabb", askFor("2+2"), false},
		{"convert", "zone", "aabc", askFor("2+1"), false},
		{"pin", "zone", "aaa", askFor("2+1"), false},
		{"pin", "zone", "aaab", api.PinOptions{Erasure: "2+1", Require: []string{"zone=a"}}, false},
	} {
		t.Run(fmt.Sprint(test.request, " ", test.options.Erasure, " in ", test.values), func(t *testing.T) {
			simulate(t, Options{Peers: len(test.values), Configure: taggedInTurn(test.tag, test.values)}, func(c *Cluster) {
				d := stripedDAG{c.newMovedDAG()}
				c.WaitAllUp()
				if warning := d.warningOf(test.request, test.options); strings.Contains(warning, "loss of one "+test.tag) != test.crowded {
					t.Errorf("the warning is %q", warning)
				}
				time.Sleep(time.Minute)
				c.must(d.crowdedAlert(test.crowded)())
			})
		})
	}
}

func TestCrowdedStripesSpreadOverANewZone(t *testing.T) {
	simulate(t, Options{Peers: 4, Configure: taggedInTurn("zone", "aabbc")}, func(c *Cluster) {
		data := newDataset(c.report, "abcdefgh")
		d := stripedDAG{c.newMovedDAG()}
		d.root = data.root
		c.WaitAllUp()
		upload, params := data.upload("unixfs")
		params.PinOptions = askFor("2+1")
		var root api.AddedOutput
		c.must(c.Follower().proc.Load().daemon.Adder().Add(caller.Self(context.Background()), upload, params, func(out api.AddedOutput) error { root = out; return nil }))
		if !strings.Contains(root.Warning, "loss of one zone") {
			t.Errorf("the add returned %+v", root)
		}
		d.within(time.Minute, d.crowdedAlert(true))
		leader := c.Leader()
		leader.Stop()
		c.Start(leader)
		time.Sleep(time.Minute)
		c.must(d.crowdedAlert(true)())
		spare := d.spare()
		d.within(2*time.Minute, d.crowdedAlert(false))
		c.must(d.holds(spare, len(d.shards())/3)())
	})
}
