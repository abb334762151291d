package main

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// ConnectGraph returns two connected peers and an unreachable one.
func (f *fakeCluster) ConnectGraph(context.Context) (api.ConnectGraph, error) {
	stranger := mustPeer("12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5")
	g := api.ConnectGraph{ClusterID: fakePeers[0].id, PeerNames: map[string]string{}, NodeLinks: map[string][]peer.ID{}, PeerLinks: map[string][]peer.ID{},
		Trusted: map[string]bool{}, NodesOfPeers: map[string]peer.ID{}}
	for i, p := range fakePeers {
		g.PeerNames[p.id], g.Trusted[p.id] = p.name, true
		if i == 2 {
			break
		}
		other := fakePeers[1-i]
		g.PeerLinks[p.id], g.NodesOfPeers[p.id] = []peer.ID{mustPeer(other.id)}, mustPeer(p.ipfs)
		g.NodeLinks[p.ipfs] = []peer.ID{mustPeer(other.ipfs), stranger}
	}
	return g, nil
}

func (f *fakeCluster) MetricNames() []string { return []string{"freespace", "ping", "tag:zone"} }

func (f *fakeCluster) Metrics(_ context.Context, name string) ([]api.Metric, error) {
	expire := time.Now().Add(365 * 24 * time.Hour).UnixNano()
	switch name {
	case "freespace":
		return []api.Metric{{Name: name, Peer: mustPeer(fakePeers[0].id), Value: "10000000000", Weight: 1e10, Valid: true, Expire: expire}}, nil
	case "tag:zone":
		return []api.Metric{{Name: name, Peer: mustPeer(fakePeers[1].id), Value: "eu\x1b[1m", Valid: true, Partitionable: true, Expire: expire}}, nil
	}
	return nil, nil
}

func (f *fakeCluster) Bandwidth() map[string]api.Bandwidth {
	return map[string]api.Bandwidth{"": {TotalIn: 5}, api.RPCProtocol: {TotalIn: 476, TotalOut: 2_000_000, RateIn: 1.5}}
}

func (f *fakeCluster) Explain(ctx context.Context, c api.Cid) (api.Explanation, error) {
	pin, err := f.Allocation(ctx, c)
	out := api.Explanation{Pin: pin, Summary: "1 of its 2 holders has every block"}
	for i, p := range fakePeers[:2] {
		out.Peers = append(out.Peers, api.PeerReason{Peer: mustPeer(p.id), PeerName: p.name, Tags: map[string]string{"zone": "a"}, Allocated: i == 0, Chosen: i == 0, Score: 100 - i,
			Why: "kept: it was chosen before, and is up", Does: "has every block", Status: f.status(c).PeerMap[p.id]})
	}
	return out, err
}

// NodePins returns two pre-existing pins until they are removed.
func (f *fakeCluster) NodePins(context.Context) iter.Seq2[api.NodePin, error] {
	f.mu.Lock()
	defer f.mu.Unlock()
	return fake.Yields(nil, slices.Clone(f.nodePins)...)
}

func (f *fakeCluster) RemoveNodePin(_ context.Context, c api.Cid) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := len(f.nodePins)
	if f.nodePins = slices.DeleteFunc(f.nodePins, func(pin api.NodePin) bool { return pin.Cid == c }); len(f.nodePins) == before {
		return api.Errorf(api.CodeNotFound, "%s is no pin of this peer's IPFS node", c)
	}
	return nil
}

func (f *fakeCluster) HandOver(context.Context) (api.Handover, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := len(f.nodePins)
	f.nodePins = slices.DeleteFunc(f.nodePins, func(pin api.NodePin) bool { _, kept := f.pins[pin.Cid.String()]; return kept })
	return api.Handover{Taken: uint64(before - len(f.nodePins)), Left: uint64(len(f.nodePins))}, nil
}
