package observing

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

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

// linkNodes queries all peers in parallel. Peers that fail or run an older version are omitted.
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
