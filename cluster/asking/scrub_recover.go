package asking

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Scrub starts or pauses the scrub on the requested peers and returns their progress. An
// unreachable peer has Error set; if req names that peer, Scrub returns the error instead. Other
// errors: invalid; not_found for an unknown peer.
func (c *Statuses) Scrub(ctx context.Context, req api.ScrubRequest) ([]api.Scrub, error) {
	if err := req.Validate(); err != nil {
		return nil, err
	}
	members := c.peers.Members()
	if req.Peer != "" {
		if !slices.Contains(members, req.Peer) {
			return nil, api.Errorf(api.CodeNotFound, "%s is not a member of this cluster; 'cluster-ctl peers ls' lists them", req.Peer)
		}
		members = []peer.ID{req.Peer}
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	out, failed := make([]api.Scrub, len(members)), make([]error, len(members))
	var wg sync.WaitGroup
	for i, member := range members {
		wg.Go(func() {
			if out[i], failed[i] = callPeer(ctx, c.peers, member, req, c.local.LocalScrub, c.remote.Scrub); failed[i] != nil {
				out[i] = api.Scrub{Error: failed[i].Error()}
			}
			out[i].Peer, out[i].PeerName = member, c.peers.NameOf(member)
		})
	}
	wg.Wait()
	if req.Peer != "" && failed[0] != nil {
		return nil, failed[0]
	}
	return out, nil
}

// Recover makes the holders of a failed pin, and those of its shards, retry it now.
func (c *Statuses) Recover(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	if err := c.recoverShards(ctx, id, local); err != nil {
		return api.GlobalPinInfo{}, err
	}
	return c.callHolders(ctx, id, api.StatusQuery{Local: local}, c.local.LocalRecover, c.remote.Recover)
}

// RecoverAll makes the peers retry their failed pins now and streams the pins they queued. A peer's
// failure does not stop the others; errors are yielded last.
func (c *Statuses) RecoverAll(ctx context.Context, local bool) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		members := []peer.ID{c.cfg.Self}
		if !local {
			members = c.peers.Members()
		}
		var failed []error
		for _, member := range members {
			items, begun := c.local.LocalRecoverAll(ctx), time.Now()
			if member != c.cfg.Self {
				if err := c.peers.Reachable(member); err != nil {
					c.logger.Warn("skipped an unreachable peer while retrying failed pins", "peer", member, "err", err)
					continue
				}
				items = c.recoverAt(ctx, member)
			}
			layouts := map[string]bool{} // whose pins were yielded
			for info, err := range items {
				if err != nil {
					c.peers.Unanswered(ctx, member, begun, err)
					failed = append(failed, fmt.Errorf("cannot retry the failed pins of peer %s (%s): %w", c.peers.NameOf(member), member, err))
					break
				}
				pin, exists := c.pinOf(info.Cid)
				if exists {
					info.PinInfoShort = c.adjustForLag(member, pin, info)
				}
				if layout := pin.ShardOf; layout != "" {
					if pin, exists, err = c.state.PinOfLayout(layout); err != nil || !exists || layouts[pin.Sharding.Layout] {
						continue
					}
					layouts[pin.Sharding.Layout] = true
				}
				global := pin.GlobalInfo()
				global.PeerMap[member.String()] = info.PinInfoShort
				if !yield(global, nil) {
					return
				}
			}
		}
		if err := errors.Join(failed...); err != nil {
			yield(api.GlobalPinInfo{}, err)
		}
	}
}

// recoverAt makes another peer retry its failed pins. That stream may rightly be silent for long, so a
// query for the status of the empty block first shows whether the peer answers at all.
func (c *Statuses) recoverAt(ctx context.Context, member peer.ID) iter.Seq2[api.PinInfo, error] {
	short, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	if _, err := c.remote.Status(short, member, api.NewCid(cid.MustParse("bafkqaaa"))); err != nil && short.Err() != nil {
		return func(yield func(api.PinInfo, error) bool) { yield(api.PinInfo{}, err) }
	}
	return c.remote.RecoverAll(ctx, member)
}
