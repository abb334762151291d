package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// three is a three-peer cluster with the default seed.
var three = Options{Peers: 3}

// replicas returns pin options with the given replication factors.
func replicas(low, high int) api.PinOptions {
	return api.PinOptions{ReplicationFactorMin: low, ReplicationFactorMax: high}
}

// request pins with a request ID, so that it can be retried.
func (c *Cluster) request(p *Peer, number int, id string, limit time.Duration) (api.PinResult, error) {
	var result api.PinResult
	err := c.Use(p, limit, func(ctx context.Context, via *cluster.Cluster) (err error) {
		result, err = via.Pin(ctx, api.PinRequest{Cid: Cid(number), RequestID: id, Options: api.PinOptions{Name: id, Origins: c.Origin.addresses()}})
		return err
	})
	return result, err
}

// has returns nil if the peer's local pinset has the pin.
func (c *Cluster) has(p *Peer, number int) error {
	return c.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Allocation(ctx, Cid(number))
		return err
	})
}

// others returns all peers except the given ones.
func (c *Cluster) others(not ...*Peer) []*Peer {
	return slices.DeleteFunc(slices.Clone(c.Peers()), func(p *Peer) bool { return slices.Contains(not, p) })
}

// status returns the status of a pin on a peer, as reported by via.
func (c *Cluster) status(via, of *Peer, number int) api.PinInfoShort {
	var info api.GlobalPinInfo
	_ = c.Use(via, requestTimeout, func(ctx context.Context, via *cluster.Cluster) (err error) {
		info, err = via.Status(ctx, Cid(number), false)
		return err
	})
	return info.PeerMap[of.ID.String()]
}

func (c *Cluster) awaitStatus(of *Peer, number int, want api.TrackerStatus) {
	c.t.Helper()
	c.until("status "+want.String(), func() error {
		if got := c.status(of, of, number); got.Status != want {
			return errors.New("it is " + got.Status.String() + " " + got.Error)
		}
		return nil
	})
}

// churn writes enough to trigger snapshots.
func (c *Cluster) churn(through *Peer, from int) {
	c.t.Helper()
	for number := from; number < from+60; number++ {
		c.Pin(through, number, api.PinOptions{})
	}
	time.Sleep(5 * time.Second) // the snapshot threshold is checked every second or two
}
