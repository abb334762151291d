package sickness

import (
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// A write may take diskLimit, or outlierFactor times as long as on the median peer, up to hungDisk.
	diskLimit     = 6 * time.Second
	hungDisk      = 30 * time.Second
	outlierFactor = 5
	// slowLimit replaces diskLimit for a long series of writes.
	slowLimit = 1500 * time.Millisecond
	// Work on the repository excuses a waiting write for busyWait afterwards, and slow writes for busySlow.
	busyWait = 5 * time.Second
	busySlow = 30 * time.Second
	// lagLimit is how long a follower that is behind may apply nothing. Raft's longest backoff is a third of it.
	lagLimit = 30 * time.Second
	// A peer's median link may lose lossLimit percent of its packets, plus lossFactor times as many as the median
	// link between other peers. A link below cleanLoss percent shows that both of its ends work.
	lossLimit  = 8
	lossFactor = 3
	cleanLoss  = 3
	// recoveryTime is how long a sick peer must stay below half of the limits.
	recoveryTime = 15 * time.Second
)

// BusyBytes is the change in the size of a repository that shows that its disk is working under load.
const BusyBytes = 16 << 20

// Evidence is what the leader knows about a peer that is not down.
type Evidence struct {
	Peer   peer.ID
	Vitals api.Vitals
	Leads  bool
	Stale  bool          // its reports are overdue, so it cannot recover
	Stuck  time.Duration // how long it has been behind the leader without applying an entry
	Busy   time.Time     // when its repository last changed by BusyBytes between two reports
	Last   Verdict
}

// Verdict is the result for one peer. The zero value means healthy.
type Verdict struct {
	Sick      *api.Sickness
	Confirmed time.Time // when the evidence last supported Sick
}

// Judge returns a verdict for each of the peers. It is pure.
func Judge(peers []Evidence, now time.Time) []Verdict {
	links, lossy := linksOf(peers), map[peer.ID]bool{}
	for i := range peers {
		if sick := peers[i].Last.Sick; sick != nil && sick.Cause == api.CauseSickLinks {
			lossy[peers[i].Peer] = true
		}
	}
	out := make([]Verdict, len(peers))
	for i := range peers {
		p := &peers[i]
		last := p.Last.Sick
		switch cause, detail := diagnose(p, peers, links, lossy, now); {
		case cause == "" && last == nil:
		case last == nil:
			out[i] = Verdict{&api.Sickness{Cause: cause, Detail: detail, Since: now}, now}
		case cause == last.Cause, p.Stale: // an unchanged verdict adds nothing to the leader's digests
			out[i] = Verdict{last, now}
		case cause != "":
			out[i] = Verdict{&api.Sickness{Cause: cause, Detail: detail, Since: last.Since}, now}
		case now.Sub(p.Last.Confirmed) < recoveryTime:
			out[i] = p.Last
		}
	}
	return out
}

// diagnose returns what is wrong with p now, or "".
func diagnose(p *Evidence, peers []Evidence, links map[link]int, lossy map[peer.ID]bool, now time.Time) (cause api.AlertCause, detail string) {
	weight := 1
	if p.Last.Sick != nil {
		weight = 2
	}
	if cause, detail = diagnoseDisk(p, peers, weight, now); cause != "" {
		return cause, detail
	}
	if percent := excessLoss(p.Peer, links, lossy, weight); percent > 0 {
		return api.CauseSickLinks, fmt.Sprintf("its connections to other peers lose packets (%d%% when this began)", percent)
	}
	lag := func(other *Evidence) (time.Duration, bool) { return other.Stuck, !other.Leads }
	if stuck := p.Stuck * time.Duration(weight); stuck >= lagLimit && stuck >= outlierFactor*usual(p, peers, lag) {
		return api.CauseSickLag, "it is behind the leader and does not apply the Raft log"
	}
	return "", ""
}

func diagnoseDisk(p *Evidence, peers []Evidence, weight int, now time.Time) (cause api.AlertCause, detail string) {
	v, idle := &p.Vitals, now.Sub(p.Busy)
	wait, slow := v.DiskWait*time.Duration(weight), v.SlowWrite*time.Duration(weight)
	if wait < diskLimit && slow == 0 {
		return "", ""
	}
	if !OfDisk(p.Last.Sick) { // half of the limit would make a slow disk a frozen one
		wait = v.DiskWait
	}
	limit := outlierFactor * usual(p, peers, func(other *Evidence) (time.Duration, bool) {
		return max(other.Vitals.DiskWait, other.Vitals.DiskSlowest), true
	})
	if wait >= hungDisk || wait >= max(diskLimit, limit) && idle >= busyWait {
		return api.CauseSickDisk, "writes to the disk of " + v.DiskPath + " do not finish"
	}
	hasBetter := slices.ContainsFunc(peers, func(other Evidence) bool { return other.Peer != p.Peer && other.Last.Sick == nil })
	if slow >= max(slowLimit, limit) && idle >= busySlow && hasBetter {
		return api.CauseSickSlowDisk, "every write to the disk of " + v.SlowPath + " takes more than a second"
	}
	return "", ""
}

// usual returns the upper median of a measurement on the healthy peers other than p, or 0 if there are none.
func usual(p *Evidence, peers []Evidence, measure func(*Evidence) (value time.Duration, applies bool)) time.Duration {
	var values []time.Duration
	for i := range peers {
		if value, applies := measure(&peers[i]); applies && &peers[i] != p && peers[i].Last.Sick == nil {
			values = append(values, value)
		}
	}
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[len(values)/2]
}

// link is a pair of peers, in ascending order.
type link [2]peer.ID

// linksOf returns the loss of each measured link in its worse direction.
func linksOf(peers []Evidence) map[link]int {
	links := map[link]int{}
	for i := range peers {
		for _, to := range peers[i].Vitals.Links {
			l := link{min(peers[i].Peer, to.Peer), max(peers[i].Peer, to.Peer)}
			links[l] = max(links[l], to.Percent)
		}
	}
	return links
}

// excessLoss returns the median loss of a peer's links if the peer is to blame for it, and otherwise 0. One
// link does not show which end is at fault. The links of peers that are known to be lossy excuse no other.
func excessLoss(id peer.ID, links map[link]int, lossy map[peer.ID]bool, weight int) int {
	var own, others []int
	for l, percent := range links {
		if l[0] == id || l[1] == id {
			own = append(own, percent)
		} else if !lossy[l[0]] && !lossy[l[1]] {
			others = append(others, percent)
		}
	}
	if len(own) < 2 || len(others) == 0 {
		return 0
	}
	slices.Sort(own)
	median, quartile := own[(len(own)-1)/2], own[(len(own)-1)/4]
	if weight*median < lossLimit || weight*quartile < cleanLoss {
		return 0
	}
	if slices.Sort(others); weight*median < lossLimit+lossFactor*others[(len(others)-1)/2] {
		return 0
	}
	return median
}

// OfDisk reports whether a peer is sick because its disk is frozen, so that any call to it may block.
func OfDisk(sick *api.Sickness) bool { return sick != nil && sick.Cause == api.CauseSickDisk }

// Stalled reports whether a peer has a write that has waited for long enough to make it sick.
func Stalled(v api.Vitals) bool { return v.DiskWait >= diskLimit }

// LosesTo reports whether a peer loses a notable share of its packets to another.
func LosesTo(v api.Vitals, to peer.ID) bool {
	return slices.ContainsFunc(v.Links, func(l api.LinkLoss) bool { return l.Peer == to && l.Percent >= cleanLoss })
}
