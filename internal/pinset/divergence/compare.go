package divergence

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// history holds the known digests of one peer's pinset, each valid for a range of log indexes.
type history []api.PinsetDigest

// at returns the digest at a log index, if it is known.
func (h history) at(index uint64) (sum uint64, known bool) {
	for _, d := range h {
		if d.First <= index && index <= d.Last {
			return d.Sum, true
		}
	}
	return 0, false
}

// last returns the highest log index with a digest.
func (h history) last() (index uint64) {
	for _, d := range h {
		index = max(index, d.Last)
	}
	return index
}

// compare compares two replicas at the highest log index at which both digests are known.
func (h history) compare(other history) (same, known bool) {
	var highest uint64
	for _, a := range h {
		for _, b := range other {
			if index := min(a.Last, b.Last); index >= max(a.First, b.First) && (!known || index > highest) {
				highest, same, known = index, a.Sum == b.Sum, true
			}
		}
	}
	return same, known
}

// voter is another voter that is up and reports digests of this peer's format.
type voter struct {
	id      peer.ID
	name    string
	digests history
}

// voterSet holds the voters that a replica is compared with.
type voterSet struct {
	others []voter
	self   bool // this peer is a voter
	quorum int  // a majority of all voters, including those that are down or report no digest
}

// outcome is the result of a comparison.
type outcome int

const (
	unknown  outcome = iota // too few digests at the same log index
	agreed                  // this replica equals a majority's
	disputed                // it differs from another, and neither has a majority
	diverged                // a majority without this peer agrees on another digest
)

// verdict is the outcome of a comparison, with the voters whose pinsets differ from this peer's.
type verdict struct {
	outcome   outcome
	differing []voter
}

// evaluate compares a replica with those of the voters. Only a majority of the voters can outvote
// it, because only they can keep a leader while it resyncs.
func (e voterSet) evaluate(own history) verdict {
	agreeing := 0
	if e.self {
		agreeing++
	}
	var differing []voter
	for _, v := range e.others {
		if same, known := own.compare(v.digests); same {
			agreeing++
		} else if known {
			differing = append(differing, v)
		}
	}
	switch {
	case agreeing >= e.quorum:
		return verdict{outcome: agreed}
	case len(differing) == 0:
		return verdict{outcome: unknown}
	}
	outvoted := e.anyMajority(differing, func(index, sum uint64) bool {
		mine, known := own.at(index)
		return known && mine != sum
	}, own)
	if outvoted {
		return verdict{diverged, differing}
	}
	return verdict{disputed, differing}
}

// evaluateAhead returns the verdict on a replica that contains log indexes beyond end, where the
// cluster's log ended. Voters that are also beyond end do not count against it; otherwise all of
// them might resync at once.
func (e voterSet) evaluateAhead(end uint64) verdict {
	within := slices.DeleteFunc(slices.Clone(e.others), func(v voter) bool { return v.digests.last() > end })
	newest := func(index, _ uint64) bool {
		return slices.ContainsFunc(within, func(v voter) bool { return v.digests.last() == index })
	}
	if e.anyMajority(within, newest, nil) {
		return verdict{diverged, within}
	}
	return verdict{disputed, e.others}
}

// anyMajority reports whether a quorum of the given voters has one digest at one log index, and
// accept returns true for them. It tries the indexes of the voters' digests and those of extra.
func (e voterSet) anyMajority(voters []voter, accept func(index, sum uint64) bool, extra history) bool {
	candidates := slices.Clone(extra)
	for _, v := range voters {
		candidates = append(candidates, v.digests...)
	}
	for _, candidate := range candidates {
		count := map[uint64]int{}
		for _, v := range voters {
			if sum, known := v.digests.at(candidate.Last); known {
				if count[sum]++; count[sum] >= e.quorum && accept(candidate.Last, sum) {
					return true
				}
			}
		}
	}
	return false
}

// last returns the highest log index that any of the other voters has reported.
func (e voterSet) last() (index uint64) {
	for _, v := range e.others {
		index = max(index, v.digests.last())
	}
	return index
}
