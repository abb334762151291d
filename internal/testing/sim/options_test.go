package sim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// During a rolling upgrade under load, every peer rejects a newer option until the last one is
// upgraded. After that every option is kept, also across restarts.
func TestOptionsInAMixedCluster(t *testing.T) {
	slow.Test(t)
	every := apitest.EveryOption(t)
	every.Mode, every.ReplicationFactorMin, every.ReplicationFactorMax = api.ModeRecursive, 2, 3
	every.UserAllocations, every.Prefer, every.PinUpdate, every.ExpireAt = nil, nil, api.Cid{}, time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)
	required := func(c *config.Config) { c.Tags = map[string]string{"region": "eu", "disk": "ssd"} }
	simulate(t, Options{Peers: 3, CommandVersion: 1, Configure: required}, func(c *Cluster) {
		w := &Workload{Clients: 3, Keys: 5, Each: 1000, Think: time.Second}
		w.Begin(c)
		ask := func(p *Peer) error {
			return c.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
				_, err := via.Pin(ctx, api.PinRequest{Cid: Cid(100), Options: api.PinOptions{Priority: api.PriorityHigh, Origins: c.Origin.addresses()}})
				return err
			})
		}
		for _, p := range c.Peers() {
			for _, asked := range c.Peers() {
				if err := ask(asked); api.CodeOf(err) != api.CodeUnsupported {
					t.Errorf("before %s was upgraded, %s took a priority: %v", p.Name, asked.Name, err)
				}
			}
			p.Stop()
			p.commandVersion = state.CommandVersion
			c.Start(p)
			time.Sleep(30 * time.Second)
		}
		c.until("a priority", func() error { return ask(c.Follower()) })
		want := c.Pin(c.Follower(), 101, every).Pin
		every.Origins = c.Origin.addresses()
		if !want.Same(every) {
			t.Errorf("stored %+v, want %+v", want.PinOptions, every)
		}
		w.End()
		for _, p := range c.Peers() {
			p.Stop()
			c.Start(p)
		}
		for _, p := range c.Peers() {
			c.until("the pin", func() error {
				pins, err := c.pins(p)
				for _, pin := range pins {
					if pin.Cid == want.Cid && pin.Same(every) {
						return nil
					}
				}
				return errors.Join(fmt.Errorf("%s has %+v", p.Name, pins), err)
			})
		}
	})
}

// Creation times are whole seconds until every peer supports microseconds. Older pins keep them,
// and all peers agree, also after a restart.
func TestCreatedInAMixedCluster(t *testing.T) {
	simulate(t, Options{Peers: 3, CommandVersion: 4}, func(c *Cluster) {
		before := c.Pin(c.Follower(), 1, api.PinOptions{}).Pin
		for _, p := range c.Peers() {
			if at := c.Pin(p, 2, api.PinOptions{}).Pin.Timestamp; at.Nanosecond() != 0 || before.Timestamp.Nanosecond() != 0 {
				t.Errorf("before %s was upgraded, a pin has the time %s", p.Name, at)
			}
			p.Stop()
			p.commandVersion = state.CommandVersion
			c.Start(p)
			time.Sleep(30 * time.Second)
		}
		after, content := api.Pin{}, 2
		c.until("microseconds", func() error {
			content++ // a pin that is repeated keeps its time
			if after = c.Pin(c.Follower(), content, api.PinOptions{}).Pin; after.Timestamp.Nanosecond() == 0 {
				return fmt.Errorf("the pin has the time %s", after.Timestamp)
			}
			return nil
		})
		for _, p := range c.Peers() {
			p.Stop()
			c.Start(p)
		}
		for _, p := range c.Peers() {
			c.until("both pins", func() error {
				pins, err := c.pins(p)
				found := 0
				for _, pin := range pins {
					if pin.Cid == before.Cid && pin.Timestamp.Equal(before.Timestamp) || pin.Cid == after.Cid && pin.Timestamp.Equal(after.Timestamp) {
						found++
					}
				}
				if found != 2 {
					err = errors.Join(err, fmt.Errorf("%s has %+v", p.Name, pins))
				}
				return err
			})
		}
	})
}
