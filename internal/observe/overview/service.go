package overview

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Cluster is this peer's access to the cluster. The methods with a context call other peers.
type Cluster interface {
	Alerts() []api.Alert
	Peers(context.Context) iter.Seq2[api.ID, error]
	Barrier(context.Context) error
	Repair(context.Context) (api.Repair, error)
}

// Pinset gives the counters and the replicated settings of the local pinset.
type Pinset interface {
	Stats() state.Stats
	Count(context.Context, api.PinFilter) (uint64, error)
	Members() ([]api.Member, error)
	Maintenance() api.Span
	Rebalance() api.RebalanceOrder
	Policy() api.PolicyOrder
	Ongoing() ([]api.Event, error)
	Webhooks(namespace string) iter.Seq2[api.StoredWebhook, error]
}

// Raft gives the leader and the Raft configuration.
type Raft interface {
	Leader() (peer.ID, bool)
	Members() []api.RaftMember
}

// Deps are the dependencies of a Service.
type Deps struct {
	Self    peer.ID
	Cluster Cluster
	Pinset  Pinset
	Raft    Raft
	View    func() []api.PeerView // the state and last report of every peer
	Wall    func() time.Time
	// HistoryOf returns the history that another peer has recorded. It may be nil.
	HistoryOf func(context.Context, peer.ID, api.HistoryRange) ([]api.Sample, error)
}

// Service answers health checks and overviews. It is safe for concurrent use.
type Service struct {
	deps    Deps
	repair  *repairCache
	history *history
}

// New returns a Service. Without Run it has no history and no repair progress.
func New(deps Deps) *Service {
	return &Service{deps: deps, repair: newRepairCache(deps.Cluster.Repair, deps.peerStates), history: newHistory()}
}

// Run records the history and fetches the repair progress until ctx is cancelled.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { s.repair.run(ctx) })
	// The first interval begins with the first reports.
	for len(s.deps.View()) == 0 && backoff.Sleep(ctx, firstViewPoll) {
	}
	s.inheritHistory(ctx)
	worker.Every(ctx, sampleInterval, func(ctx context.Context) error {
		pins, err := s.userPins(ctx)
		if err == nil {
			s.history.record(s.deps.Wall(), pins, s.deps.View())
		}
		return err
	})
	loops.Wait()
	return nil
}

const (
	firstViewPoll = 250 * time.Millisecond
	// overviewWait is how long an overview waits for the leader's repair progress.
	overviewWait = 50 * time.Millisecond
	// checkTimeout is how long a health check waits for the other peers.
	checkTimeout = 2500 * time.Millisecond
)

// Overview returns the current summary of the cluster. It works without a leader.
func (s *Service) Overview(ctx context.Context, span api.HistoryRange) (api.Overview, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.Overview{}, err
	}
	samples, err := s.sharedHistory(ctx, span)
	if err != nil {
		return api.Overview{}, err
	}
	wait, cancel := context.WithTimeout(ctx, overviewWait)
	defer cancel()
	now, err := s.snapshot(ctx, s.repairProgress(wait))
	if err != nil {
		return api.Overview{}, err
	}
	out := now.Overview
	out.Health, out.History = now.verdict(probes{}), samples
	return out, nil
}

// CheckHealth returns the verdict on the cluster. Reports are seconds old, so it also calls every
// peer, and has the leader confirm its quorum.
func (s *Service) CheckHealth(ctx context.Context) (api.Verdict, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.Verdict{}, err
	}
	wait, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	var (
		calls  sync.WaitGroup
		repair *api.Repair
		found  = probes{answers: map[peer.ID]api.ID{}}
	)
	calls.Go(func() { repair = s.repairProgress(wait) })
	calls.Go(func() { found.quorumErr = s.deps.Cluster.Barrier(wait) })
	var err error
	for id, failed := range s.deps.Cluster.Peers(wait) {
		if err = failed; err != nil {
			break
		}
		found.answers[id.ID] = id
	}
	calls.Wait()
	if err == nil {
		found.failingWebhooks, err = s.failingWebhooks()
	}
	if err != nil {
		return api.Verdict{}, err
	}
	now, err := s.snapshot(ctx, repair)
	if err != nil {
		return api.Verdict{}, err
	}
	return now.verdict(found), nil
}

// repairProgress returns the leader's progress as the caller in ctx may see it, or nil.
func (s *Service) repairProgress(ctx context.Context) *api.Repair {
	if _, known := s.deps.Raft.Leader(); !known {
		return nil
	}
	repair := s.repair.get(ctx)
	if repair != nil && !caller.Of(ctx).May(api.ScopeAdmin) {
		for i := range repair.Sources {
			repair.Sources[i].Blocked = nil // these can name the pins of any namespace
		}
	}
	return repair
}

// userPins returns the length of the list of all namespaces' pins, which omits shards and the trash. It reads counters.
func (s *Service) userPins(ctx context.Context) (uint64, error) {
	return s.deps.Pinset.Count(ctx, api.PinFilter{Namespace: api.AllNamespaces})
}
