package proving

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// challengeInterval is the mean time between this peer's challenges. Each costs both sides a few blocks.
const challengeInterval = time.Minute

// Run periodically challenges other holders of this peer's pins until ctx is cancelled.
func (p *Prover) Run(ctx context.Context) {
	for backoff.Sleep(ctx, challengeInterval/2+rand.N(challengeInterval)) {
		err := p.round(ctx)
		if err != nil && ctx.Err() == nil {
			p.deps.Logger.Debug("storage proof round failed", "err", err)
		}
		reportRound(ctx, err)
	}
}

// reportRound records the outcome of a challenge. A pin whose blocks no peer sends in time has no copy to
// challenge, which is not the worker's failure.
func reportRound(ctx context.Context, err error) {
	code := api.CodeOf(err)
	missing := code == api.CodeNotFound || code == api.CodeUnavailable || errors.Is(err, context.DeadlineExceeded)
	if missing && !errors.Is(err, api.ErrNodeAway) {
		err = nil
	}
	worker.Report(ctx, err)
}

// round sends one challenge: a retry of the oldest failure if one is due, otherwise for a random pin.
func (p *Prover) round(ctx context.Context) error {
	holder, c, again := p.failed.oldest()
	if !again {
		pin, found, err := p.randomPin(p.deps.Self)
		if err != nil || !found {
			return err
		}
		pin = p.challengedFor(pin)
		others := slices.DeleteFunc(p.deps.Peers.Members(), func(id peer.ID) bool { return id == p.deps.Self || !pin.AllocatedTo(id) })
		if len(others) == 0 {
			return nil
		}
		_, _, err = p.challenge(ctx, pin, p.newChallenge(ctx, pin), []peer.ID{others[rand.IntN(len(others))]})
		return err
	}
	pin, exists, err := p.deps.State.Get(c.Cid)
	if err != nil {
		return err
	}
	if !exists || !pin.AllocatedTo(holder) || !slices.Contains(p.deps.Peers.Members(), holder) {
		p.failed.record(holder, c, passed, "") // the peer no longer has to hold it
		return nil
	}
	if _, _, err = p.challenge(ctx, pin, p.newChallenge(ctx, pin), []peer.ID{holder}); err != nil {
		p.failed.record(holder, c, inconclusive, "") // no blocks to compare with; retry other failures first
	}
	return err
}

// failure is a failed challenge.
type failure struct {
	peer         peer.ID
	cid          api.Cid
	why          string
	challengedAt time.Time // time of the last challenge
}

// failures holds failed challenges until the peer passes or no longer holds the pin.
type failures struct {
	mu  sync.Mutex
	all []failure
}

// maxFailures limits the list. More failures than this have a common cause.
const maxFailures = 100

// record stores the outcome of a challenge. An inconclusive one leaves a failure on the list.
func (f *failures) record(holder peer.ID, c api.Cid, result outcome, why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.all, func(one failure) bool { return one.peer == holder && one.cid.Equals(c.Cid) })
	switch {
	case i >= 0 && result == passed:
		f.all = slices.Delete(f.all, i, i+1)
	case i >= 0 && result == inconclusive:
		f.all[i].challengedAt = time.Now()
	case i >= 0:
		f.all[i].why, f.all[i].challengedAt = why, time.Now()
	case result == failed && len(f.all) < maxFailures:
		f.all = append(f.all, failure{peer: holder, cid: c, why: why, challengedAt: time.Now()})
	}
}

// oldest returns the failure that was retried least recently, if a retry is due. The delay keeps a
// permanent failure from using up every round.
func (f *failures) oldest() (holder peer.ID, c api.Cid, found bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.all) == 0 {
		return "", api.Cid{}, false
	}
	one := slices.MinFunc(f.all, func(a, b failure) int { return a.challengedAt.Compare(b.challengedAt) })
	return one.peer, one.cid, time.Since(one.challengedAt) > challengeInterval*3/2
}

// Conditions returns an alert condition for each failed challenge.
func (p *Prover) Conditions() []api.Condition {
	p.failed.mu.Lock()
	defer p.failed.mu.Unlock()
	var out []api.Condition
	for _, one := range p.failed.all {
		subject := api.Doubt{Peer: one.peer, Cid: one.cid}.Subject()
		cids := api.NewCidList(owner.Cid(p.deps.State, one.cid))
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertUnproven, Subject: subject, Cids: cids, Detail: fmt.Sprintf(
			"%s reports %s as pinned but failed a storage proof: %s", p.deps.Peers.Called(one.peer), owner.Describe(p.deps.State, one.cid), one.why)})...)
	}
	return out
}
