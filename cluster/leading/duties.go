package leading

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Monitor returns the state and the last report of every peer.
type Monitor interface {
	View() []api.PeerView
}

// Pins makes allocation decisions and commits them.
type Pins interface {
	// Decide commits the command that next returns, and calls next again if the pin changed meanwhile.
	Decide(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error)
	// Consider returns a function that computes a pin's placement from a snapshot of the peers.
	Consider() func(api.Pin) (allocator.Decision, error)
	// Fewer computes the placement of a pin that may have too many holders, given their statuses.
	Fewer(pin api.Pin, status func(peer.ID) api.TrackerStatus) (allocator.Decision, error)
	// Replace reallocates a pin with lost holders. Holders that are not live stay allocated beside the
	// new ones, unless copied says that a live holder is complete.
	Replace(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error)
	// Look returns the members as allocation candidates. undecided means that reports are still
	// expected that may change which of them are usable.
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
	// Peers returns the allocator's view of the members.
	Peers(excluded map[peer.ID]bool) *allocator.Peers
	// Spares returns the pins left over-replicated since the last call, and whether the list is incomplete.
	Spares() (pins []api.Cid, more bool)
	// MeanSize returns the mean size of a replica in bytes.
	MeanSize() float64
}

// Statuses queries peers for the status of pins.
type Statuses interface {
	StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo
	// StatusesAt streams the pins that one peer has or is working on.
	StatusesAt(ctx context.Context, member peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	// LastCopies lists the pins of the given peers that are complete on no other live peer.
	LastCopies(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error]
}

// Seats manages members and voters.
type Seats interface {
	// Spares returns an error if the cluster would have no quorum without the member.
	Spares(id peer.ID) error
	// LeftNothing reports whether a removed peer is known to have had no unique data.
	LeftNothing(id peer.ID) bool
	Found(ctx context.Context) error
	Begin()
	Balance(ctx context.Context, led time.Time)
}

// Config holds the settings of repair, rebalance and policy changes.
type Config struct {
	// BelowMinGrace is how long a peer must be down before its pins with fewer live replicas than their
	// minimum are reallocated. BelowMaxGrace is the same for its other pins.
	BelowMinGrace, BelowMaxGrace time.Duration
	// RepairRate is the maximum number of pins reallocated per second.
	RepairRate int
	// RepairBytes limits the average bytes moved per second. 0 means no limit.
	RepairBytes uint64
	// RebalanceAbove starts a rebalance when a peer's used fraction of its capacity exceeds the
	// cluster's by this much. 0 disables that.
	RebalanceAbove float64
	// Defaults are the replication factors and constraints of pins that specify none.
	Defaults api.Policy
}

// Deps are the dependencies of Duties.
type Deps struct {
	State     *state.Pinset
	Monitor   Monitor
	Pins      Pins
	Seats     Seats
	Statuses  Statuses
	Agreement *agreement.Agreement
	Peers     *peers.Peers
	Clock     *peers.Clock
	Proofs    Proofs
	Wall      func() time.Time
	Busy      func() bool // reports a high load of single-pin writes
	Logger    *slog.Logger
}

// Duties is the background work of a peer while it is the leader.
type Duties struct {
	cfg       Config
	state     *state.Pinset
	monitor   Monitor
	pins      Pins
	seats     Seats
	statuses  Statuses
	agreement *agreement.Agreement
	peers     *peers.Peers
	clock     *peers.Clock
	proofs    Proofs
	wall      func() time.Time
	busy      func() bool
	logger    *slog.Logger
	repairs   repairs
	drains    drains
	unproven  mover.Totals
	spare     mover.Totals
	wished    mover.Totals
	balanced  mover.Totals
	balances  balances
	adopted   mover.Totals
	adoptions adoptions
	last      lastCopies
	stuck     stuckPins
}

// New returns the duties of one peer. It starts nothing.
func New(cfg Config, deps Deps) *Duties {
	return &Duties{cfg: cfg, state: deps.State, monitor: deps.Monitor, pins: deps.Pins, seats: deps.Seats, statuses: deps.Statuses, agreement: deps.Agreement,
		peers: deps.Peers, clock: deps.Clock, proofs: deps.Proofs, wall: deps.Wall, busy: deps.Busy, logger: deps.Logger}
}
