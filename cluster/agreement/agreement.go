package agreement

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/readindex"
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

// Reads obtains read indexes without writing to the log.
type Reads interface {
	// Index makes one attempt to get from the leader, which may be this peer, an index that covers
	// every change to the pinset that was committed before the call. Errors: no_leader, unavailable.
	Index(ctx context.Context) (uint64, error)
}

// Deps holds the dependencies and settings of an Agreement.
type Deps struct {
	Self   peer.ID
	State  *state.Pinset
	Log    Log
	Remote Remote
	Reads  Reads // if nil, every consistent read commits a log entry
	Logger *slog.Logger
	// LeaderWait is how long a request is retried while there is no leader.
	LeaderWait time.Duration
	// HoldVersion keeps the cluster at its current version of the log commands, to allow downgrades.
	HoldVersion bool
}

// Agreement is this peer's access to consensus: it proposes commands, forwards requests to the
// leader and orders reads.
type Agreement struct {
	deps        Deps
	leaderReads *readindex.Batcher // batches the checks that this peer is still the leader
	sharedReads *readindex.Batcher // batches the read-index requests made for non-members

	// written is the highest log index of a write made through this peer. Local reads wait for it
	// (read-your-writes).
	written atomic.Uint64
}

// New returns this peer's access to the Raft log and its leader. It starts nothing.
func New(deps Deps) *Agreement {
	c := &Agreement{deps: deps}
	c.leaderReads = readindex.NewBatcher(c.deps.Log.ReadIndex, minConfirmInterval)
	c.sharedReads = readindex.NewBatcher(c.ReadIndex, minConfirmInterval)
	return c
}

// Command is a change to the replicated state.
type Command interface{ Encode() []byte }

// ErrNothingToDo is returned instead of a command when the state needs no change.
var ErrNothingToDo = errors.New("nothing to do")

// NotLeader returns the no_leader error of a peer that is not the leader.
func NotLeader() error { return api.Errorf(api.CodeNoLeader, "this peer is not the leader") }

// Propose commits one command to the log and returns its result.
func (c *Agreement) Propose(ctx context.Context, cmd Command) (*state.Result, error) {
	if err := c.Allowed(cmd); err != nil {
		return nil, err
	}
	index, value, err := c.deps.Log.Propose(ctx, cmd.Encode())
	if err != nil {
		return nil, err
	}
	result, ok := value.(*state.Result)
	if !ok {
		return nil, api.Errorf(api.CodeInternal, "unexpected result of type %T from the Raft log", value)
	}
	if result.Err != nil {
		return nil, result.Err
	}
	if result.Index == 0 {
		result.Index = index
	}
	return result, nil
}

// ProposeHere proposes a command if this peer is the leader.
func (c *Agreement) ProposeHere(ctx context.Context, cmd Command) (*state.Result, error) {
	if !c.deps.Log.IsLeader() {
		return nil, NotLeader()
	}
	return c.Propose(ctx, cmd)
}

// Certain returns refusal, an error based on reading the pinset, only after confirming that this
// peer still leads, because a deposed leader could be reading stale state. Confirmations are
// batched, so it may wait briefly.
func (c *Agreement) Certain(ctx context.Context, refusal error) error {
	switch api.CodeOf(refusal) {
	case api.CodeNotFound, api.CodeInvalid, api.CodeConflict, api.CodeProtected, api.CodeOverQuota:
		if _, err := c.leaderReads.Get(ctx); err != nil {
			return err
		}
	}
	return refusal
}

// FailureLevel returns the log level for a failed background proposal. A shutdown or a change of
// leader is routine, and the next leader repeats the work; any other failure is logged at level.
func FailureLevel(ctx context.Context, err error, level slog.Level) slog.Level {
	if code := api.CodeOf(err); ctx.Err() != nil || code == api.CodeNoLeader || code == api.CodeUnavailable || code == api.CodeUnknownOutcome {
		return slog.LevelDebug
	}
	return level
}

// NewRequestID returns a random request ID.
func NewRequestID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails (crypto/rand)
	return hex.EncodeToString(b[:])
}
