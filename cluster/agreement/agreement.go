package agreement

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/state"
)

// Log agrees with the other peers on an order of commands.
type Log interface {
	Propose(ctx context.Context, command []byte) (index uint64, result any, err error)
	Leader() (peer.ID, bool)
	IsLeader() bool
	ReadIndex(ctx context.Context) (uint64, error)
	WaitApplied(ctx context.Context, index uint64) error
}

// Remote asks the leader, when that is another peer.
type Remote interface {
	ReadIndex(ctx context.Context, to peer.ID) (uint64, error)
}

// Deps are what an agreement works with.
type Deps struct {
	Self   peer.ID
	State  *state.Pinset
	Log    Log
	Remote Remote
	Logger *slog.Logger
	// LeaderWait is how long a request waits for a leader, through an election.
	LeaderWait time.Duration
	// HoldVersion keeps the cluster at its current version of commands.
	HoldVersion bool
}

// Agreement is this peer's part in what the peers agree on.
type Agreement struct {
	self        peer.ID
	state       *state.Pinset
	log         Log
	remote      Remote
	logger      *slog.Logger
	leaderWait  time.Duration
	holdVersion bool
	leading     *confirmations // for refusals: this peer leads
	standing    *confirmations // for strangers: what a majority knows

	// written is the highest index that a write through this peer was told,
	// so that its next reads here can wait for it (read your writes).
	written atomic.Uint64
}

// New returns the agreement of one peer; it starts nothing.
func New(deps Deps) *Agreement {
	c := &Agreement{self: deps.Self, state: deps.State, log: deps.Log, remote: deps.Remote, logger: deps.Logger, leaderWait: deps.LeaderWait, holdVersion: deps.HoldVersion}
	c.leading, c.standing = newConfirmations(c.log.ReadIndex), newConfirmations(c.ReadIndex)
	return c
}
