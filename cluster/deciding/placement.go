package deciding

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Peers returns all members as allocator candidates. Those in excluded are neither usable nor live.
func (c *Decider) Peers(excluded map[peer.ID]bool) *allocator.Peers {
	candidates, _ := c.Look(excluded)
	return allocator.NewPeers(candidates, c.cfg.SpreadBy)
}

// Look returns the allocator candidates, and whether some peer's state is still undecided and
// should be known soon. Both come from one snapshot; otherwise a report arriving in between could
// make a temporary shortage look final.
func (c *Decider) Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool) {
	members := c.members()
	views := c.monitor.View()
	reports := make(map[peer.ID]api.PeerView, len(views))
	for _, v := range views {
		reports[v.Report.Peer] = v
	}
	stats, paused := c.state.Stats(), c.peers.Paused()
	size := meanSize(views, stats)
	out := make([]allocator.Candidate, 0, len(members))
	for _, id := range members {
		candidate := allocator.Candidate{ID: id}
		v, known := reports[id]
		undecided = undecided || !known || unsettled(v)
		if known && !excluded[id] {
			candidate.Free, candidate.Most, candidate.NoLevels = v.Report.FreeBytes, v.Report.PinMost, v.Report.NoLevels
			candidate.Coming = uint64(float64(toFetch(v.Report, stats)) * size)
			candidate.Used = v.Report.RepoBytes + candidate.Coming
			candidate.Garbage = garbage(v.Report, stats)
			candidate.Usable = v.State == api.PeerUp && v.Report.NodeError == "" && v.Report.FreeBytes > 0
			candidate.Resting = !c.peers.Rests(id).Until.IsZero()
			// A short absence, such as a restart, moves no replicas.
			candidate.Live = !v.State.Lost() || time.Since(v.Since) < c.cfg.BelowMaxGrace || candidate.Resting || paused
			candidate.Tags, candidate.Silent = v.Report.Tags, v.Report.Version == ""
			candidate.Why = unusableReason(v)
			if c.peers.Draining(id) {
				candidate.Usable, candidate.Leaving, candidate.Why = false, true, "it is being drained"
			}
		}
		out = append(out, candidate)
	}
	return out, undecided
}

// MeanSize returns the mean replica size in bytes, from the peers' reports.
func (c *Decider) MeanSize() float64 { return meanSize(c.monitor.View(), c.state.Stats()) }

// maxInitialMeanSize caps the estimated replica size while no peer holds any.
const maxInitialMeanSize = 1 << 20

// meanSize returns the mean replica size. It is used to estimate the bytes that a peer has yet to
// fetch; without that, an entire bulk write would be placed by the disk usage from before it started.
func meanSize(views []api.PeerView, stats state.Stats) float64 {
	var bytes, pins, all float64
	for _, v := range views {
		all += float64(v.Report.RepoBytes)
		if held := v.Report.Held; held != nil { // more exact than RepoBytes, which includes other data
			bytes, pins = bytes+float64(held.All().Bytes), pins+float64(held.All().Pins)
			continue
		}
		bytes += float64(v.Report.RepoBytes)
		pins += float64(assigned(v.Report.Peer, stats) - min(assigned(v.Report.Peer, stats), toFetch(v.Report, stats)))
	}
	if pins == 0 {
		return min(all, maxInitialMeanSize)
	}
	return bytes / pins
}

// assigned returns the number of pins allocated to a peer.
func assigned(id peer.ID, stats state.Stats) uint64 { return stats.Peers[id] + stats.Everywhere }

// toFetch returns the number of pins that a peer has yet to fetch: its reported queue plus those
// allocated since.
func toFetch(report api.PeerReport, stats state.Stats) uint64 {
	if report.PinsKnown == nil {
		return report.PinQueue
	}
	all := assigned(report.Peer, stats)
	return report.PinQueue + all - min(all, *report.PinsKnown)
}

// garbage estimates the bytes that GC could free on a peer. It is 0 while fetches are pending,
// because partial pins are not garbage. It wrongly includes the user's own node pins and MFS files;
// at worst a replica does not fit and is declined.
func garbage(report api.PeerReport, stats state.Stats) uint64 {
	if report.Held == nil || toFetch(report, stats) > 0 {
		return 0
	}
	return report.RepoBytes - min(report.RepoBytes, report.Held.All().Bytes)
}

// members returns the peers that can be allocated pins. A peer being removed leaves the replicated
// member list shortly before it leaves the Raft configuration.
func (c *Decider) members() []peer.ID {
	bootstrapped := c.state.ClusterID() != ""
	return slices.DeleteFunc(c.peers.Members(), func(id peer.ID) bool {
		_, known, err := c.state.Member(id)
		return bootstrapped && err == nil && !known
	})
}

// unsettled reports whether a peer that cannot take replicas now may be up within seconds, as after
// a start or an election. See docs/internals/decisions/membership.md.
func unsettled(v api.PeerView) bool {
	switch v.State {
	case api.PeerUnknown: // the new leader has no view yet
		return true
	case api.PeerSuspect: // too few reports, or its node is starting
		return v.Report.NodeError == "" || time.Since(v.Since) < nodeStartupGrace
	case api.PeerDown: // it is back but needs more good reports
		return v.Silent < reportWait && v.Report.NodeError == ""
	}
	return false
}

