package health

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Log gives the Raft leader and configuration.
type Log interface {
	Leader() (peer.ID, bool)
	Members() []api.RaftMember
}

// Monitor is the failure detector: it has each peer's state and last report.
type Monitor interface {
	View() []api.PeerView
	// Confirmed returns the time since a leader last answered this peer, or false if none has.
	Confirmed() (time.Duration, bool)
}

// Node is this peer's IPFS node.
type Node interface {
	ID() peer.ID
	Addresses() []multiaddr.Multiaddr
	RepoSize(ctx context.Context) (uint64, error) // must be cheap
	Free(ctx context.Context) (uint64, error)
}

// Tracker gives the pin counts of the local pin tracker.
type Tracker interface {
	Known() uint64
	// Looked returns the log index up to which the tracker has processed all pins, or 0 before its first pass.
	Looked() uint64
	Queued() uint64
	Held() api.Held
}

// Remote fetches the identity of another peer.
type Remote interface {
	ID(ctx context.Context, to peer.ID) (api.ID, error)
}

// Config describes this peer.
type Config struct {
	Self    peer.ID
	Name    string
	Version api.Version
	Tags    map[string]string
	PinMost uint64 // size limit in bytes for pins that this peer fetches; 0 means no limit
	// NoLevels is true if the IPFS node does not support depth-limited pins.
	NoLevels bool
	// PeerTimeout bounds a call to another peer.
	PeerTimeout time.Duration
}

// Deps holds the dependencies of Health.
type Deps struct {
	State      *state.Pinset
	Log        Log
	Monitor    Monitor
	Node       Node
	Tracker    Tracker
	Remote     Remote
	Peers      *peers.Peers
	Clock      *peers.Clock
	Term       func() (term, leaders uint64) // Raft term and number of leader changes; may be nil
	Collecting func() time.Duration          // duration of the running GC; 0 if none
	Backup     func() api.BackupReport       // nil if this peer makes no backups
	Conditions func() []api.Condition        // conditions of other components; may be nil
	Unpins     func() []api.UnpinAccount     // per-user counts of the guard against mass unpinning; leader only
	Wall       func() time.Time
	// LeaderChanged returns a channel that is closed when the leader next changes. If it is nil, Log is polled.
	LeaderChanged func() <-chan struct{}
}

// Health reports the health of this peer and its view of the others.
type Health struct {
	cfg        Config
	deps       Deps
	conditions conditions
	leaderLoss leaderTracker
	elections  elections
	startedAt  time.Time
}

// New returns a Health. Call Run to track the leader.
func New(cfg Config, deps Deps) *Health {
	c := &Health{cfg: cfg, deps: deps, startedAt: time.Now()}
	c.conditions.own, c.conditions.external = c.ownConditions, deps.Conditions
	return c
}

// LocalReport builds the report that this peer sends to the leader.
func (c *Health) LocalReport(ctx context.Context) api.PeerReport {
	tracker := c.deps.Tracker
	known, looked, held := tracker.Known(), tracker.Looked(), tracker.Held()
	report := api.PeerReport{
		Peer: c.cfg.Self, Name: c.cfg.Name, Addresses: c.deps.Peers.Addresses(), Tags: c.cfg.Tags,
		Version: c.cfg.Version.Version, Commit: c.cfg.Version.Commit,
		IPFS: c.deps.Node.ID(), IPFSAddresses: c.deps.Node.Addresses(), PinMost: c.cfg.PinMost, NoLevels: c.cfg.NoLevels,
		PinQueue: tracker.Queued(), PinsKnown: &known, Looked: &looked, Held: &held,
		Applied: c.deps.State.Applied(), Wall: c.deps.Wall().Round(0).UTC(), Collecting: c.deps.Collecting(),
		Backup: c.localBackup(), Conditions: c.conditions.current(c.deps.Wall()),
		Unpins: c.deps.Unpins(), Doubts: c.deps.Peers.OwnDoubts(), ClockAgreed: c.deps.Clock.OwnAgreed(),
	}
	free, err := c.deps.Node.Free(ctx)
	if err != nil {
		report.NodeError, report.NodeCause, report.NodeAway = err.Error(), nodeCause(err), errors.Is(err, api.ErrNodeAway)
		return report
	}
	report.FreeBytes = free
	report.RepoBytes, err = c.deps.Node.RepoSize(ctx)
	if err != nil {
		report.NodeError, report.NodeCause = err.Error(), nodeCause(err)
	}
	return report
}

// Readiness reports whether this peer can accept writes: the leader has answered it recently, its
// IPFS node works, it is not sick, and no active condition blocks writes.
func (c *Health) Readiness(ctx context.Context) api.Readiness {
	sick := c.ownSickness()
	reasons := append(sickCondition(sick), c.noLeader()...)
	if sickness.OfDisk(sick) {
		return api.NotReady(reasons...) // the components may be blocked
	}
	for _, condition := range c.conditions.current(c.deps.Wall()) {
		if api.StopsWrites(condition.Name) && condition.Name != api.AlertNoLeader {
			reasons = append(reasons, condition)
		}
	}
	if why, cause := c.nodeError(ctx); why != "" {
		reasons = append(reasons, nodeCondition(why, cause, time.Time{})...)
	}
	return api.NotReady(reasons...)
}

// nodeCheckTimeout bounds the health check of the IPFS node.
const nodeCheckTimeout = 2 * time.Second

// nodeError returns why the IPFS node is not working, or "" if it works.
func (c *Health) nodeError(ctx context.Context) (string, api.AlertCause) {
	ctx, cancel := context.WithTimeout(ctx, nodeCheckTimeout)
	defer cancel()
	_, err := c.deps.Node.Free(ctx)
	if err == nil {
		_, err = c.deps.Node.RepoSize(ctx)
	}
	if err != nil {
		return err.Error(), nodeCause(err)
	}
	return "", ""
}

func nodeCause(err error) api.AlertCause {
	switch {
	case errors.Is(err, api.ErrNodeAway):
		return api.CauseNodeUnreachable
	case errors.Is(err, api.ErrNodeNotOpen):
		return api.CauseNodeNotOpen
	}
	return api.CauseNodeFailed
}
