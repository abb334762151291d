package proving

import (
	"context"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// How the leader comes to doubt a copy. See docs/internals/decisions/storage-proofs.md.
const (
	// examineInterval is between two questions, and examinePause between two about one copy:
	// time enough to restart, or to fetch again what is missing.
	examineInterval = 4 * time.Second
	examinePause    = 2 * time.Minute
	examineTime     = 15 * time.Second // that a question may take
	// doubtFrom is how many questions a peer must have failed, less those that it passed. It is
	// believed again when it has passed as many as it failed.
	doubtFrom = 3
	// maxSuspects is how many copies are looked at in turn.
	maxSuspects = int(examinePause / examineInterval)
	// suspectFor is how long a copy is remembered of which nothing more was found out.
	suspectFor = time.Hour
)

// suspect is a copy that a peer may not have, though it says so.
type suspect struct {
	api.Doubt
	failed  int // questions, less those that it passed since
	doubted bool
	least   int // it is forgotten when failed has come down to this
	asked   time.Time
	told    time.Time // when it last failed or passed one
}

// examiner finds out, on the leader, whether those who accuse others are right.
type examiner struct {
	*Prover
	suspects []*suspect
}

// Examine asks about the copies that others could not be shown, as long as this peer
// leads. What it finds out itself counts alone, and no word of another peer.
func (p *Prover) Examine(ctx context.Context) {
	e := &examiner{Prover: p}
	for _, doubt := range p.deps.Peers.Inherited(maxSuspects) {
		// There may be another copy already, which must not be taken back while nobody knows
		// which of them is real. So the first good answer does not settle it.
		e.suspects = append(e.suspects, &suspect{Doubt: doubt, least: -doubtFrom, told: time.Now()})
	}
	e.tell()
	for backoff.Sleep(ctx, examineInterval) {
		e.next(ctx)
	}
}

// next asks one question, if there is one to be asked.
func (e *examiner) next(ctx context.Context) {
	defer e.tell()
	e.suspects = slices.DeleteFunc(e.suspects, func(s *suspect) bool {
		_, held := e.heldBy(s.Doubt)
		return !held || time.Since(s.told) > suspectFor
	})
	one := e.due()
	if one == nil {
		return
	}
	pin, _ := e.heldBy(one.Doubt)
	one.asked = time.Now()
	came, why := e.question(ctx, pin, one.Peer)
	switch came {
	case failed:
		if one.told = time.Now(); one.failed <= 0 {
			one.failed, one.Since = 0, e.deps.Wall().Round(0).UTC()
		}
		one.failed = min(one.failed+1, doubtFrom)
		if one.failed == doubtFrom && !one.doubted {
			one.doubted = true
			e.deps.Logger.Warn("a peer does not show what it says it has; another copy is made", "peer", one.Peer, "cid", one.Cid, "since", one.Since, "why", why)
		}
	case honest:
		one.told = time.Now()
		one.failed--
		one.doubted = one.doubted && one.failed > 0
	}
	if one.failed <= one.least {
		e.suspects = slices.DeleteFunc(e.suspects, func(s *suspect) bool { return s == one })
	}
}

// heldBy returns the pin that a peer is said to lack, if that still is its duty and others
// could have it in its place.
func (e *examiner) heldBy(d api.Doubt) (pin api.Pin, held bool) {
	pin, exists, err := e.deps.State.Get(d.Cid.Cid)
	return pin, err == nil && exists && !pin.IsEverywhere() && pin.AllocatedTo(d.Peer) && slices.Contains(e.deps.Peers.Members(), d.Peer)
}

// due is the next copy to ask about: a known one if it is its turn, else another that
// somebody could not be shown, or one more of a peer that is doubted; nil: none.
func (e *examiner) due() *suspect {
	if len(e.suspects) > 0 {
		longest := slices.MinFunc(e.suspects, func(a, b *suspect) int { return a.asked.Compare(b.asked) })
		if time.Since(longest.asked) >= examinePause {
			return longest
		}
	}
	if len(e.suspects) >= maxSuspects {
		return nil
	}
	doubt, found := e.accused()
	if !found {
		doubt, found = e.further()
	}
	if !found {
		return nil
	}
	one := &suspect{Doubt: doubt, told: time.Now()}
	e.suspects = append(e.suspects, one)
	return one
}

// accused is a copy that some peer could not be shown. Each accuser is heard alike, however
// much it says.
func (e *examiner) accused() (api.Doubt, bool) {
	said := e.deps.Peers.Accused()
	accusers := slices.Collect(maps.Keys(said))
	mathrand.Shuffle(len(accusers), func(i, j int) { accusers[i], accusers[j] = accusers[j], accusers[i] })
	for _, by := range accusers {
		all := said[by]
		for _, i := range mathrand.Perm(len(all)) {
			if e.isNew(all[i]) {
				return all[i], true
			}
		}
	}
	return api.Doubt{}, false
}

// further is any pin of a peer that is doubted already: who lacks one may lack many.
func (e *examiner) further() (api.Doubt, bool) {
	doubts := e.deps.Peers.OwnDoubts()
	if len(doubts) == 0 {
		return api.Doubt{}, false
	}
	holder := doubts[mathrand.IntN(len(doubts))].Peer
	pin, found, err := e.anyPin(holder)
	doubt := api.Doubt{Peer: holder, Cid: pin.Cid}
	return doubt, err == nil && found && e.isNew(doubt)
}

func (e *examiner) isNew(d api.Doubt) bool {
	_, held := e.heldBy(d)
	return held && !slices.ContainsFunc(e.suspects, func(s *suspect) bool { return s.Peer == d.Peer && s.Cid.Equals(d.Cid.Cid) })
}

// tell has the others know what repair does not count on, and this leader what is not known yet.
func (e *examiner) tell() {
	var doubts, all []api.Doubt
	for _, s := range e.suspects {
		if all = append(all, s.Doubt); s.doubted {
			doubts = append(doubts, s.Doubt)
		}
	}
	e.deps.Peers.Doubt(doubts, all)
}

// question has a peer show a pin to this one. silent: it could not be asked, or does not
// say that it has the pin, or nobody has the blocks to compare.
func (p *Prover) question(ctx context.Context, pin api.Pin, holder peer.ID) (came outcome, why string) {
	in := p.anywhere(ctx, pin) // before the time of the question begins
	ctx, cancel := context.WithTimeout(ctx, examineTime)
	defer cancel()
	report, outcomes, err := p.ask(ctx, pin, in, []peer.ID{holder})
	if err != nil {
		return silent, err.Error()
	}
	if why = report.Peers[0].Error; outcomes[0] == honest && why != "" {
		return silent, why
	}
	return outcomes[0], why
}

// Shows says whether a peer shows this one now that it has a pin.
func (p *Prover) Shows(ctx context.Context, pin api.Pin, holder peer.ID) bool {
	came, _ := p.question(ctx, pin, holder)
	return came == honest
}
