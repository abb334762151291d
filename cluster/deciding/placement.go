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

// Peers returns every member as the allocator sees it. Those in excluded are neither
// usable nor holders.
func (c *Decider) Peers(excluded map[peer.ID]bool) *allocator.Peers {
	candidates, _ := c.Look(excluded)
	return allocator.NewPeers(candidates, c.cfg.SpreadBy)
}

// Look returns the candidates, and whether it will soon be known better who can
// take a replica. Both are from one moment: a report that came between two looks
// would make a refusal of what the first one saw look final.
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
			// A peer that restarts keeps its replicas: nothing moves for a short absence.
			candidate.Live = !v.State.Lost() || time.Since(v.Since) < c.cfg.BelowMaxGrace || candidate.Resting || paused
			candidate.Tags, candidate.Silent = v.Report.Tags, v.Report.Version == ""
			candidate.Why = refusal(v)
			if c.peers.Draining(id) {
				candidate.Usable, candidate.Leaving, candidate.Why = false, true, "it is being drained"
			}
		}
		out = append(out, candidate)
	}
	return out, undecided
}

// MeanSize is how many bytes a replica takes on average, as the peers report.
func (c *Decider) MeanSize() float64 { return meanSize(c.monitor.View(), c.state.Stats()) }

// firstSize is how many bytes a replica is taken to have at most while nobody holds any.
const firstSize = 1 << 20

// meanSize is what a replica takes on average. What a peer was given and has not
// fetched yet counts with it: otherwise all of a bulk write would go by how full
// the peers were before it.
func meanSize(views []api.PeerView, stats state.Stats) float64 {
	var bytes, pins, all float64
	for _, v := range views {
		all += float64(v.Report.RepoBytes)
		if held := v.Report.Held; held != nil { // a repository has other things as well
			bytes, pins = bytes+float64(held.All().Bytes), pins+float64(held.All().Pins)
			continue
		}
		bytes += float64(v.Report.RepoBytes)
		pins += float64(assigned(v.Report.Peer, stats) - min(assigned(v.Report.Peer, stats), toFetch(v.Report, stats)))
	}
	if pins == 0 {
		return min(all, firstSize)
	}
	return bytes / pins
}

// assigned is how many pins a peer shall have.
func assigned(id peer.ID, stats state.Stats) uint64 { return stats.Peers[id] + stats.Everywhere }

// toFetch is how many pins a peer has still to fetch: those of its last report, and what it
// was given since then.
func toFetch(report api.PeerReport, stats state.Stats) uint64 {
	if report.PinsKnown == nil {
		return report.PinQueue
	}
	all := assigned(report.Peer, stats)
	return report.PinQueue + all - min(all, *report.PinsKnown)
}

// garbage is what a peer has and does not need for its pins. While it has some to fetch, their
// parts are no garbage. Nor are the user's own pins and files, which nobody counts: at worst a
// replica finds no space there, and is declined.
func garbage(report api.PeerReport, stats state.Stats) uint64 {
	if report.Held == nil || toFetch(report, stats) > 0 {
		return 0
	}
	return report.RepoBytes - min(report.RepoBytes, report.Held.All().Bytes)
}

// members are the peers that a pin can be given to. One that is being removed
// leaves the pinset first, and the agreement a moment later.
func (c *Decider) members() []peer.ID {
	founded := c.state.ClusterID() != ""
	return slices.DeleteFunc(c.peers.Members(), func(id peer.ID) bool {
		_, known, err := c.state.Member(id)
		return founded && err == nil && !known
	})
}

// unsettled says that a peer which cannot be given replicas now may be found up
// within seconds: right after a start or an election little is known. See
// docs/internals/decisions/membership.md.
func unsettled(v api.PeerView) bool {
	switch v.State {
	case api.PeerUnknown: // this leader has not taken up its post
		return true
	case api.PeerSuspect: // not heard enough of; or its node opens
		return v.Report.NodeError == "" || time.Since(v.Since) < nodeOpens
	case api.PeerDown: // it is back, and has to prove itself
		return v.Silent < reportWait && v.Report.NodeError == ""
	}
	return false
}

// refusal says why a peer is not given new replicas, if it is not.
func refusal(v api.PeerView) string {
	switch {
	case v.Report.NodeError != "":
		return "its IPFS node does not work: " + v.Report.NodeError
	case v.State != api.PeerUp:
		return "it is " + string(v.State)
	case v.Report.FreeBytes == 0:
		return noSpace
	}
	return ""
}

