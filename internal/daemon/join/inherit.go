package join

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// inspectTimeout bounds each of the two steps in which allPublic examines a member.
const inspectTimeout = 5 * time.Second

// inherit records in dir the defaults and restrictions of the cluster that has just admitted h. A member of an
// earlier release does not name them. Its cluster counts as private unless it is seen to be public.
func inherit(ctx context.Context, dir string, h host.Host, c config.Config, reply api.JoinReply) error {
	if err := datadir.SaveKuboDefaults(dir, reply.KuboDefaults); err != nil {
		return err
	}
	if reply.Restrictions != nil {
		return datadir.SaveInherited(dir, *reply.Restrictions)
	}
	return datadir.SaveInherited(dir, api.Restrictions{Private: !c.IPFSPublic || !allPublic(ctx, h, reply.Members)})
}

// allPublic reports whether some members answer, and the IPFS nodes of all those accept strangers.
func allPublic(ctx context.Context, h host.Host, members []api.Member) bool {
	client := rpc.NewClient(rpc.NewTransport(h))
	var public, private atomic.Bool
	var calls sync.WaitGroup
	for _, m := range members[:min(len(members), maxTokenMembers)] {
		if m.ID == h.ID() {
			continue
		}
		h.Peerstore().AddAddrs(m.ID, swarm.Transports(m), peerstore.TempAddrTTL)
		calls.Go(func() {
			node, ok := nodeOf(ctx, client, m.ID)
			if !ok {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
			defer cancel()
			if swarm.IsPublicNode(ctx, node) {
				public.Store(true)
			} else {
				private.Store(true)
			}
		})
	}
	calls.Wait()
	return public.Load() && !private.Load()
}

// nodeOf returns a member's IPFS node. It retries, because the member may be starting, or may not
// have learned of this peer yet.
func nodeOf(ctx context.Context, client *rpc.Client, member peer.ID) (peer.AddrInfo, bool) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	for {
		if id, err := client.ID(ctx, member); err == nil && id.IPFS.Error == "" {
			return peer.AddrInfo{ID: id.IPFS.ID, Addrs: swarm.Transports(api.Member{Addresses: id.IPFS.Addresses})}, true
		}
		if !backoff.Sleep(ctx, minBackoff) {
			return peer.AddrInfo{}, false
		}
	}
}
