package proving

import (
	"cmp"
	"context"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Pacing and thresholds of the leader's rechecks.
const (
	// examineInterval is the time between any two challenges. recheckDelay is the time between two for
	// the same copy, enough for a restart or for refetching missing blocks.
	examineInterval = 4 * time.Second
	recheckDelay    = 2 * time.Minute
	examineTimeout  = 15 * time.Second // per challenge
	// doubtThreshold is the number of failed minus passed challenges at which a copy is distrusted. It
	// is trusted again when that number returns to zero.
	doubtThreshold = 3
	// maxSuspects limits the copies that the leader is rechecking after failed storage proofs.
	maxSuspects = int(recheckDelay / examineInterval)
	// suspectTTL is how long the leader keeps rechecking a copy whose challenges neither pass nor fail.
	suspectTTL = time.Hour
)

// suspect is a copy that a peer reports as pinned but may not have.
type suspect struct {
	api.Doubt
	failed       int // failed minus passed challenges
	doubted      bool
	clearAt      int // the suspect is cleared when failed drops to this
	challengedAt time.Time
	concludedAt  time.Time // time of the last pass or failure
}

// examiner is the leader's state for rechecking the failures that other peers report.
type examiner struct {
	*Prover
	suspects []*suspect
	err      error // the first of the current round
}

// Examine rechecks copies that failed other peers' challenges, until ctx is cancelled. It runs on
// the leader and distrusts a copy only on the results of its own challenges.
func (p *Prover) Examine(ctx context.Context) {
	e := &examiner{Prover: p}
	for _, doubt := range p.deps.Peers.Inherited(maxSuspects) {
		// The previous leader distrusted this copy. A replacement may already exist and must not be dropped
		// while it is unclear which copy is real, so one passed challenge does not clear it.
		e.suspects = append(e.suspects, &suspect{Doubt: doubt, clearAt: -doubtThreshold, concludedAt: time.Now()})
	}
	e.publish()
	defer func() { p.deps.Peers.Doubt(p.deps.Peers.OwnDoubts(), nil) }()
	for backoff.Sleep(ctx, examineInterval) {
		e.err = nil
		e.next(ctx)
		reportRound(ctx, e.err)
	}
}

// next sends one challenge, if one is due.
func (e *examiner) next(ctx context.Context) {
	defer e.publish()
	e.suspects = slices.DeleteFunc(e.suspects, func(s *suspect) bool {
		_, held := e.heldBy(s.Doubt)
		return !held || time.Since(s.concludedAt) > suspectTTL
	})
	one := e.due()
	if one == nil {
		return
	}
	pin, _ := e.heldBy(one.Doubt)
	one.challengedAt = time.Now()
	result, why, err := e.challengeOne(ctx, pin, one.Peer)
	e.err = cmp.Or(e.err, err)
	switch result {
	case failed:
		if one.concludedAt = time.Now(); one.failed <= 0 {
			one.failed, one.Since = 0, e.deps.Wall().Round(0).UTC()
		}
		one.failed = min(one.failed+1, doubtThreshold)
		if one.failed == doubtThreshold && !one.doubted {
			one.doubted = true
			e.deps.Logger.Warn("peer keeps failing storage proofs for a pin; making another copy",
				"peer", one.Peer, "cid", one.Cid, "since", one.Since, "why", why)
		}
	case passed:
		one.concludedAt = time.Now()
		one.failed--
		one.doubted = one.doubted && one.failed > 0
	}
	if one.failed <= one.clearAt {
		e.suspects = slices.DeleteFunc(e.suspects, func(s *suspect) bool { return s == one })
	}
}

// heldBy returns the doubted pin if it is still allocated to that member. Pins on every peer are
// excluded, because they cannot be moved.
func (e *examiner) heldBy(d api.Doubt) (pin api.Pin, held bool) {
	pin, exists, err := e.deps.State.Get(d.Cid.Cid)
	e.err = cmp.Or(e.err, err)
	return pin, err == nil && exists && !pin.IsEverywhere() && pin.AllocatedTo(d.Peer) && slices.Contains(e.deps.Peers.Members(), d.Peer)
}

// due returns the next copy to challenge, or nil: a suspect that is due, else a newly reported
// failure, else another pin of a distrusted peer.
func (e *examiner) due() *suspect {
	if len(e.suspects) > 0 {
		longest := slices.MinFunc(e.suspects, func(a, b *suspect) int { return a.challengedAt.Compare(b.challengedAt) })
		if time.Since(longest.challengedAt) >= recheckDelay {
			return longest
		}
	}
	if len(e.suspects) >= maxSuspects {
		return nil
	}
	doubt, found := e.accused()
	if !found {
		doubt, found = e.anotherOfDoubted()
	}
	if !found {
		return nil
	}
	one := &suspect{Doubt: doubt, concludedAt: time.Now()}
	e.suspects = append(e.suspects, one)
	return one
}

// accused picks a newly reported failure. Each reporter has the same chance, however many failures it
// reports.
func (e *examiner) accused() (api.Doubt, bool) {
	reports := e.deps.Peers.Accused()
	accusers := slices.Collect(maps.Keys(reports))
	mathrand.Shuffle(len(accusers), func(i, j int) { accusers[i], accusers[j] = accusers[j], accusers[i] })
	for _, by := range accusers {
		all := reports[by]
		for _, i := range mathrand.Perm(len(all)) {
			if e.isNew(all[i]) {
				return all[i], true
			}
		}
	}
	return api.Doubt{}, false
}

// anotherOfDoubted picks a random pin of a distrusted peer, since a peer that lacks one pin may lack many.
func (e *examiner) anotherOfDoubted() (api.Doubt, bool) {
	doubts := e.deps.Peers.OwnDoubts()
	if len(doubts) == 0 {
		return api.Doubt{}, false
	}
	holder := doubts[mathrand.IntN(len(doubts))].Peer
	pin, found, err := e.randomPin(holder)
	e.err = cmp.Or(e.err, err)
	doubt := api.Doubt{Peer: holder, Cid: pin.Cid}
	return doubt, err == nil && found && e.isNew(doubt)
}

func (e *examiner) isNew(d api.Doubt) bool {
	_, held := e.heldBy(d)
	return held && !slices.ContainsFunc(e.suspects, func(s *suspect) bool { return s.Peer == d.Peer && s.Cid.Equals(d.Cid.Cid) })
}

// publish shares the distrusted copies with all peers, and the full list of suspects with the
// leader's other loops.
func (e *examiner) publish() {
	var doubts []api.Doubt
	all := []api.Doubt{} // not nil during a term
	for _, s := range e.suspects {
		if all = append(all, s.Doubt); s.doubted {
			doubts = append(doubts, s.Doubt)
		}
	}
	e.deps.Peers.Doubt(doubts, all)
}

// challengeOne challenges one holder. The result is inconclusive if the holder is unreachable or
// does not claim the pin, or, with an error, if the blocks to compare with cannot be read.
func (p *Prover) challengeOne(ctx context.Context, pin api.Pin, holder peer.ID) (result outcome, why string, err error) {
	in := p.newChallenge(ctx, pin) // not counted against the challenge timeout
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()
	report, outcomes, err := p.challenge(ctx, pin, in, []peer.ID{holder})
	if err != nil {
		return inconclusive, "", err
	}
	if why = report.Peers[0].Error; outcomes[0] == passed && why != "" {
		return inconclusive, why, nil
	}
	return outcomes[0], why, nil
}

// Shows challenges holder now and reports whether it proved that it has pin.
func (p *Prover) Shows(ctx context.Context, pin api.Pin, holder peer.ID) bool {
	result, _, _ := p.challengeOne(ctx, pin, holder)
	return result == passed
}
