package join

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Others holds the functions with which a peer asks the members whether it is still one of them.
type Others struct {
	Known     func() ([]api.Member, error) // the members to ask, which include the voters
	HasLeader func() bool
	Standing  func(ctx context.Context, to peer.ID) (api.Standing, error)
}

// A leaderless peer checks its membership at statusInterval. After denials it backs off to
// maxStatusInterval, because each answer costs a Raft entry and a removed peer may run forever.
const (
	statusInterval    = 2 * time.Second
	maxStatusInterval = time.Minute
	statusTimeout     = 3 * time.Second
)

// WatchStatus queries the members while this peer has no leader, until ctx is done: a peer that was
// removed while offline never receives that log entry. The result is reported but not saved, so
// that a mistaken 'recover' on one member cannot permanently remove peers of a live quorum.
func (m *Membership) WatchStatus(ctx context.Context, pinset Pinset, others Others) error {
	every, last := statusInterval, time.Now()
	for backoff.Poll(ctx, statusInterval) {
		if others.HasLeader() {
			m.setOutside(nil)
			worker.Report(ctx, nil)
			every = statusInterval
			continue
		}
		if time.Since(last) < every {
			continue
		}
		why, answered := m.queryStatus(ctx, pinset, others)
		if answered {
			m.setOutside(why)
			worker.Report(ctx, nil)
		} else {
			worker.Report(ctx, errors.New("this peer has no leader, and no other peer has said whether it is still a member"))
		}
		if every = min(2*every, maxStatusInterval); why == nil {
			every = statusInterval
		}
		last = time.Now()
	}
	return nil
}

// setOutside records why this peer is not a member, or with nil that it is one. It does nothing
// after a permanent removal.
func (m *Membership) setOutside(why *api.Error) {
	m.statusMu.Lock()
	defer m.statusMu.Unlock()
	if !m.removed.Load() {
		m.storeOutside(why)
	}
}

// storeOutside records why this peer is not a member, or nil if it is one, and logs when that changes.
func (m *Membership) storeOutside(why *api.Error) {
	was := m.outside.Swap(why)
	switch {
	case was == nil && why != nil:
		m.logger.Error("this peer is not a member of its cluster and refuses all requests", "err", why)
	case was != nil && why == nil:
		m.logger.Info("this peer is a member of its cluster again")
	}
}

// queryStatus queries the members in others.Known, and returns why this peer is not a member, or nil. One
// confirmation outweighs any denials, which may come from a split-off minority.
func (m *Membership) queryStatus(ctx context.Context, pinset Pinset, others Others) (why *api.Error, answered bool) {
	known, err := others.Known()
	if err != nil {
		m.logger.Error("cannot read the members", "err", err)
		return nil, false
	}
	self, _, err := pinset.Member(m.dir.Identity.ID)
	if err != nil {
		m.logger.Error("cannot read the members", "err", err)
		return nil, false
	}
	type answer struct {
		from     api.Member
		standing api.Standing
		err      error
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	answers, asked := make(chan answer, len(known)), 0
	for _, other := range known {
		if other.ID == m.dir.Identity.ID {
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
		case a.err != nil: // down, or without a quorum
		case a.standing.Member:
			member, answered = true, true
		case self.JoinedAt.Before(a.standing.Recovered):
			recovered = true
			why, answered = m.notMember(fmt.Sprintf("it was removed by 'cluster-service recover' on %s (%s), which became the only member at %s",
				a.from.Name, a.from.ID, a.standing.Recovered.Format(time.RFC3339))), true
		case why == nil:
			why, answered = m.notMember(fmt.Sprintf("it was removed while it was offline ('cluster-ctl peers rm'), according to %s (%s)",
				a.from.Name, a.from.ID)), true
		}
	}
	if member {
		why = nil
	}
	m.dismissed.Store(why != nil && !recovered)
	return why, answered
}

func (m *Membership) notMember(reason string) *api.Error {
	return api.Errorf(api.CodeUnavailable, "this peer is no longer a member of its cluster: %s; %s", reason, datadir.JoinAgain(m.dir.Dir))
}
