package membership

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Raft changes the Raft configuration. Only the leader can do so.
type Raft interface {
	Members() []api.RaftMember
	AddLearner(ctx context.Context, id peer.ID) error
	AddVoter(ctx context.Context, id peer.ID) error
	Demote(ctx context.Context, id peer.ID) error
	Remove(ctx context.Context, id peer.ID) error
	TransferLeadership(ctx context.Context, id peer.ID) error
}

// Log is the replicated Raft log.
type Log interface {
	IsLeader() bool
	WaitApplied(ctx context.Context, index uint64) error
}

// Config describes this peer and the voter policy.
type Config struct {
	Self      peer.ID
	Name      string
	ClusterID string // for a new cluster; the first leader stores it
	Version   string // program version
	Recovered time.Time
	// Voters is the maximum number of voters.
	Voters int
	// SpreadBy lists the tags across which voters are spread. It may be nil.
	SpreadBy *spread.Tags
	// SettleTime is how long a learner must be up before promotion. LostTime is how long a voter must
	// be down before it is replaced.
	SettleTime, LostTime time.Duration
	// PeerTimeout bounds a call to another peer.
	PeerTimeout time.Duration
}

// Deps holds the dependencies of Seats.
type Deps struct {
	State     *state.Pinset
	Log       Log
	Raft      Raft
	Statuses  Statuses
	Agreement *agreement.Agreement
	Peers     *peers.Peers
	Clock     *peers.Clock
	Wall      func() time.Time
	Logger    *slog.Logger
	// CheckLastKeys fails if the last copy of an IPNS key would be lost with a peer. It may be nil.
	CheckLastKeys func(context.Context, peer.ID) error
}

// Seats is the leader's membership controller: it admits and removes members and chooses the
// voters. It never forwards a request: on a follower it returns no_leader, and the caller retries
// with the current leader.
type Seats struct {
	cfg      Config
	deps     Deps
	progress progress
	removals safeRemovals
	removing sync.Mutex // serializes removals; two at once could lose quorum
}

// NewSeats returns a membership controller.
func NewSeats(cfg Config, deps Deps) *Seats { return &Seats{cfg: cfg, deps: deps} }

// Found bootstraps a new cluster by committing its ID and first member. It is idempotent.
func (c *Seats) Found(ctx context.Context) error {
	if c.deps.State.ClusterID() != "" || c.cfg.ClusterID == "" {
		return nil
	}
	self := api.Member{ID: c.cfg.Self, Name: c.cfg.Name, Addresses: c.deps.Peers.Announced(),
		CommandVersion: c.deps.State.Known(), JoinedAt: c.deps.Wall().UTC()}
	_, err := c.deps.Agreement.Propose(ctx, state.InitClusterCommand{ClusterID: c.cfg.ClusterID, Member: self})
	if errors.Is(err, api.ErrConflict) {
		return nil
	}
	return err
}
