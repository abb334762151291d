package asking

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Remote calls the pin trackers of other peers.
type Remote interface {
	Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
	StatusAll(ctx context.Context, to peer.ID, in api.StatusQuery) iter.Seq2[api.PinInfo, error]
	Recover(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
	RecoverAll(ctx context.Context, to peer.ID) iter.Seq2[api.PinInfo, error]
	Scrub(ctx context.Context, to peer.ID, in api.ScrubRequest) (api.Scrub, error)
}

// Config describes this peer.
type Config struct {
	Self peer.ID
	Name string
	// PeerTimeout bounds a call to another peer.
	PeerTimeout time.Duration
}

// Deps holds the dependencies of Statuses.
type Deps struct {
	State     *state.Pinset
	Local     *Local
	Remote    Remote
	Agreement *agreement.Agreement
	Peers     *peers.Peers
	Logger    *slog.Logger
}

// Statuses gathers pin statuses from all peers and relays recover and scrub requests to them.
type Statuses struct {
	cfg       Config
	state     *state.Pinset
	local     *Local
	remote    Remote
	agreement *agreement.Agreement
	peers     *peers.Peers
	logger    *slog.Logger
}

// NewStatuses returns a Statuses.
func NewStatuses(cfg Config, deps Deps) *Statuses {
	return &Statuses{cfg: cfg, state: deps.State, local: deps.Local, remote: deps.Remote, agreement: deps.Agreement, peers: deps.Peers, logger: deps.Logger}
}

// Status fetches a pin's status from its holders in parallel, under one deadline. A holder that
// does not answer is reported as cluster_error, and a CID that is not in the pinset as unpinned.
// Statuses are never cached (INV-STATUS).
func (c *Statuses) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return c.callHolders(ctx, id, local, c.local.LocalStatus, c.remote.Status)
}

// Recover makes the holders of a failed pin retry it now.
func (c *Statuses) Recover(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return c.callHolders(ctx, id, local, c.local.LocalRecover, c.remote.Recover)
}

func (c *Statuses) callHolders(ctx context.Context, id api.Cid, local bool,
	callLocal func(context.Context, api.Cid) (api.PinInfo, error),
	callRemote func(context.Context, peer.ID, api.Cid) (api.PinInfo, error)) (api.GlobalPinInfo, error) {
	c.agreement.CatchUp(ctx)
	pin, exists, err := c.state.Get(id.Cid)
	if err != nil {
		return api.GlobalPinInfo{}, err
	}
	if !exists {
		pin = api.Pin{Cid: id}
	}
	global := pin.GlobalInfo()
	if local {
		info, err := callLocal(ctx, id)
		global.PeerMap[c.cfg.Self.String()] = info.PinInfoShort
		return global, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, member := range c.peers.Members() {
		if exists && !pin.AllocatedTo(member) {
			mu.Lock() // earlier goroutines may be writing
			global.PeerMap[member.String()] = c.localView(member, api.StatusRemote, pin.Timestamp, "")
			mu.Unlock()
			continue
		}
		wg.Go(func() {
			info, err := c.callPeer(ctx, member, id, callLocal, callRemote)
			if err != nil {
				info.PinInfoShort = c.localView(member, api.StatusClusterError, time.Now(), err.Error())
			}
			if exists && err == nil {
				info.PinInfoShort = c.adjustForLag(member, pin, info)
			}
			mu.Lock()
			defer mu.Unlock()
			global.PeerMap[member.String()] = info.PinInfoShort
		})
	}
	wg.Wait()
	peers.Mark(global, c.peers.Doubts())
	return global, nil
}

// adjustForLag returns a peer's status for pin, changed to pin_queued if the peer has not applied
// the pin's latest revision. That is so if a holder denies holding it, as after all peers crashed
// (INV-STATUS), or has pinned less depth than is now required, which does not count as a copy (INV-LAST).
func (c *Statuses) adjustForLag(member peer.ID, pin api.Pin, reported api.PinInfo) api.PinInfoShort {
	answer := reported.PinInfoShort
	switch {
	case answer.Status == api.StatusPinned && !reported.Mode.Covers(pin.Mode):
	case answer.Status.Match(api.StatusUnpinned|api.StatusRemote) && pin.AllocatedTo(member):
	default:
		return answer
	}
	answer.Status, answer.Timestamp = api.StatusPinQueued, pin.Timestamp
	answer.Error = fmt.Sprintf("%s has not seen the current version of this pin: it or this peer is behind on the Raft log (pin revision %d)", c.peers.NameOf(member), pin.Revision)
	return answer
}

func (c *Statuses) callPeer(ctx context.Context, member peer.ID, id api.Cid,
	callLocal func(context.Context, api.Cid) (api.PinInfo, error),
	callRemote func(context.Context, peer.ID, api.Cid) (api.PinInfo, error)) (api.PinInfo, error) {
	if member == c.cfg.Self {
		return callLocal(ctx, id)
	}
	var info api.PinInfo
	err := c.peers.Ask(ctx, member, func() (err error) {
		info, err = callRemote(ctx, member, id)
		return err
	})
	return info, err
}

// localView builds a status for another peer from local knowledge, without calling it.
func (c *Statuses) localView(member peer.ID, status api.TrackerStatus, at time.Time, reason string) api.PinInfoShort {
	short := api.PinInfoShort{Status: status, Timestamp: at, Error: reason}
	if view, ok := c.peers.View(member); ok {
		short.IPFS, short.IPFSAddresses = view.Report.IPFS, view.Report.IPFSAddresses
	}
	short.PeerName = c.peers.NameOf(member)
	return short
}

// Released reports whether this peer may drop its copy of a pin that moved away: enough other
// holders have it pinned.
func (c *Statuses) Released(ctx context.Context, pin api.Pin) bool {
	status, err := c.Status(ctx, pin.Cid, false)
	if err != nil {
		return false
	}
	pinned := 0
	for name, short := range status.PeerMap {
		if short.Trusted() == api.StatusPinned && name != c.cfg.Self.String() {
			pinned++
		}
	}
	return pinned >= pin.Needed()
}

// StatusAll streams the statuses that q selects, ordered by CID bytes. It merges the peers' ordered
// streams in constant memory.
func (c *Statuses) StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	if q.Filter&api.StatusStuck != 0 {
		return c.statusStuck(ctx, q)
	}
	if len(q.Cids) > 0 {
		return c.statusEach(ctx, q)
	}
	if !q.Pins.SelectsAll() {
		return c.statusSelected(ctx, q)
	}
	return func(yield func(api.GlobalPinInfo, error) bool) {
		c.agreement.CatchUp(ctx)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		m := c.newMerge(ctx, q)
		defer m.stop()
		doubts := c.peers.Doubts()
		for sent := 0; q.Limit == 0 || sent < q.Limit; {
			info, ok, err := m.next(ctx)
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			if !ok {
				return
			}
			if len(info.PeerMap) == 0 {
				continue
			}
			if peers.Mark(info, doubts); !yield(info, nil) {
				return
			}
			sent++
		}
	}
}