// unusableReason returns why a peer gets no new replicas, or "".
func unusableReason(v api.PeerView) string {
	switch {
	case v.Report.NodeError != "":
		return "its IPFS node is not working: " + v.Report.NodeError
	case v.State != api.PeerUp:
		return "it is " + string(v.State)
	case v.Report.FreeBytes == 0:
		return noSpace
	}
	return ""
}

const noSpace = "it has no free space"

// asNoSpace turns a not_enough_peers error into no_space if free space is all that the peers lack.
func asNoSpace(err error, peers *allocator.Peers, req *allocator.Request) error {
	if !errors.Is(err, api.ErrNotEnoughPeers) {
		return err
	}
	full := 0
	for _, candidate := range peers.Candidates() {
		if candidate.Why == noSpace || candidate.Usable && !candidate.HasRoom(req) && !slices.Contains(req.Have, candidate.ID) {
			full++
		} else if !candidate.Usable {
			return err
		}
	}
	if full == 0 {
		return err
	}
	return api.Errorf(api.CodeNoSpace, "%w; free space on the full peers ('cluster-ctl ipfs gc'), or add peers", err)
}

// place chooses the holders of one pin.
func (c *Decider) place(ctx context.Context, req allocator.Request) (decision allocator.Decision, err error) {
	err = c.withPeers(ctx, func(peers *allocator.Peers) error {
		decision, err = placeWithSize(ctx, c, peers, req)
		return asNoSpace(err, peers, &req)
	})
	return decision, err
}

// withPeers calls decide with a peer snapshot. If there are too few peers just after a start or an
// election, it waits up to reportWait for more reports and retries.
func (c *Decider) withPeers(ctx context.Context, decide func(*allocator.Peers) error) error {
	if recent := c.cachedSnapshot(); recent != nil && decide(recent.peers) == nil {
		return nil
	}
	var timeout <-chan time.Time // created on the first wait
	for {
		seen := c.takeSnapshot()
		err := decide(seen.peers)
		if !errors.Is(err, api.ErrNotEnoughPeers) || !seen.undecided {
			return err
		}
		if timeout == nil {
			timeout = time.After(reportWait)
		}
		select {
		case <-seen.changed:
		case <-timeout:
			return err
		case <-ctx.Done():
			return err
		}
	}
}

// newRequest builds the allocator request for a pin.
func newRequest(c *Decider, id api.Cid, o api.PinOptions, have []peer.ID) allocator.Request {
	known, depth := pinSize{}, o.Mode.MaxDepth() // sizes of depth-limited pins are not cached
	switch {
	case depth < 0:
		known = c.sizes.get(id)
	case depth == 0: // a direct pin is one block
		known.bytes = 1
	}
	return allocator.Request{Cid: id.Cid, Bytes: known.bytes, More: known.partial, Levels: depth > 0, Min: o.ReplicationFactorMin, Max: o.ReplicationFactorMax, Prefer: o.UserAllocations, Have: have, Doubted: c.peers.Doubted(id, have),
		Giving: rebalanceSource(c.state.Rebalance(), c.monitor, id, have, o.ReplicationFactorMax), Require: o.Require, Avoid: o.Avoid, SpreadBy: o.SpreadBy}
}

// checkDepthSupport rejects a depth-limited pin on all peers if some peer does not support such pins.
func checkDepthSupport(monitor Monitor, o *api.PinOptions) error {
	if o.Mode.MaxDepth() < 1 || o.ReplicationFactorMin != api.Everywhere {
		return nil
	}
	for _, v := range monitor.View() {
		if v.Report.NoLevels {
			return api.Errorf(api.CodeUnsupported, "%s uses an external IPFS node, which does not support depth-limited pins, so this pin cannot go on every peer; "+
				"set a replica count, for example --replication 2", v.Report.Name)
		}
	}
	return nil
}

// rebalanceSource returns the holder whose replica a rebalance is moving to another holder, or "".
func rebalanceSource(order api.RebalanceOrder, monitor Monitor, id api.Cid, have []peer.ID, limit int) peer.ID {
	from, gives := order.Gives(id, have)
	if !gives || limit < 1 || len(have) <= limit {
		return ""
	}
	live := 0
	for _, view := range monitor.View() {
		if !view.State.Lost() && slices.Contains(have, view.Report.Peer) {
			live++
		}
	}
	if live <= limit { // the extra holders are lost peers that may have the last copy
		return ""
	}
	return from
}

// Consider takes one peer snapshot and returns a function that computes a pin's ideal placement from it.
func (c *Decider) Consider() func(api.Pin) (allocator.Decision, error) {
	peers := c.Peers(nil)
	return func(pin api.Pin) (allocator.Decision, error) {
		return peers.Place(newRequest(c, pin.Cid, pin.PinOptions, pin.Allocations))
	}
}

