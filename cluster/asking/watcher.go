package asking

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// Watcher returns the service that polls the holders of unfinished pins for all parts of this peer.
func (c *Statuses) Watcher() *watch.Watcher { return c.watcher }

// askHolder implements watch.Deps.Ask.
func (c *Statuses) askHolder(ctx context.Context, holder peer.ID, pins []api.Pin, urgent bool) []api.PinInfoShort {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	reported := map[string]api.PinInfo{}
	var err error
	if !urgent || len(pins) > 1 {
		reported, err = c.fetchStatuses(ctx, holder, pins)
	}
	// A query for one pin needs no stream, and makes a learner that lags demand its log entries.
	unknown := func(pin api.Pin) bool { return !reported[pin.Cid.KeyString()].Cid.Defined() }
	if i := slices.IndexFunc(pins, unknown); urgent && err == nil && i >= 0 {
		var info api.PinInfo
		if info, err = callPeer(ctx, c.peers, holder, pins[i].Cid, c.local.LocalStatus, c.remote.Status); err == nil {
			reported[pins[i].Cid.KeyString()] = info
		}
	}
	answers, absent, doubts := make([]api.PinInfoShort, len(pins)), c.localView(holder, api.StatusRemote, time.Time{}, ""), c.peers.Doubts()
	for i, pin := range pins {
		answers[i] = c.answerOf(holder, pin, reported, err, absent)
		if at := slices.IndexFunc(doubts, func(d api.Doubt) bool { return d.Peer == holder && d.Cid == pin.Cid }); at >= 0 {
			answers[i].UnprovenSince = new(doubts[at].Since)
		}
	}
	return answers
}

// listHolder implements watch.Deps.List.
func (c *Statuses) listHolder(ctx context.Context, holder peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
		defer cancel()
		c.StatusesAt(ctx, holder, q)(yield)
	}
}

// batchedStatus is Status through the watcher. It returns false for a CID that is not in the pinset.
func (c *Statuses) batchedStatus(ctx context.Context, id api.Cid) (info api.GlobalPinInfo, exists bool, err error) {
	c.agreement.CatchUp(ctx)
	updates, err := c.watcher.Fresh(ctx, id)
	if err != nil || updates[0].Gone {
		return info, false, err
	}
	pin, info := updates[0].Pin, updates[0].Status
	for _, member := range c.peers.Members() {
		if !pin.AllocatedTo(member) {
			info.PeerMap[member.String()] = c.localView(member, api.StatusRemote, pin.LastRequested(), "")
		}
	}
	return info, true, nil
}
