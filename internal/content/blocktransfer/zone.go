package blocktransfer

import (
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Zone is the tag and the value that nearby peers share. The zero value contains no peer.
type Zone struct{ Tag, Value string }

// ZoneOf returns the zone of a peer with the given tags: its tag "zone", or else the largest failure
// domain in spreadBy, the tags across which replicas are spread, for which it has a value.
func ZoneOf(tags map[string]string, spreadBy []string) Zone {
	for _, tag := range append([]string{"zone"}, spreadBy...) {
		if tags[tag] != "" {
			return Zone{tag, tags[tag]}
		}
	}
	return Zone{}
}

// NearbyNodes returns the IPFS nodes of the peers in this peer's zone.
func (p Peers) NearbyNodes() []peer.ID {
	return p.nearby(func(r *api.PeerReport) peer.ID { return r.IPFS })
}

func (p Peers) nearby(id func(*api.PeerReport) peer.ID) (out []peer.ID) {
	if p.Zone == (Zone{}) {
		return nil
	}
	views := p.View()
	for i := range views {
		if report := &views[i].Report; report.Tags[p.Zone.Tag] == p.Zone.Value {
			out = append(out, id(report))
		}
	}
	return out
}