const noSpace = "it has no free space"

// lack gives a refusal for want of peers the code no_space when space is all
// that the peers lack.
func lack(err error, peers *allocator.Peers, req *allocator.Request) error {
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

// place asks the allocator.
func (c *Decider) place(ctx context.Context, req allocator.Request) (decision allocator.Decision, err error) {
	err = c.settle(ctx, func(peers *allocator.Peers) error {
		decision, err = placeOn(ctx, c, peers, req)
		return lack(err, peers, &req)
	})
	return decision, err
}

// settle makes a decision about the candidates. Just after a start or an
// election it waits for the reports that are to come rather than refuse for
// want of peers.
func (c *Decider) settle(ctx context.Context, decide func(*allocator.Peers) error) error {
	if recent := c.recent(); recent != nil && decide(recent.peers) == nil {
		return nil
	}
	var enough <-chan time.Time // made for who has to wait
	for {
		seen := c.lookAgain()
		err := decide(seen.peers)
		if !errors.Is(err, api.ErrNotEnoughPeers) || !seen.undecided {
			return err
		}
		if enough == nil {
			enough = time.After(reportWait)
		}
		select {
		case <-seen.changed:
		case <-enough:
			return err
		case <-ctx.Done():
			return err
		}
	}
}

// placing is what the allocator has to know of a pin.
func placing(c *Decider, id api.Cid, o api.PinOptions, have []peer.ID) allocator.Request {
	known, depth := size{}, o.Mode.MaxDepth() // of some levels nobody remembers the size
	switch {
	case depth < 0:
		known = c.sizes.of(id)
	case depth == 0: // that keeps one block, whatever is below
		known.bytes = 1
	}
	return allocator.Request{Cid: id.Cid, Bytes: known.bytes, More: known.more, Levels: depth > 0, Min: o.ReplicationFactorMin, Max: o.ReplicationFactorMax, Prefer: o.UserAllocations, Have: have, Doubted: c.peers.Doubted(id, have),
		Giving: giving(c.state.Rebalance(), c.monitor, id, have, o.ReplicationFactorMax), Require: o.Require, Avoid: o.Avoid, SpreadBy: o.SpreadBy}
}

// everyPeerKeeps refuses a pin of some levels for every peer while one of them cannot have it.
func everyPeerKeeps(monitor Monitor, o *api.PinOptions) error {
	if o.Mode.MaxDepth() < 1 || o.ReplicationFactorMin != api.Everywhere {
		return nil
	}
	for _, v := range monitor.View() {
		if v.Report.NoLevels {
			return api.Errorf(api.CodeUnsupported, "%s cannot keep some levels of a DAG, because its IPFS node runs elsewhere, so not every peer can have this pin; give a number of replicas, as with --replication 2", v.Report.Name)
		}
	}
	return nil
}

// giving is the holder that gives its replica to another one, while the peers are made
// equally full: the one that has more of the pin than the new one.
func giving(order api.RebalanceOrder, monitor Monitor, id api.Cid, have []peer.ID, most int) peer.ID {
	from, gives := order.Gives(id, have)
	if !gives || most < 1 || len(have) <= most {
		return ""
	}
	live := 0
	for _, view := range monitor.View() {
		if !view.State.Lost() && slices.Contains(have, view.Report.Peer) {
			live++
		}
	}
	if live <= most { // the others are lost ones that may have the last copy
		return ""
	}
	return from
}

// Consider looks at the peers, and returns what says where a pin should be.
func (c *Decider) Consider() func(api.Pin) (allocator.Decision, error) {
	peers := c.Peers(nil)
	return func(pin api.Pin) (allocator.Decision, error) {
		return peers.Place(placing(c, pin.Cid, pin.PinOptions, pin.Allocations))
	}
}

// Fewer says who of the present holders, that say how far they are, keeps a pin that may
// have too many, and who gets it.
func (c *Decider) Fewer(pin api.Pin, status func(peer.ID) api.TrackerStatus) (allocator.Decision, error) {
	return c.Peers(nil).Place(asked(c, placing(c, pin.Cid, pin.PinOptions, pin.Allocations), status))
}

// asked is a request whose holders say how far they are.
func asked(c *Decider, req allocator.Request, status func(peer.ID) api.TrackerStatus) allocator.Request {
	req.Status = status
	req.Copied = slices.ContainsFunc(req.Have, func(id peer.ID) bool { return status(id) == api.StatusPinned && !c.peers.Draining(id) })
	return req
}

// placingAgain is placing for a pin that may be there. When it has more holders than it may
// have these are asked: it shall not be those that go who have it whole.
func placingAgain(ctx context.Context, c *Decider, by placer, current api.Pin, id api.Cid, o api.PinOptions, have []peer.ID) allocator.Request {
	if current.Revision != 0 && current.IsEverywhere() {
		have = c.members()
	}
	request := placing(c, id, o, have)
	if current.Revision == 0 || len(have) <= o.ReplicationFactorMax {
		return request
	}
	info := by.holders(ctx, current)
	return asked(c, request, func(id peer.ID) api.TrackerStatus { return info.PeerMap[id.String()].Trusted() })
}

// placer says who shall hold pins.
type placer struct {
	place placeFunc
	// members are those that there are now, or were when many pins began to be decided:
	// nobody who left since is given one, as the log refuses it.
	members func() []peer.ID
	// holders tells how far those of a pin are that is there.
	holders func(context.Context, api.Pin) api.GlobalPinInfo
}

// holdersOf asks about one pin, and its holders only.
func holdersOf(c *Decider) func(context.Context, api.Pin) api.GlobalPinInfo {
	return func(ctx context.Context, pin api.Pin) api.GlobalPinInfo {
		info, err := c.statuses.Status(ctx, pin.Cid, false)
		if err != nil {
			return api.GlobalPinInfo{} // nobody is known to have it
		}
		return info
	}
}

// holdersAmong asks about many pins at once, when the first of them is asked for: a bulk
// write shall not wait for the peers at each line. Those with one holder are asked about by
// themselves: most writes need to know nothing of them.
func holdersAmong(c *Decider, many []api.Pin) func(context.Context, api.Pin) api.GlobalPinInfo {
	known := map[string]api.GlobalPinInfo{}
	return func(ctx context.Context, pin api.Pin) api.GlobalPinInfo {
		if _, is := known[pin.Cid.KeyString()]; !is {
			one := len(pin.Allocations) == 1
			alike := slices.DeleteFunc(slices.Clone(many), func(p api.Pin) bool { return p.Revision == 0 || one != (len(p.Allocations) == 1) })
			for _, info := range c.statuses.StatusOf(ctx, alike, api.StatusQuery{}) {
				known[info.Cid.KeyString()] = info
			}
		}
		return known[pin.Cid.KeyString()] // zero: nobody is known to have it
	}
}

// Replace decides new replicas for a pin some of whose holders are lost, and
// returns the command, or agreement.ErrNothingToDo. Unless a live holder is known to
// have all of it, those that are not live stay beside the new ones: one of them may
// have the last copy. Nor does a live holder go, though there are too many: nobody was
// asked which of them has the pin whole.
//
// Where there are fewer peers than the pin wants at least, and some holders are lost, it gets
// the copies that there can be, and keeps all its holders.
func (c *Decider) Replace(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error) {
	command, err := replace(ctx, c, pin, c.Peers(lost), copied, pin.ReplicationFactorMin)
	if len(lost) == 0 || !errors.Is(err, api.ErrNotEnoughPeers) {
		return command, err
	}
	// How much peers have still to fetch is a guess, and in the middle of a bulk write one that
	// can be far too high. A pin that has lost a holder does not wait for that.
	candidates, _ := c.Look(lost)
	for i := range candidates {
		candidates[i].Coming = 0
	}
	peers := allocator.NewPeers(candidates, c.cfg.SpreadBy)
	for least := pin.ReplicationFactorMin; least > 0; least-- {
		if some, failed := replace(ctx, c, pin, peers, copied && least == pin.ReplicationFactorMin, least); failed == nil {
			return some, nil
		}
	}
	return command, err
}

func replace(ctx context.Context, c *Decider, pin api.Pin, peers *allocator.Peers, copied bool, least int) (agreement.Command, error) {
	request := placing(c, pin.Cid, pin.PinOptions, pin.Allocations)
	request.Min, request.Copied = least, copied
	request.Status = func(peer.ID) api.TrackerStatus { return api.StatusUndefined }
	decision, err := placeOn(ctx, c, peers, request)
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

// randomCid stands for a root that is not known yet.
func randomCid() cid.Cid {
	var seed [32]byte
	_, _ = rand.Read(seed[:]) // never fails (crypto/rand)
	digest, err := multihash.Encode(seed[:], multihash.SHA2_256)
	if err != nil {
		return cid.Undef // cannot happen: the length fits the code
	}
	return cid.NewCidV1(cid.Raw, digest)
}