// Fewer computes the placement of a pin that may be over-replicated. status gives each holder's
// progress, so that complete copies are kept.
func (c *Decider) Fewer(pin api.Pin, status func(peer.ID) api.TrackerStatus) (allocator.Decision, error) {
	return c.Peers(nil).Place(withStatuses(c, newRequest(c, pin.Cid, pin.PinOptions, pin.Allocations), status))
}

// withStatuses adds the holders' statuses to req.
func withStatuses(c *Decider, req allocator.Request, status func(peer.ID) api.TrackerStatus) allocator.Request {
	req.Status = status
	req.Copied = slices.ContainsFunc(req.Have, func(id peer.ID) bool { return status(id) == api.StatusPinned && !c.peers.Draining(id) })
	return req
}

// newRepinRequest is newRequest for a pin that may already exist. If it has more holders than the
// new maximum, their statuses are fetched so that complete copies are kept.
func newRepinRequest(ctx context.Context, c *Decider, by placer, current api.Pin, id api.Cid, o api.PinOptions, have []peer.ID) allocator.Request {
	if current.Revision != 0 && current.IsEverywhere() {
		have = c.members()
	}
	request := newRequest(c, id, o, have)
	if current.Revision == 0 || len(have) <= o.ReplicationFactorMax {
		return request
	}
	info := by.holders(ctx, current)
	return withStatuses(c, request, func(id peer.ID) api.TrackerStatus { return info.PeerMap[id.String()].Trusted() })
}

// placer holds the placement functions of a single or a bulk write.
type placer struct {
	place placeFunc
	// members returns the current members, or those at the start of a batch. The log rejects an
	// allocation to a peer removed since.
	members func() []peer.ID
	// holders returns the holders' statuses for an existing pin.
	holders func(context.Context, api.Pin) api.GlobalPinInfo
}

// holderStatuses fetches the statuses of one pin from its holders.
func holderStatuses(c *Decider) func(context.Context, api.Pin) api.GlobalPinInfo {
	return func(ctx context.Context, pin api.Pin) api.GlobalPinInfo {
		info, err := c.statuses.Status(ctx, pin.Cid, false)
		if err != nil {
			return api.GlobalPinInfo{} // no peer is known to have it
		}
		return info
	}
}

// batchHolderStatuses returns a function that fetches the statuses of all pins in batch on first
// use, so that a bulk write does not wait for the peers on every line. Pins with one holder form a
// separate batch, which most writes never need.
func batchHolderStatuses(c *Decider, batch []api.Pin) func(context.Context, api.Pin) api.GlobalPinInfo {
	known := map[string]api.GlobalPinInfo{}
	return func(ctx context.Context, pin api.Pin) api.GlobalPinInfo {
		if _, is := known[pin.Cid.KeyString()]; !is {
			one := len(pin.Allocations) == 1
			alike := slices.DeleteFunc(slices.Clone(batch), func(p api.Pin) bool { return p.Revision == 0 || one != (len(p.Allocations) == 1) })
			for _, info := range c.statuses.StatusOf(ctx, alike, api.StatusQuery{}) {
				known[info.Cid.KeyString()] = info
			}
		}
		return known[pin.Cid.KeyString()] // zero if no peer is known to have it
	}
}

// Replace allocates new replicas for a pin that has lost holders, and returns the command or
// agreement.ErrNothingToDo. Unless copied (a live holder has a complete copy), lost holders stay
// allocated, because one may have the last copy. Live holders are never dropped, because their
// statuses are not known.
//
// If too few peers remain for the pin's minimum, it gets as many replicas as possible and keeps all
// its holders.
func (c *Decider) Replace(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error) {
	command, err := replace(ctx, c, pin, c.Peers(lost), copied, pin.ReplicationFactorMin)
	if len(lost) == 0 || !errors.Is(err, api.ErrNotEnoughPeers) {
		return command, err
	}
	// Pending fetch sizes are estimates and can be far too high during a bulk write. Ignore them rather
	// than delay a repair.
	candidates, _ := c.Look(lost)
	for i := range candidates {
		candidates[i].Coming = 0
	}
	peers := allocator.NewPeers(candidates, c.cfg.SpreadBy)
	for lowest := pin.ReplicationFactorMin; lowest > 0; lowest-- {
		if some, failed := replace(ctx, c, pin, peers, copied && lowest == pin.ReplicationFactorMin, lowest); failed == nil {
			return some, nil
		}
	}
	return command, err
}

func replace(ctx context.Context, c *Decider, pin api.Pin, peers *allocator.Peers, copied bool, lowest int) (agreement.Command, error) {
	request := newRequest(c, pin.Cid, pin.PinOptions, pin.Allocations)
	request.Min, request.Copied = lowest, copied
	request.Status = func(peer.ID) api.TrackerStatus { return api.StatusUndefined }
	decision, err := placeWithSize(ctx, c, peers, request)
	if err != nil {
		return nil, err
	}
	if len(decision.Added) == 0 && len(decision.Dropped) == 0 {
		return nil, agreement.ErrNothingToDo
	}
	expect := pin.Revision
	pin.Allocations = decision.Allocations
	return state.PinCommand{Pin: pin, Expect: expect, RequestID: agreement.NewRequestID(), At: c.wall()}, nil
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
