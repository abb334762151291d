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

// Remote asks other peers about their pins.
type Remote interface {
	Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
	StatusAll(ctx context.Context, to peer.ID, in api.StatusQuery) iter.Seq2[api.PinInfo, error]
	Recover(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
	RecoverAll(ctx context.Context, to peer.ID) iter.Seq2[api.PinInfo, error]
	Scrub(ctx context.Context, to peer.ID, in api.ScrubRequest) (api.Scrub, error)
}

// Config says who asks.
type Config struct {
	Self peer.ID
	Name string
	// PeerTimeout bounds a question to one other peer.
	PeerTimeout time.Duration
}

// Deps are what statuses are made of.
type Deps struct {
	State     *state.Pinset
	Local     *Local
	Remote    Remote
	Agreement *agreement.Agreement
	Peers     *peers.Peers
	Logger    *slog.Logger
}

// Statuses tells how far all peers got with the pins, and makes them try again.
type Statuses struct {
	cfg       Config
	state     *state.Pinset
	local     *Local
	remote    Remote
	agreement *agreement.Agreement
	peers     *peers.Peers
	logger    *slog.Logger
}

// NewStatuses returns the statuses as one peer asks for them.
func NewStatuses(cfg Config, deps Deps) *Statuses {
	return &Statuses{cfg: cfg, state: deps.State, local: deps.Local, remote: deps.Remote, agreement: deps.Agreement, peers: deps.Peers, logger: deps.Logger}
}

// Status asks the peers that hold a pin how far they are, in parallel and with
// one deadline; who does not answer is shown as cluster_error. A CID that is
// not in the pinset is unpinned everywhere. Nobody's status is told from
// memory (INV-STATUS).
func (c *Statuses) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return c.askHolders(ctx, id, local, c.local.LocalStatus, c.remote.Status)
}

// Recover makes the holders of a pin try it again now if it failed.
func (c *Statuses) Recover(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return c.askHolders(ctx, id, local, c.local.LocalRecover, c.remote.Recover)
}

func (c *Statuses) askHolders(ctx context.Context, id api.Cid, local bool,
	here func(context.Context, api.Cid) (api.PinInfo, error),
	there func(context.Context, peer.ID, api.Cid) (api.PinInfo, error)) (api.GlobalPinInfo, error) {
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
		info, err := here(ctx, id)
		global.PeerMap[c.cfg.Self.String()] = info.PinInfoShort
		return global, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, member := range c.peers.Members() {
		if exists && !pin.AllocatedTo(member) {
			mu.Lock() // those asked before may be answering
			global.PeerMap[member.String()] = c.about(member, api.StatusRemote, pin.Timestamp, "")
			mu.Unlock()
			continue
		}
		asked.Go(func() {
			info, err := c.askOne(ctx, member, id, here, there)
			if err != nil {
				info.PinInfoShort = c.about(member, api.StatusClusterError, time.Now(), err.Error())
			}
			if exists && err == nil {
				info.PinInfoShort = c.unlessBehind(member, pin, info)
			}
			mu.Lock()
			defer mu.Unlock()
			global.PeerMap[member.String()] = info.PinInfoShort
		})
	}
	asked.Wait()
	peers.Mark(global, c.peers.Doubts())
	return global, nil
}

// unlessBehind is what a peer answered about a pin. A holder that says that it does
// not hold it has not come to the log's entry yet, as after a crash of all
// peers at once: what it has is not known, and it will be asked of it
// (INV-STATUS). Nor has a peer that has pinned less of the DAG than is wanted by now,
// which is no copy (INV-LAST).
func (c *Statuses) unlessBehind(member peer.ID, pin api.Pin, told api.PinInfo) api.PinInfoShort {
	answer := told.PinInfoShort
	switch {
	case answer.Status == api.StatusPinned && !told.Mode.Covers(pin.Mode):
	case answer.Status.Match(api.StatusUnpinned|api.StatusRemote) && pin.AllocatedTo(member):
	default:
		return answer
	}
	answer.Status, answer.Timestamp = api.StatusPinQueued, pin.Timestamp
	answer.Error = fmt.Sprintf("%s does not know this pin yet as it is now: it is behind the entry %d of the log, or this peer is", c.peers.NameOf(member), pin.Revision)
	return answer
}

func (c *Statuses) askOne(ctx context.Context, member peer.ID, id api.Cid,
	here func(context.Context, api.Cid) (api.PinInfo, error),
	there func(context.Context, peer.ID, api.Cid) (api.PinInfo, error)) (api.PinInfo, error) {
	if member == c.cfg.Self {
		return here(ctx, id)
	}
	var info api.PinInfo
	err := c.peers.Ask(ctx, member, func() (err error) {
		info, err = there(ctx, member, id)
		return err
	})
	return info, err
}

// about is a status of another peer that this one can tell by itself.
func (c *Statuses) about(member peer.ID, status api.TrackerStatus, at time.Time, reason string) api.PinInfoShort {
	short := api.PinInfoShort{Status: status, Timestamp: at, Error: reason}
	if view, ok := c.peers.View(member); ok {
		short.IPFS, short.IPFSAddresses = view.Report.IPFS, view.Report.IPFSAddresses
	}
	short.PeerName = c.peers.NameOf(member)
	return short
}

// Released says whether a peer that a pin moved away from may drop its copy:
// as many of the new holders have the pin as it must have replicas.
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

// StatusAll streams the statuses of many pins in the order of their CIDs'
// bytes, merged from the peers' own ordered lists in constant memory.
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

// statusEach asks for some CIDs, many at a time, and keeps the peers that the filter
// selects.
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

// statusOfEach returns what the query selects, by the keys of the CIDs. Of what is not pinned,
// which is rare, the peers are asked one CID after the other.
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

// RecoverAll makes peers try their failed pins again now, and streams those
// that were queued. The errors of peers come last: the others are asked all the
// same.
func (c *Statuses) RecoverAll(ctx context.Context, local bool) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		members := []peer.ID{c.cfg.Self}
		if !local {
			members = c.peers.Members()
		}
		var failed []error
		for _, member := range members {
			items, asked := c.local.LocalRecoverAll(ctx), time.Now()
			if member != c.cfg.Self {
				if err := c.peers.Reachable(member); err != nil {
					c.logger.Warn("peer left out of recover", "peer", member, "err", err)
					continue
				}
				items = c.remote.RecoverAll(ctx, member)
			}
			for info, err := range items {
				if err != nil {
					c.peers.Unanswered(ctx, member, asked, err)
					failed = append(failed, fmt.Errorf("peer %s (%s): %w", c.peers.NameOf(member), member, err))
					break
				}
				pin, exists := c.pinOf(info.Cid)
				if exists {
					info.PinInfoShort = c.unlessBehind(member, pin, info)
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

// pinOf is what the pinset knows of a CID that a peer told of: nothing but that if it is not there.
func (c *Statuses) pinOf(id api.Cid) (api.Pin, bool) {
	pin, exists, err := c.state.Get(id.Cid)
	if err != nil || !exists {
		return api.Pin{Cid: id}, false
	}
	return pin, true
}
