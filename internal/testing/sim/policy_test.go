package sim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// policy sends one policy request to a running member.
func (c *Cluster) policy(req api.PolicyRequest) (out api.PolicyChange, err error) {
	running := c.members()
	if len(running) == 0 {
		return out, errNoPeer
	}
	err = c.Use(running[0], time.Minute, func(ctx context.Context, via *cluster.Cluster) (err error) {
		out, err = via.Policy(ctx, req)
		return err
	})
	return out, err
}

// New defaults give pins a third replica while the leader crashes repeatedly. Each pin changes
// once, and pins that explicitly asked for two replicas do not.
func TestNewDefaultsUnderFaults(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		const pins, asked = 90, 5 // more than are moved at once
		c.until("all to know what a pin inherits", func() error {
			for _, version := range c.enabledVersions() {
				if version < state.CommandVersion {
					return fmt.Errorf("they agreed on version %d", version)
				}
			}
			return nil
		})
		for i := range pins + asked {
			options := api.PinOptions{}
			if i >= pins {
				options = replicas(1, 2)
			}
			c.Pin(c.Leader(), drained+i, options)
		}
		c.AwaitSettled()
		for _, p := range c.Peers() {
			p.Stop()
			p.config.ReplicationMin, p.config.ReplicationMax, p.config.RepairRate = 2, 3, 10
			c.Start(p)
		}
		stop := c.watchCopies(pins, 2)
		since := c.Leader().proc.Load().daemon.Pinset().Applied()
		c.until("the defaults to be applied", func() error {
			out, err := c.policy(api.PolicyRequest{Begin: true})
			if err == nil && !out.Running {
				err = fmt.Errorf("%+v", out)
			}
			return err
		})
		rng := c.newRand()
		for range 3 {
			time.Sleep(time.Duration(rng.Int64N(int64(2 * time.Second))))
			p := c.Leader()
			p.Crash(50)
			c.Start(p)
		}
		c.until("all pins to follow", func() error {
			out, err := c.policy(api.PolicyRequest{})
			if err == nil && out.Running {
				err = errors.New("it runs")
			}
			return err
		})
		stop()
		c.AwaitSettled()
		for i := range pins + asked {
			want := 3
			if i >= pins {
				want = 2
			}
			if holders := c.Allocations(drained + i); len(holders) != want || c.copies(drained+i) != want {
				t.Errorf("pin %d is on %v, %d copies are intact", i, holders, c.copies(drained+i))
			}
		}
		changes, known := c.Leader().proc.Load().daemon.Pinset().Changes(since)
		if !known || len(changes) != pins {
			t.Errorf("%d changes (%v) of %d pins", len(changes), known, pins)
		}
	})
}
