package agreement

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/state"
)

// Log is the replicated Raft log.
type Log interface {
	Propose(ctx context.Context, command []byte) (index uint64, result any, err error)
	Leader() (peer.ID, bool)
	IsLeader() bool
	ReadIndex(ctx context.Context) (uint64, error)
	WaitApplied(ctx context.Context, index uint64) error
}

// Remote calls the leader when it is another peer.
type Remote interface {
	ReadIndex(ctx context.Context, to peer.ID) (uint64, error)
}

// Deps holds the dependencies and settings of an Agreement.
type Deps struct {
	Self   peer.ID
	State  *state.Pinset
	Log    Log
	Remote Remote
	Logger *slog.Logger
	// LeaderWait is how long a request is retried while there is no leader.
	LeaderWait time.Duration
	// HoldVersion keeps the cluster at its current command version.
	HoldVersion bool
}

// Agreement is this peer's access to consensus: it proposes commands, forwards requests to the
// leader and orders reads.
type Agreement struct {
	self        peer.ID
	state       *state.Pinset
	log         Log
	remote      Remote
	logger      *slog.Logger
	leaderWait  time.Duration
	holdVersion bool
	leaderReads *readIndexBatcher // confirms that this peer still leads
	sharedReads *readIndexBatcher // read indexes for non-members' requests

	// written is the highest log index of a write made through this peer. Local reads wait for it
	// (read-your-writes).
	written atomic.Uint64
}

// New returns an Agreement.
func New(deps Deps) *Agreement {
	c := &Agreement{self: deps.Self, state: deps.State, log: deps.Log, remote: deps.Remote, logger: deps.Logger, leaderWait: deps.LeaderWait, holdVersion: deps.HoldVersion}
	c.leaderReads, c.sharedReads = newReadIndexBatcher(c.log.ReadIndex), newReadIndexBatcher(c.ReadIndex)
	return c
}
