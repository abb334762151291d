package deciding

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// snapshotTTL is how long a peer snapshot is reused. The underlying reports are seconds apart, and
// with a thousand peers a snapshot costs more than the rest of a pin decision.
const snapshotTTL = 50 * time.Millisecond

// peerSnapshot is a cached view of all peers, prepared for the allocator.
type peerSnapshot struct {
	peers     *allocator.Peers
	undecided bool // some peer's health is not known yet, but should be within seconds
	at        time.Time
	changed   <-chan struct{} // closed when a peer joins, leaves or changes state
	members   uint64          // state.MembersChanged at the time of the snapshot
}

// cachedSnapshot returns the last snapshot if it is still fresh, or nil. Do not reject a request
// based on it: space may have been freed since.
func (c *Decider) cachedSnapshot() *peerSnapshot {
	s := c.snapshot.Load()
	if s == nil || time.Since(s.at) >= snapshotTTL || s.members != c.deps.State.MembersChanged() {
		return nil
	}
	select {
	case <-s.changed:
		return nil
	default:
		return s
	}
}

// takeSnapshot takes and caches a new snapshot.
func (c *Decider) takeSnapshot() *peerSnapshot {
	s := &peerSnapshot{at: time.Now(), changed: c.deps.Monitor.Changed(), members: c.deps.State.MembersChanged()}
	candidates, undecided := c.Look(nil)
	s.peers, s.undecided = allocator.NewPeers(candidates, c.cfg.SpreadBy), undecided
	c.snapshot.Store(s)
	return s
}

// Peers returns all members as allocator candidates. Those in excluded are neither usable nor live.
func (c *Decider) Peers(excluded map[peer.ID]bool) *allocator.Peers {
	candidates, _ := c.Look(excluded)
	return allocator.NewPeers(candidates, c.cfg.SpreadBy)
}

// Look returns all members as allocator candidates, and whether some peer's health is not known yet
// but should be soon. Both come from one snapshot; otherwise a report arriving in between could
// make a temporary shortage look final.
func (c *Decider) Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool) {
	members := c.members()
	views := c.deps.Monitor.View()
	reports := make(map[peer.ID]api.PeerView, len(views))
	for _, v := range views {
		reports[v.Report.Peer] = v
	}
	stats, paused := c.deps.State.Stats(), c.deps.Peers.Paused()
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
			candidate.Resting = !c.deps.Peers.Rests(id).Until.IsZero()
			// A short absence, such as a restart, moves no replicas.
			candidate.Live = !v.State.Lost() || time.Since(v.Since) < c.cfg.Limits.Current().BelowMaxGrace || candidate.Resting || paused
			candidate.Tags, candidate.Silent = v.Report.Tags, v.Report.Version == ""
			candidate.Why = unusableReason(v)
			if candidate.Usable && v.Report.Stopping { // it counts as up for a few more seconds
				candidate.Resting, candidate.Why = true, "it has stopped"
			}
			if candidate.Usable && v.Sick != nil {
				candidate.Resting, candidate.Why = true, "it is sick"
			}
			if c.deps.Peers.Draining(id) {
				candidate.Usable, candidate.Leaving, candidate.Why = false, true, "it is being drained"
			}
		}
		out = append(out, candidate)
	}
	return out, undecided
}

// MeanSize returns the mean replica size in bytes, from the peers' reports.
func (c *Decider) MeanSize() float64 { return meanSize(c.deps.Monitor.View(), c.deps.State.Stats()) }

// maxInitialMeanSize caps the estimated replica size, in bytes, while no peer holds any.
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
	bootstrapped := c.deps.State.ClusterID() != ""
	return slices.DeleteFunc(c.deps.Peers.Members(), func(id peer.ID) bool {
		_, known, err := c.deps.State.Member(id)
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

// reportWait is how long a decision waits for peers' first reports to a new leader.
const reportWait = 5 * time.Second

// nodeStartupGrace is how long a failing IPFS node is assumed to be still starting.
const nodeStartupGrace = 30 * time.Second
