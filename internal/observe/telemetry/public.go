package telemetry

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
)

var public part[api.PublicPeer] = func(s Snapshot) *api.PublicPeer { return cmp.Or(s.Node, &Node{}).Public }

var publicDefs = []metricDef{
	{"holdfast_node_reachability", gauge, "1 for the node's state on the public network: reachable, relayed, unreachable, unknown or disconnected. " +
		"Absent if the node is private or external, or listens only on loopback.", []string{"state"},
		public.each(func(p *api.PublicPeer, emit emit) {
			for _, state := range []api.Reachability{api.ReachabilityDirect, api.ReachabilityRelayed, api.ReachabilityNone,
				api.ReachabilityUnknown, api.ReachabilityDisconnected} {
				emit(oneIf(state == p.Reachability), string(state))
			}
		})},
	{"holdfast_node_announce_current_cids", gauge, "Estimated part of holdfast_node_announce_scheduled_cids that is announced and not overdue; " +
		"0 while the node cannot announce.", nil,
		public.each(func(p *api.PublicPeer, emit emit) {
			if p.Announcements != nil {
				emit(float64(p.Announcements.Current))
			}
		})},
}
