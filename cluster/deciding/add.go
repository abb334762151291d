package deciding

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// keepHolders chooses the holders of content that was just added to the peers in added. If the
// content was already pinned, current holders that have it are kept, up to the maximum, and added
// fills the rest; otherwise a nightly add of the same files would move them every night. Current
// holders are ignored if the user named peers or the mode changes.
func (c *Decider) keepHolders(ctx context.Context, current api.Pin, added []peer.ID, options api.PinOptions) []peer.ID {
	limit := options.ReplicationFactorMax
	if current.Revision == 0 || current.Mode != options.Mode || len(options.Prefer) > 0 || limit < 1 {
		return slices.Clone(added)
	}
	var kept []peer.ID
	if slices.ContainsFunc(current.Allocations, func(id peer.ID) bool { return !slices.Contains(added, id) }) {
		status, err := c.deps.Statuses.Status(ctx, current.Cid, false)
		status = c.ofWholeCopies(ctx, current, status)
		if err != nil {
			c.deps.Logger.Debug("cannot get the status of an earlier add", "cid", current.Cid, "err", err)
		}
		for _, id := range current.Allocations {
			if slices.Contains(added, id) || copies.In(status).Holder(id).Complete() {
				kept = append(kept, id)
			}
		}
	} else {
		kept = slices.Clone(current.Allocations)
	}
	for _, id := range added {
		if len(kept) < limit && !slices.Contains(kept, id) {
			kept = append(kept, id)
		}
	}
	return kept[:min(len(kept), limit)]
}

// fillUp extends the holders of added content up to the pin's maximum, for an add that was written
// to one peer or lost destinations. Failed destinations are excluded explicitly, because the leader
// may consider them up for a few more seconds. If too few peers qualify, the pin stays
// under-replicated until repair finds more.
func (c *Decider) fillUp(ctx context.Context, req api.PinRequest, options api.PinOptions, holders []peer.ID) []peer.ID {
	missing := options.ReplicationFactorMax - len(holders)
	if missing <= 0 {
		return holders
	}
	failed := map[peer.ID]bool{}
	for _, id := range req.Failed {
		failed[id] = !slices.Contains(holders, id) // exclude a failed peer unless it is already a holder
	}
	request := c.newRequest(req.Cid, options, holders)
	request.Affinity = req.Affinity
	if len(failed) > 0 && !options.Shard { // a destination may have failed for lack of space, so require space for the entire upload
		request.Bytes = max(request.Bytes, req.Written)
	}
	if len(holders) < request.Min { // a new leader may still be waiting for reports
		_ = c.withPeers(ctx, func(peers *allocator.Peers) error { _, err := c.placeOn(peers, request); return err })
	}
	for peers := c.Peers(failed); request.Min > 0; request.Min-- { // get as close to the minimum as possible
		if decision, err := c.placeOn(peers, request); err == nil {
			decision = c.avoidLate(ctx, peers, request, decision, len(failed) > 0)
			return append(holders, decision.Added[:min(missing, len(decision.Added))]...)
		}
	}
	return holders
}

// decidePlacement chooses, on the leader, the peers to receive content being added through peer at.
func (c *Decider) decidePlacement(ctx context.Context, at peer.ID, options api.PinOptions) (api.Placement, error) {
	if !c.deps.Log.IsLeader() {
		return api.Placement{}, agreement.NotLeader()
	}
	if err := c.applyDefaults(&options, api.Pin{}, c.deps.Wall()); err != nil {
		return api.Placement{}, c.deps.Agreement.Certain(ctx, err)
	}
	return c.placeAdd(ctx, at, options)
}

// estimatePlacement is decidePlacement with a follower's view of the peers. It returns false if the leader must
// decide: only the leader refuses an add, or gives it fewer peers than it asks for.
func (c *Decider) estimatePlacement(ctx context.Context, at peer.ID, options api.PinOptions) (api.Placement, bool) {
	if c.applyDefaults(&options, api.Pin{}, c.deps.Wall()) != nil {
		return api.Placement{}, false
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel() // do not wait for reports
	placement, err := c.placeAdd(ctx, at, options)
	wanted := options.ReplicationFactorMax
	if wanted == api.Everywhere {
		wanted = len(c.members())
	}
	return placement, err == nil && len(placement.Peers) >= wanted
}

// placeAdd chooses the destinations of an add whose options have their defaults.
func (c *Decider) placeAdd(ctx context.Context, at peer.ID, options api.PinOptions) (api.Placement, error) {
	if err := c.checkHolders(&options, options.UserAllocations); err != nil {
		return api.Placement{}, err
	}
	options.Prefer = slices.Concat(options.UserAllocations, options.Prefer)
	if options.ReplicationFactorMin == api.Everywhere {
		placement := api.Placement{Min: 1}
		err := c.withPeers(ctx, func(peers *allocator.Peers) error {
			for _, candidate := range peers.Candidates() {
				if candidate.Usable {
					placement.Peers = append(placement.Peers, candidate.ID)
				}
			}
			if len(placement.Peers) == 0 {
				return api.Errorf(api.CodeNotEnoughPeers, "no peer can accept blocks now; 'cluster-ctl peers ls' shows why")
			}
			return nil
		})
		placement.Peers = c.withoutSick(placement.Peers)
		return placement, err
	}
	// The root CID is not known yet. A random one spreads adds across the peers.
	request := c.newRequest(api.NewCid(randomCid()), options, nil)
	request.Near, request.Affinity = at, affinity.Of(ctx)
	decision, err := c.place(ctx, request)
	return api.Placement{Peers: decision.Allocations, Min: options.ReplicationFactorMin}, err
}

// withoutSick returns the peers that are not sick, or all if there is no such peer.
func (c *Decider) withoutSick(ids []peer.ID) []peer.ID {
	healthy := slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { view, _ := c.deps.Peers.View(id); return view.Sick != nil })
	if len(healthy) == 0 {
		return ids
	}
	return healthy
}

// randomCid returns a placeholder for a root that is not known yet.
func randomCid() cid.Cid {
	var seed [32]byte
	_, _ = rand.Read(seed[:]) // never fails (crypto/rand)
	digest, err := multihash.Encode(seed[:], multihash.SHA2_256)
	if err != nil {
		return cid.Undef // unreachable: the length matches the hash function
	}
	return cid.NewCidV1(cid.Raw, digest)
}
