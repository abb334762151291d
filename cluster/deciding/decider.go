package deciding

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Log is the replicated Raft log.
type Log interface {
	// ProposeAll returns the results in command order.
	ProposeAll(ctx context.Context, commands [][]byte) (results []any, err error)
	IsLeader() bool
	ReadIndex(ctx context.Context) (uint64, error)
}

// Monitor is the failure detector: it has each peer's state and last report.
type Monitor interface {
	View() []api.PeerView
	Changed() <-chan struct{}
}

// Statuses fetches pin statuses from the holders.
type Statuses interface {
	Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error)
	StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo
}

// Config holds the leader's placement defaults and limits.
type Config struct {
	// DefaultMin and DefaultMax are the default replication factors.
	DefaultMin, DefaultMax int
	// SpreadBy lists the tags that define failure domains.
	SpreadBy []string
	// Require and Avoid are the default placement constraints.
	Require, Avoid []string
	// BelowMaxGrace is how long a peer may be down before its replicas are reassigned.
	BelowMaxGrace time.Duration
	// Unpins configures the guard against mass unpinning.
	Unpins Guard
	// Limits, if set, replaces BelowMaxGrace with a value that can change.
	Limits pacing.Source
}

// Deps holds the dependencies of a Decider.
type Deps struct {
	State     *state.Pinset
	Log       Log
	Monitor   Monitor
	Statuses  Statuses
	Agreement *agreement.Agreement
	Peers     *peers.Peers
	Wall      func() time.Time
	Logger    *slog.Logger
	// Expedite is told the holders of a pin that was committed on its own, so that learners among them
	// need not wait for their next batch of entries. It is optional.
	Expedite func(index uint64, holders []peer.ID)
	// Received is told, on the leader and before the commit, which peer received a request to pin a CID.
	// It is optional, and must not block.
	Received func(c api.Cid, via peer.ID)
}

// Decider is the leader's side of pin writes. It never forwards a request: on a follower it returns
// no_leader, and the caller retries with the current leader.
type Decider struct {
	*Unpins
	*overReplicated
	*bulkThrottle

	cfg      Config
	deps     Deps
	declines declines
	sizes    *sizeCache
	denied   *denyrules.Checker
	locks    cidLocks
	refused  cidLocks // by namespaceKey, for the writes that a quota has refused
	creation creationClock
	snapshot atomic.Pointer[peerSnapshot]

	lastRestore atomic.Int64 // when a claim was last restored from a backup, in Unix nanoseconds
}

// NewDecider returns the handler of pin writes that this peer uses while it is the leader.
func NewDecider(cfg Config, deps Deps) *Decider {
	cfg.Limits = pacing.Or(cfg.Limits, pacing.Limits{BelowMaxGrace: cfg.BelowMaxGrace})
	return &Decider{cfg: cfg, deps: deps, sizes: newSizeCache(), denied: denyrules.NewChecker(deps.State),
		Unpins: newUnpins(cfg.Unpins, deps), overReplicated: &overReplicated{}, bulkThrottle: newBulkThrottle()}
}

// Pin validates, allocates and commits a pin.
func (c *Decider) Pin(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	if err := req.Options.Validate(); err != nil {
		return api.PinResult{}, err
	}
	return c.pinWithRoom(ctx, req)
}

// Bulk applies one chunk of a bulk write.
func (c *Decider) Bulk(ctx context.Context, lines []api.BulkLine) ([]api.BulkResult, error) {
	if len(lines) > api.MaxBulkChunk {
		return nil, api.Errorf(api.CodeTooLarge, "bulk chunk has %d lines; the limit is %d", len(lines), api.MaxBulkChunk)
	}
	for i := range lines {
		if err := lines[i].Options.Validate(); err != nil {
			return nil, err
		}
	}
	return c.bulkWithRoom(ctx, lines)
}

// Allocate chooses the destinations for content that is being added through peer at.
func (c *Decider) Allocate(ctx context.Context, at peer.ID, options api.PinOptions) (api.Placement, error) {
	if err := options.Validate(); err != nil {
		return api.Placement{}, err
	}
	return c.decidePlacement(ctx, at, options)
}
