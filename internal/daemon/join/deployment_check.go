package join

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/multiformats/go-multiaddr"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

const confirmTimeout = 5 * time.Second

// checkSecret checks that the deployment's secret belongs to the cluster of an existing peer. The peer does
// not connect with it, so a retired one will do.
func (e candidate) checkSecret(ctx context.Context, info datadir.ClusterInfo) error {
	if indexOf(info.Keys(), e.deployment.Secret.swarmKey()) >= 0 || e.missedRotation(ctx, info) {
		return nil
	}
	return api.Errorf(api.CodeForbidden, "the deployment secret does not match the cluster of the peer in %s; "+
		"use the secret of its first start. A new secret works after 'cluster-ctl secret rotate --file', "+
		"once a peer that has received it is running. If all of those are lost, start this peer with CLUSTER_INIT=false "+
		"and repeat that command", e.dir)
}

// missedRotation reports whether another peer has both this peer's secret and the deployment's. That needs
// no leader, which the cluster may lack until this peer runs.
func (e candidate) missedRotation(ctx context.Context, info datadir.ClusterInfo) bool {
	var addrs []multiaddr.Multiaddr
	for _, text := range slices.Concat(e.deployment.Join, e.cfg.PeerAddresses) {
		if addr, err := multiaddr.NewMultiaddr(text); err == nil { // the daemon reports an invalid one
			addrs = append(addrs, addr)
		}
	}
	for _, seed := range info.Seeds {
		addrs = append(addrs, swarm.Transports(seed)...)
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	var found atomic.Bool
	var probes errgroup.Group
	probes.SetLimit(maxDials)
	for _, addr := range addrs {
		probes.Go(func() error {
			if swarm.HasKey(ctx, addr, e.deployment.Secret.swarmKey()) && swarm.HasKey(ctx, addr, info.Secret) {
				found.Store(true)
				cancel()
			}
			return nil
		})
	}
	_ = probes.Wait() // always nil
	return found.Load()
}