// statusEach streams the statuses of q.Cids, fetched in batches.
func (c *Statuses) statusEach(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		c.agreement.CatchUp(ctx)
		for cids := range slices.Chunk(q.Cids, statusBatch) {
			infos, err := c.statusOfEach(ctx, cids, q)
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			for _, id := range cids {
				if info, ok := infos[id.KeyString()]; ok && !yield(info, nil) {
					return
				}
			}
		}
	}
}

// statusOfEach returns the statuses that q selects, keyed by Cid.KeyString. CIDs that are not in
// the pinset are rare and are fetched one by one.
func (c *Statuses) statusOfEach(ctx context.Context, cids []api.Cid, q api.StatusQuery) (map[string]api.GlobalPinInfo, error) {
	out := map[string]api.GlobalPinInfo{}
	var pins []api.Pin
	for _, id := range cids {
		pin, exists, err := c.state.Get(id.Cid)
		switch {
		case err != nil:
			return nil, err
		case exists && len(cids) > 1:
			if q.Pins.Selects(pin) {
				pins = append(pins, pin)
			}
			continue
		case !q.Pins.SelectsAll() && !(exists && q.Pins.Selects(pin)):
			continue
		}
		info, err := c.Status(ctx, id, q.Local)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(info.PeerMap, func(_ string, short api.PinInfoShort) bool { return !short.Status.Match(q.Filter) })
		if len(info.PeerMap) > 0 {
			out[id.KeyString()] = info
		}
	}
	for _, info := range c.StatusOf(ctx, pins, q) {
		out[info.Cid.KeyString()] = info
	}
	return out, nil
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
					c.logger.Warn("recover skipped an unreachable peer", "peer", member, "err", err)
					continue
				}
				items = c.remote.RecoverAll(ctx, member)
			}
			for info, err := range items {
				if err != nil {
					c.peers.Unanswered(ctx, member, begun, err)
					failed = append(failed, fmt.Errorf("peer %s (%s): %w", c.peers.NameOf(member), member, err))
					break
				}
				pin, exists := c.pinOf(info.Cid)
				if exists {
					info.PinInfoShort = c.adjustForLag(member, pin, info)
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

// pinOf returns the pin for id, or a pin with only its CID set and false.
func (c *Statuses) pinOf(id api.Cid) (api.Pin, bool) {
	pin, exists, err := c.state.Get(id.Cid)
	if err != nil || !exists {
		return api.Pin{Cid: id}, false
	}
	return pin, true
}
