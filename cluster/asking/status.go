package asking

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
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
	watcher   *watch.Watcher
}

// NewStatuses returns the service that gathers pin statuses from all peers.
func NewStatuses(cfg Config, deps Deps) *Statuses {
	c := &Statuses{cfg: cfg, state: deps.State, local: deps.Local, remote: deps.Remote, agreement: deps.Agreement,
		peers: deps.Peers, logger: deps.Logger}
	c.watcher = watch.New(watch.Deps{Pinset: deps.State, Peers: deps.Peers, Ask: c.askHolder, List: c.listHolder, WithShards: c.pollShards})
	return c
}

// Status fetches a pin's status from its holders in parallel, under one deadline. A holder that
// does not answer is reported as cluster_error, and a CID that is not in the pinset as unpinned.
// Statuses are never cached (INV-STATUS).
func (c *Statuses) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	if !local && watch.IsBatched(ctx) {
		if info, exists, err := c.batchedStatus(ctx, id); exists || err != nil {
			return info, err
		}
	}
	return c.callHolders(ctx, id, api.StatusQuery{Local: local}, c.local.LocalStatus, c.remote.Status)
}

// callHolders calls the holders of a CID, or only this peer if q.Local is set. It adds the other peers
// if q shows them.
func (c *Statuses) callHolders(ctx context.Context, id api.Cid, q api.StatusQuery,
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
	global, survey := pin.GlobalInfo(), shardSurvey{c: c, skip: q.Holdings}
	if q.Local {
		info, err := callLocal(ctx, id)
		if exists && c.isOtherForm(pin, info) {
			info.PinInfoShort = c.adjustForLag(c.cfg.Self, pin, info)
		}
		global.PeerMap[c.cfg.Self.String()] = info.PinInfoShort
		if err != nil {
			return global, err
		}
		return survey.withLocalShards(ctx, pin, global), nil
	}
	bounded, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, member := range c.peers.Members() {
		if exists && !pin.AllocatedTo(member) {
			if q.Shows(api.StatusRemote) {
				mu.Lock() // earlier goroutines may be writing
				global.PeerMap[member.String()] = c.localView(member, api.StatusRemote, pin.LastRequested(), "")
				mu.Unlock()
			}
			continue
		}
		wg.Go(func() {
			info, err := callPeer(bounded, c.peers, member, id, callLocal, callRemote)
			if err != nil {
				info.PinInfoShort = c.localView(member, api.StatusClusterError, time.Now(), serverpath.Hide(err.Error()))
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
	return survey.withShards(ctx, pin, global), nil
}

// adjustForLag returns a peer's status for pin, changed to pin_queued if the peer has not applied
// the pin's latest revision. That is so if a holder denies holding it, as after all peers crashed
// (INV-STATUS), or has pinned less depth than is now required, which does not count as a copy (INV-LAST).
// A claimed pin that has become shallower has the status of its shallow copy.
func (c *Statuses) adjustForLag(member peer.ID, pin api.Pin, reported api.PinInfo) api.PinInfoShort {
	answer := reported.PinInfoShort
	_, held := answer.ShallowCopyOf(pin.Mode)
	held = held && answer.Status != api.StatusPinned
	switch {
	case c.isOtherForm(pin, reported):
		answer = api.PinInfoShort{PeerName: answer.PeerName, IPFS: answer.IPFS, IPFSAddresses: answer.IPFSAddresses}
	case answer.Status == api.StatusPinned && !reported.Mode.Covers(pin.Mode):
		answer.Shallow = append(slices.Clip(answer.Shallow),
			api.ShallowCopy{Mode: reported.Mode, Complete: true, Measured: true, Blocks: answer.Blocks, Bytes: answer.Bytes})
	case answer.Status.Match(api.StatusUnpinned|api.StatusRemote) && pin.AllocatedTo(member):
	case pin.Claimed && (held || reported.Mode != "" && !pin.Mode.Covers(reported.Mode)):
		return answer.AtDepth(pin.Mode)
	default:
		return answer
	}
	answer.Status, answer.Timestamp = api.StatusPinQueued, pin.LastRequested()
	answer.Error = fmt.Sprintf("%s has not seen the current version of this pin: "+
		"it or this peer is behind on the Raft log (pin revision %d)", c.peers.NameOf(member), pin.Revision)
	return answer
}

// isOtherForm reports whether a peer's status was reached before the pin moved into or out of shards (INV-FORM).
func (c *Statuses) isOtherForm(pin api.Pin, reported api.PinInfo) bool {
	if pin.Sharding == nil && reported.Form == "" || reported.Status&(api.StatusPinned|unfinished) == 0 {
		return false
	}
	if pin.Claimed && pin.Mode.MaxDepth() >= 0 { // a view that may be shallower than what the holders store
		pin, _ = c.pinOf(pin.Cid)
	}
	return reported.Form != pin.Form()
}

// callPeer passes in to local if member is this peer, and to remote otherwise.
func callPeer[In, Out any](ctx context.Context, all *peers.Peers, member peer.ID, in In,
	local func(context.Context, In) (Out, error), remote func(context.Context, peer.ID, In) (Out, error)) (out Out, err error) {
	if member == all.Self() {
		return local(ctx, in)
	}
	err = all.Ask(ctx, member, func() (err error) {
		out, err = remote(ctx, member, in)
		return err
	})
	return out, err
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
	status, err := statusquery.Over(c).HoldingsOf(ctx, pin)
	if err != nil {
		return false
	}
	claims, err := c.state.ClaimsOn(pin.Cid.Cid)
	if err != nil {
		return false
	}
	return copies.Of(pin, status).SafeToDrop(c.cfg.Self, claims)
}

// pinOf returns the pin for id, or a pin with only its CID set and false.
func (c *Statuses) pinOf(id api.Cid) (api.Pin, bool) {
	pin, exists, err := c.state.Get(id.Cid)
	if err != nil || !exists {
		return api.Pin{Cid: id}, false
	}
	return pin, true
}

// StatusOf fetches the statuses of pins from all peers in parallel, under one deadline. Statuses
// that q does not show are omitted, and with q.Filter so are the pins that then have none.
func (c *Statuses) StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo {
	if len(pins) == 0 {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	members := []peer.ID{c.cfg.Self}
	if !q.Local {
		members = c.peers.Members()
	}
	reported := make([]map[string]api.PinInfo, len(members))
	failed := make([]error, len(members))
	var wg sync.WaitGroup
	for i, member := range members {
		wg.Go(func() { reported[i], failed[i] = c.fetchStatuses(bounded, member, pins) })
	}
	wg.Wait()
	// Look up each member's name and addresses once, not per pin.
	remote, keys := make([]api.PinInfoShort, len(members)), make([]string, len(members))
	for i, member := range members {
		remote[i], keys[i] = c.localView(member, api.StatusRemote, time.Time{}, ""), member.String()
	}
	out, doubts := make([]api.GlobalPinInfo, 0, len(pins)), c.peers.Doubts()
	survey, surveyed := shardSurvey{c: c, skip: q.Holdings}, 0
	for n, pin := range pins {
		global, sharded := pin.GlobalInfo(), pin.Sharding != nil
		for i, member := range members {
			if short := c.answerOf(member, pin, reported[i], failed[i], remote[i]); sharded || q.Shows(short.Status) {
				global.PeerMap[keys[i]] = short
			}
		}
		if peers.Mark(global, doubts); sharded && q.Local {
			global = survey.withLocalShards(ctx, pin, global)
			keepMatching(global, q)
		} else if sharded {
			if n >= surveyed {
				surveyed = n + survey.readAhead(ctx, pins[n:])
			}
			global = survey.withShards(ctx, pin, global)
			keepMatching(global, q)
		}
		if isListed(global, q) {
			out = append(out, global)
		}
	}
	return out
}

// answerOf returns a member's status of a pin, given the results of fetchStatuses and its status as a remote peer.
func (c *Statuses) answerOf(member peer.ID, pin api.Pin, reported map[string]api.PinInfo, failed error, short api.PinInfoShort) api.PinInfoShort {
	switch info, known := reported[pin.Cid.KeyString()]; {
	case known:
		return c.adjustForLag(member, pin, info)
	case !pin.AllocatedTo(member):
		short.Timestamp = pin.LastRequested()
	case failed != nil:
		short.Status, short.Timestamp, short.Error = api.StatusClusterError, time.Now(), serverpath.Hide(failed.Error())
	default: // committed, but not yet seen by the peer's tracker
		short.Status, short.Timestamp = api.StatusPinQueued, pin.LastRequested()
	}
	return short
}

// fetchStatuses returns one peer's statuses for pins, keyed by Cid.KeyString. On error it also
// returns those received so far.
func (c *Statuses) fetchStatuses(ctx context.Context, member peer.ID, pins []api.Pin) (map[string]api.PinInfo, error) {
	q := api.StatusQuery{SignedOnce: true}
	for _, pin := range pins {
		q.Cids = append(q.Cids, pin.Cid)
	}
	out, identity := map[string]api.PinInfo{}, peerIdentity{}
	collect := func(items iter.Seq2[api.PinInfo, error]) error {
		for info, err := range items {
			if err != nil {
				return err
			}
			identity.restore(&info.PinInfoShort)
			out[info.Cid.KeyString()] = info
		}
		return nil
	}
	if member == c.cfg.Self {
		return out, collect(c.local.LocalStatusAll(ctx, q))
	}
	err := c.peers.Ask(ctx, member, func() error { return collect(c.remote.StatusAll(ctx, member, q)) })
	return out, err
}

// StatusesAt streams one peer's statuses, ordered by CID bytes.
func (c *Statuses) StatusesAt(ctx context.Context, member peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	if member == c.cfg.Self {
		return c.local.LocalStatusAll(ctx, q)
	}
	if err := c.peers.Reachable(member); err != nil {
		return func(yield func(api.PinInfo, error) bool) { yield(api.PinInfo{}, err) }
	}
	return c.remote.StatusAll(ctx, member, q)
}
