package daemon

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// The observation routes reflect a running peer.
func TestObserver(t *testing.T) {
	v := startTestPeer(t)
	member := v.host(t)
	v.join(t, member)
	other := rpc.NewClient(rpc.NewTransport(member))
	if _, err := other.ConnectedNodes(t.Context(), v.at.ID); err != nil {
		t.Errorf("a member is not told of the IPFS nodes: %v", err)
	}
	c, err := client.New(client.Config{Addrs: []string{v.url(t)}})
	if err != nil {
		t.Fatal(err)
	}
	graph, err := c.Observe().ConnectGraph(t.Context())
	self := v.at.ID.String()
	if err != nil || graph.ClusterID != self || len(graph.PeerNames) != 2 || !slices.Contains(graph.PeerLinks[self], member.ID()) || graph.NodesOfPeers[self] == "" {
		t.Errorf("the graph is %+v, %v", graph, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for metrics := []api.Metric(nil); len(metrics) != 1 || metrics[0].Peer != v.at.ID || metrics[0].Weight <= 0; <-tick.C { // until it has reported
		if metrics, err = c.Observe().Metrics(ctx, "freespace"); err != nil {
			t.Fatal(err)
		}
	}
	for moved := (api.Bandwidth{}); moved.TotalIn == 0 || moved.TotalOut == 0; <-tick.C { // until libp2p has updated its counters
		bandwidth, err := c.Observe().Bandwidth(ctx)
		if err != nil {
			t.Fatal(err)
		}
		moved = bandwidth[api.RPCProtocol]
	}
	if names, err := c.Observe().MetricNames(t.Context()); err != nil || !slices.Contains(names, "ping") {
		t.Errorf("%v, %v", names, err)
	}
}
