package daemon

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"
)

// connectHealth gives d.health its sources, once the log and the address book exist.
func (d *Daemon) connectHealth() {
	d.health.Members = d.log.Members
	d.health.Peers.UsePings(d.unresponsive)
	d.health.Peers.UseProbe(d.probe)
	d.health.Peers.UseTags(d.opts.Config.Tags, d.opts.Config.SpreadBy)
	if d.addresses != nil {
		d.health.Links = d.addresses.Loss
		d.health.Peers.UseConnections(d.addresses.ConnectedAt)
		d.health.Peers.UseRoundTrips(d.addresses.RoundTrip)
		d.health.Relayed = d.addresses.Relayed
	} else if d.seams.Loss != nil {
		d.health.Links = d.seams.Loss
	}
}

// disconnectHealth lets a stopped peer be freed while something still refers to its table.
func (d *Daemon) disconnectHealth() {
	d.health.Peers.UsePings(nil)
	d.health.Peers.UseProbe(nil)
	d.health.Peers.UseConnections(nil)
	d.health.Peers.UseRoundTrips(nil)
}

// probe returns an error if a destination of an add is sick or does not respond.
func (d *Daemon) probe(ctx context.Context, id peer.ID) error {
	switch err := d.health.Peers.Err(id); {
	case err != nil || id == d.ID():
		return err
	case d.addresses != nil:
		return d.addresses.Probe(ctx, id)
	case d.seams.Probe != nil:
		return d.seams.Probe(ctx, id)
	}
	return nil
}

// unresponsive reports whether a member has stopped answering this peer's pings.
func (d *Daemon) unresponsive(id peer.ID) bool {
	if d.addresses != nil {
		return d.addresses.Unresponsive(id)
	}
	return d.seams.Unresponsive != nil && d.seams.Unresponsive(id)
}
