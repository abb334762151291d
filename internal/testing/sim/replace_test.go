package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/state"
)

// delayFetches makes each of the peer's fetches take a while.
func (p *Peer) delayFetches(takes time.Duration) {
	fault := func(op fake.Op) error {
		if op.Name == "fetch" {
			time.Sleep(takes)
		}
		return nil
	}
	p.fault.Store(&fault)
}

// awaitOnly waits until the numbered content is the only pin.
func (c *Cluster) awaitOnly(number int) {
	c.t.Helper()
	c.until("the last version alone", func() error {
		pins, err := c.pins(c.Leader())
		if err == nil && (len(pins) != 1 || pins[0].Cid != Cid(number)) {
			err = fmt.Errorf("there are %d pins", len(pins))
		}
		return err
	})
}

func TestUpdateOutlivesThePeerThatAcceptedIt(t *testing.T) {
	simulate(t, Options{Peers: 4, Seed: 1}, func(c *Cluster) {
		via := c.Follower()
		options := replicas(1, 3)
		for _, p := range c.others(via) {
			options.UserAllocations = append(options.UserAllocations, p.ID)
		}
		c.Pin(via, 1, options)
		c.AwaitSettled()
		c.others(via)[0].delayFetches(25 * time.Second)
		status, text := c.httpRequest(via, kuboAPI, "POST", "/api/v0/pin/update?arg="+Cid(1).String()+"&arg="+Cid(2).String(), "")
		if err := c.has(via, 1); status != http.StatusOK || err != nil {
			t.Fatalf("with two of three copies: %d %s; the old pin: %v", status, text, err)
		}
		via.Crash(0)
		c.awaitOnly(2)
	})
}

// A pin is replaced again and again before it is complete, also by an earlier version and by one that nobody has.
// After each request one peer crashes or is cut off.
func TestChainOfReplacements(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, choose := range map[string]func(c *Cluster, via *Peer, pin api.Pin) *Peer{
		"the peer that was asked": func(_ *Cluster, via *Peer, _ api.Pin) *Peer { return via },
		"the leader":              func(c *Cluster, _ *Peer, _ api.Pin) *Peer { return c.Leader() },
		"a holder":                func(c *Cluster, _ *Peer, pin api.Pin) *Peer { return c.ByID(pin.Allocations[0]) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				versions := []int{0, 1, 2, 1, originContent + 3, 4, 5}
				c.Pin(c.Leader(), versions[0], replicas(1, 2))
				c.AwaitSettled()
				defer c.watchVersions(2)()
				for i, next := range versions[1:] {
					for j, p := range c.Peers() {
						p.delayFetches(time.Duration((i+j)%4) * 8 * time.Second)
					}
					via := c.Follower()
					pin := c.replaceVersion(via, versions[i], next, i%3 == 0)
					time.Sleep(time.Second)
					victim := choose(c, via, pin)
					if i%2 == 0 {
						victim.Crash(50)
					} else {
						c.Isolate(victim, true)
					}
					time.Sleep(10 * time.Second)
					c.Isolate(victim, false) // Heal would end the slow fetches, too
					c.Start()
					c.WaitAllUp()
				}
				c.awaitOnly(versions[len(versions)-1])
				time.Sleep(25 * time.Second) // a delayed fetch cannot be cancelled, and may outlast the time that a stop allows
			})
		})
	}
}

// replaceVersion pins next, and has it replace old.
func (c *Cluster) replaceVersion(via *Peer, old, next int, fallback bool) api.Pin {
	pin := c.Pin(via, next, replicas(1, 2)).Pin
	c.until("a replacement", func() error {
		return c.Use(via, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Unpin(ctx, api.UnpinRequest{Cid: Cid(old), After: &api.ClaimID{Cid: Cid(next)}, Fallback: fallback})
			if errors.Is(err, api.ErrNotFound) { // an earlier attempt has finished
				return nil
			}
			return err
		})
	})
	return pin
}

// watchVersions checks INV-REPLACE until stop is called: in every peer's pinset, some version is on want disks.
func (c *Cluster) watchVersions(want int) (stop func()) {
	check := func(pinset *state.Pinset) error {
		best := -1 // the pinset is empty while a restarted peer replays its first entries
		for pin, err := range pinset.Pins(api.PinFilter{}) {
			if err != nil {
				return err
			}
			best = max(best, len(slices.DeleteFunc(slices.Clone(c.Peers()), func(p *Peer) bool { return !p.Disk.Has(pin.Cid.Cid) })))
		}
		if best >= 0 && best < want {
			c.fail("INV-REPLACE", "no pinned version has more than %d copies, want %d", best, want)
		}
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil && !c.t.Failed(); time.Sleep(250 * time.Millisecond) {
			for _, p := range c.Peers() {
				_ = c.withPinset(p, check) // it may be down
			}
		}
	})
	return func() { cancel(); running.Wait() }
}
