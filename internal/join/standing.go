package join

import (
	"context"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Others are the members as a peer asks them about its own standing.
type Others struct {
	Known    func() ([]api.Member, error)
	Led      func() bool // there is a leader
	Standing func(ctx context.Context, to peer.ID) (api.Standing, error)
}

// standingInterval is how often a peer without a leader asks whether it is a
// member still.
const standingInterval = 2 * time.Second

// standingMost is how long it pauses when it hears again and again that it is none. Each
// answer costs the cluster an entry of its log, and such a peer may run for ever.
const standingMost = time.Minute

// standingTimeout is how long it waits for the answers.
const standingTimeout = 3 * time.Second

// WatchStanding finds out why nobody listens to this peer, until ctx ends. A
// peer that was removed while it was away does not hear of that from the log: no
// member speaks to it any more. So while it has no leader it asks those that it
// knows, and says wherever it is asked what they answered. It does not end, and
// its folder stays as it is: the word of one that was recovered by mistake, in
// a cluster whose majority lives, must not be what ends the majority's peers.
func (m *Membership) WatchStanding(ctx context.Context, pinset Pinset, others Others) error {
	every, last := standingInterval, time.Now()
	for backoff.Sleep(ctx, standingInterval) {
		if others.Led() {
			m.setOutside(nil)
			every = standingInterval
			continue
		}
		if time.Since(last) < every {
			continue
		}
		why, answered := m.askStanding(ctx, pinset, others)
		if answered {
			m.setOutside(why)
		}
		if every = min(2*every, standingMost); why == nil {
			every = standingInterval
		}
		last = time.Now()
	}
	return nil
}

// setOutside stores why this peer has no part in its cluster. Of one that was removed
// that is known for good.
func (m *Membership) setOutside(why *api.Error) {
	m.saying.Lock()
	defer m.saying.Unlock()
	if !m.removed.Load() {
		m.say(why)
	}
}

// say tells the log when that has changed.
func (m *Membership) say(why *api.Error) {
	was := m.outside.Swap(why)
	switch {
	case was == nil && why != nil:
		m.logger.Error("this peer takes no part in its cluster and refuses all requests", "err", why)
	case was != nil && why == nil:
		m.logger.Info("this peer takes part in its cluster again")
	}
}

// askStanding asks all members that this peer knows. One that says yes counts
// more than those that say no: those may have gone on without the others. The
// error is why this peer is no member, nil: it is one.
func (m *Membership) askStanding(ctx context.Context, pinset Pinset, others Others) (why *api.Error, answered bool) {
	known, err := others.Known()
	if err != nil {
		m.logger.Error("members not read", "err", err)
		return nil, false
	}
	self, _, err := pinset.Member(m.folder.Identity.ID)
	if err != nil {
		m.logger.Error("members not read", "err", err)
		return nil, false
	}
	type answer struct {
		from     api.Member
		standing api.Standing
		err      error
	}
	ctx, cancel := context.WithTimeout(ctx, standingTimeout)
	defer cancel()
	answers, asked := make(chan answer, len(known)), 0
	for _, other := range known {
		if other.ID == m.folder.Identity.ID {
			continue
		}
		asked++
		go func() {
			standing, err := others.Standing(ctx, other.ID)
			answers <- answer{other, standing, err}
		}()
	}
	member, recovered := false, false
	for range asked {
		a := <-answers
		switch {
		case a.err != nil: // it is away, or has no majority to ask
		case a.standing.Member:
			member, answered = true, true
		case self.JoinedAt.Before(a.standing.Recovered):
			recovered = true
			why, answered = m.notMember(fmt.Sprintf("it was removed by 'cluster-service recover' on %s (%s), which became the only member at %s",
				a.from.Name, a.from.ID, a.standing.Recovered.Format(time.RFC3339))), true
		case why == nil:
			why, answered = m.notMember(fmt.Sprintf("it was removed while it was away ('cluster-ctl peers rm'), says %s (%s)", a.from.Name, a.from.ID)), true
		}
	}
	if member {
		why = nil
	}
	m.dismissed.Store(why != nil && !recovered)
	return why, answered
}

// notMember says why this peer is no member, and what to do.
func (m *Membership) notMember(reason string) *api.Error {
	return api.Errorf(api.CodeUnavailable, "this peer is not a member of its cluster any more: %s; %s", reason, datadir.JoinAgain(m.folder.Dir))
}
