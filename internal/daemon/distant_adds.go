package daemon

import (
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// maxEstimateAge is the age of the leader's view up to which a follower places small adds by it.
const maxEstimateAge = 3 * time.Second

// locationOf returns spread.Tags.Location of a member.
func (d *Daemon) locationOf(id peer.ID) []string {
	tags := d.opts.Config.Tags
	if id != d.ID() {
		view, _ := d.monitor.Lookup(id)
		tags = view.Report.Tags
	}
	return spread.Tags(d.opts.Config.SpreadBy).Location(tags)
}

// mayEstimate reports whether this peer should choose the destinations of a small add, and so save the round trip to
// a leader in another zone. It must have the leader's recent view, its version and its settings.
func (d *Daemon) mayEstimate() bool {
	id, known := d.log.Leader()
	if !known {
		return false
	}
	here, there := d.locationOf(d.ID()), d.locationOf(id)
	if here == nil || there == nil || slices.Equal(here, there) {
		return false
	}
	age, confirmed := d.monitor.Confirmed()
	self, _ := d.monitor.Lookup(d.ID())
	leader, _ := d.monitor.Lookup(id)
	return confirmed && age < maxEstimateAge && self.State == api.PeerUp && !sickness.Late(&self) &&
		leader.Report.Placing == d.placing(&self.Report)
}

// placing returns api.PeerReport.Placing, which is never 0. own is a report of this peer.
func (d *Daemon) placing(own *api.PeerReport) uint32 {
	c, current := &d.opts.Config, &d.settings.Combined().Config
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%q %q %d %d %q %q %q", own.Version, own.Commit,
		current.ReplicationMin, current.ReplicationMax, c.SpreadBy, c.Require, c.Avoid)) | 1
}
