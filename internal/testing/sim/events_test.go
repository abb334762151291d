package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// awaitEvents waits until the leader's events of the given types, as describe shows them, are exactly want.
// It leaves out those for which describe returns "".
func (c *Cluster) awaitEvents(types string, describe func(api.Event) string, want ...string) {
	c.t.Helper()
	filter, err := api.ParseEventTypes(types)
	if err != nil {
		c.t.Fatal(err)
	}
	c.until("the "+types+" events", func() error {
		events, err := c.Leader().recordedEvents(api.EventFilter{Types: filter})
		var got []string
		for _, e := range events {
			if text := describe(e); text != "" {
				got = append(got, strings.TrimSpace(string(e.Type)+" "+text))
			}
		}
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("they are %q, want %q", got, want)
		}
		return err
	})
}

// wantIdle checks that nothing is written to the log for a while.
func (c *Cluster) wantIdle(d time.Duration) {
	c.t.Helper()
	pinset := c.Leader().proc.Load().daemon.Pinset()
	before, last := pinset.Applied(), pinset.LastEvent()
	if time.Sleep(d); pinset.Applied() != before {
		events, _, err := pinset.Events(last, api.EventFilter{}, 10)
		c.t.Errorf("an idle cluster wrote to the log within %s, with the events %+v (%v)", d, events, err)
	}
}

// A pin fails once, also across a change of leader, is pinned when its content appears, and expires.
func TestEventsOfAnUnavailablePin(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		const missing = -50
		reason := func(e api.Event) string { return " " + e.Reason }
		options := replicas(2, 2)
		options.ExpireAt = time.Now().Add(10 * time.Minute)
		c.Pin(c.Leader(), missing, options)
		c.awaitEvents("pin", reason, "pin.accepted", "pin.failed  no_providers")
		c.MakeLeader(c.Follower())
		time.Sleep(2 * time.Minute)
		c.wantIdle(time.Minute)
		c.Publish(missing)
		c.recoverAll()
		c.awaitEvents("pin", reason, "pin.accepted", "pin.failed  no_providers", "pin.pinned")
		time.Sleep(time.Until(options.ExpireAt))
		c.awaitEvents("pin", reason, "pin.accepted", "pin.failed  no_providers", "pin.pinned", "pin.expired")
	})
}

// A peer joins, crashes, is repaired around and is removed. A change of leader in between repeats no event.
func TestEventsOfALostPeer(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		const pins = 7
		lost := c.Join()
		c.WaitAllUp()
		for i := range pins {
			options := replicas(2, 2)
			options.UserAllocations = []peer.ID{lost.ID, c.Peers()[0].ID}
			c.Pin(c.Leader(), drained+i, options)
		}
		c.AwaitSettled()
		time.Sleep(15 * time.Second) // the new member announces its addresses
		c.wantIdle(30 * time.Second)
		ofLost := func(e api.Event) string {
			if e.Peer != lost.ID || e.State == api.PeerSuspect || e.Alert != "" && e.Alert != api.AlertPing {
				return ""
			}
			return e.Alert + string(e.State) + " "
		}
		repairs := func(e api.Event) string { return fmt.Sprint(e.Reason, " ", e.Pins) }
		lost.Crash(50)
		c.awaitEvents("repair", repairs, "repair.started lost 0", fmt.Sprint("repair.finished lost ", pins))
		c.MakeLeader(c.others(lost, c.Leader())[0])
		time.Sleep(30 * time.Second)
		c.wantIdle(30 * time.Second)
		c.remove(lost)
		c.awaitEvents("peer,alert", ofLost, "peer.joined up", "peer.state down", "alert.started ping", "peer.removed", "alert.ended ping")
		c.awaitEvents("repair", repairs, "repair.started lost 0", fmt.Sprint("repair.finished lost ", pins))
	})
}

// recoverAll retries the failed pins of every member, as an operator would.
func (k *checker) recoverAll() {
	for _, p := range k.world.members() {
		_ = k.world.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			for _, err := range via.RecoverAll(ctx, true) {
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
}
