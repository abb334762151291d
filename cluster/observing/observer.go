package observing

import (
	"context"
	"encoding/json"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Cluster lists the peers and counts pins.
type Cluster interface {
	Peers(context.Context) iter.Seq2[api.ID, error]
	Count(context.Context, api.PinFilter) (uint64, error)
}

// Reports gives the peers' last reports to the leader.
type Reports interface{ View() []api.PeerView }

// Nodes lists the IPFS nodes that a peer's node is connected to. The peer may be this one.
type Nodes interface {
	ConnectedNodes(ctx context.Context, to peer.ID) ([]peer.ID, error)
}

// Deps holds the dependencies of an Observer.
type Deps struct {
	Self      peer.ID
	Cluster   Cluster
	Reports   Reports
	Nodes     Nodes
	Bandwidth func() map[string]api.Bandwidth // this peer's traffic, by protocol
	Wall      func() time.Time
}

// Observer serves the diagnostics.
type Observer struct{ deps Deps }

// New returns the service for the connection graph, bandwidth counters and peer metrics.
func New(deps Deps) *Observer { return &Observer{deps} }

// Bandwidth returns this peer's traffic in the cluster swarm, by protocol.
func (o *Observer) Bandwidth() map[string]api.Bandwidth { return o.deps.Bandwidth() }

// metricTTL is how long a report is valid. It equals the time after which a silent peer is marked down.
const metricTTL = 8 * time.Second

const tagPrefix = "tag:"

// MetricNames returns the sorted names of the metrics that any peer currently has.
func (o *Observer) MetricNames() []string {
	names := []string{}
	for _, view := range o.alive() {
		names = append(names, "numpin", "ping", "pinqueue")
		if view.Report.NodeError == "" {
			names = append(names, "freespace", "reposize")
		}
		for key := range view.Report.Tags {
			names = append(names, tagPrefix+key)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// alive returns the peers with a valid report. A peer that has not reported has no IPFS ID.
func (o *Observer) alive() []api.PeerView {
	return slices.DeleteFunc(slices.Clone(o.deps.Reports.View()), func(v api.PeerView) bool {
		return v.State != api.PeerUp && v.State != api.PeerSuspect || v.Report.IPFS == "" || v.Silent >= metricTTL
	})
}

// Metrics returns the peers' latest values of the named metric. An unknown name gives an empty list.
func (o *Observer) Metrics(ctx context.Context, name string) ([]api.Metric, error) {
	out := []api.Metric{}
	for _, view := range o.alive() {
		received := o.deps.Wall().Add(-view.Silent)
		m := api.Metric{Name: name, Peer: view.Report.Peer, Valid: true, ReceivedAt: received.UnixNano(),
			Expire: received.Add(metricTTL).UnixNano()}
		known, err := o.measure(ctx, &m, view.Report)
		if err != nil {
			return nil, err
		}
		if known {
			out = append(out, m)
		}
	}
	return out, nil
}

// measure sets the value of m from a report. known is false if the peer has no such metric.
func (o *Observer) measure(ctx context.Context, m *api.Metric, report api.PeerReport) (known bool, err error) {
	number := func(n uint64, weight int64) { m.Value, m.Weight = strconv.FormatUint(n, 10), weight }
	switch m.Name {
	case "freespace":
		number(report.FreeBytes, int64(report.FreeBytes))
		return report.NodeError == "", nil
	case "reposize":
		number(report.RepoBytes, -int64(report.RepoBytes))
		return report.NodeError == "", nil
	case "pinqueue":
		number(report.PinQueue, -int64(report.PinQueue))
		return true, nil
	case "numpin":
		n, err := o.deps.Cluster.Count(ctx, api.PinFilter{Peer: report.Peer})
		number(n, 0)
		return true, err
	case "ping":
		m.Value = ping(report)
		return true, nil
	}
	key, isTag := strings.CutPrefix(m.Name, tagPrefix)
	m.Partitionable = isTag
	m.Value, known = report.Tags[key]
	return isTag && known, nil
}

// ping returns the value of IPFS Cluster's ping metric, which identifies the peer.
func ping(report api.PeerReport) string {
	data, _ := json.Marshal(struct { // strings and addresses always encode
		Name      string                `json:"peer_name"`
		Node      peer.ID               `json:"ipfs_id"`
		Addresses []multiaddr.Multiaddr `json:"ipfs_addresses"`
	}{report.Name, report.IPFS, append([]multiaddr.Multiaddr{}, report.IPFSAddresses...)})
	return string(data)
}

// nodeLinksTimeout bounds the queries for the IPFS nodes' connections.
const nodeLinksTimeout = 5 * time.Second

// ConnectGraph returns the connections between the cluster peers and between their IPFS nodes.
func (o *Observer) ConnectGraph(ctx context.Context) (api.ConnectGraph, error) {
	graph := api.ConnectGraph{ClusterID: o.deps.Self.String(), PeerNames: map[string]string{}, NodeLinks: map[string][]peer.ID{},
		PeerLinks: map[string][]peer.ID{}, Trusted: map[string]bool{}, NodesOfPeers: map[string]peer.ID{}}
	var answered []api.ID
	for id, err := range o.deps.Cluster.Peers(ctx) {
		if err != nil {
			return api.ConnectGraph{}, err
		}
		key := id.ID.String()
		graph.PeerNames[key], graph.Trusted[key] = id.PeerName, true
		if id.Error != "" {
			continue
		}
		graph.PeerLinks[key] = append([]peer.ID{}, id.Reachable...)
		if id.IPFS.ID != "" {
			graph.NodesOfPeers[key] = id.IPFS.ID
			answered = append(answered, id)
		}
	}
	o.linkNodes(ctx, graph.NodeLinks, answered)
	return graph, ctx.Err()
}

// linkNodes fills links with the connections of each peer's IPFS node, querying the peers in
// parallel. Peers that fail or run an older version are omitted.
func (o *Observer) linkNodes(ctx context.Context, links map[string][]peer.ID, peers []api.ID) {
	ctx, cancel := context.WithTimeout(ctx, nodeLinksTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, id := range peers {
		wg.Go(func() {
			nodes, err := o.deps.Nodes.ConnectedNodes(ctx, id.ID)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			links[id.IPFS.ID.String()] = append([]peer.ID{}, nodes...)
		})
	}
	wg.Wait()
}
