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

// Monitor knows which peers are alive and what they last reported.
type Monitor interface {
	View() []api.PeerView
}

// Pins decides about pins.
type Pins interface {
	// Decide logs what next returns about a pin, and asks it again when the pin
	// was changed meanwhile.
	Decide(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error)
	// Consider returns what says where a pin should be, as the peers are now.
	Consider() func(api.Pin) (allocator.Decision, error)
	// Fewer says where a pin should be that may have too many holders, which say how far
	// they are.
	Fewer(pin api.Pin, status func(peer.ID) api.TrackerStatus) (allocator.Decision, error)
	// Replace places a pin anew, some of whose holders are lost. Unless a live one is
	// known to have all of it, those that are not live stay beside the new ones.
	Replace(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error)
	// Look returns the members as the allocator sees them, and whether it will
	// soon be known better who can take a replica.
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
	// Peers are the members as the allocator sees them.
	Peers(excluded map[peer.ID]bool) *allocator.Peers
	// Spares are the pins that were left with too many holders since it was asked last;
	// more: there are others, which are not named.
	Spares() (pins []api.Cid, more bool)
	// MeanSize is how many bytes a replica takes on average.
	MeanSize() float64
}

// Statuses tells how far the peers got with some pins.
type Statuses interface {
	StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo
	// StatusesAt streams what one peer has or works on.
	StatusesAt(ctx context.Context, member peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	// LastCopies lists the pins of some peers that no other living peer has whole.
	LastCopies(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error]
}

// Seats decides who is a member and who votes.
type Seats interface {
	// Spares refuses when the others could decide nothing without a member.
	Spares(id peer.ID) error
	// LeftNothing says that a removed peer is known to have had nothing that the
	// others lack.
	LeftNothing(id peer.ID) bool
	Found(ctx context.Context) error
	Begin()
	Balance(ctx context.Context, led time.Time)
}

// Config says how patient repair is.
type Config struct {
	// BelowMinGrace is how long a peer must be down before its pins that have
	// fewer live replicas than their minimum are placed elsewhere, and
	// BelowMaxGrace the same for pins that still have their minimum.
	BelowMinGrace, BelowMaxGrace time.Duration
	// RepairRate is how many pins repair places anew in a second, at most.
	RepairRate int
	// RepairBytes is how many bytes are moved in a second, on average; 0: no limit.
	RepairBytes uint64
	// RebalanceAbove is by how much of its capacity a peer may be fuller than all together
	// before a rebalance begins by itself; 0: it never does.
	RebalanceAbove float64
	// Defaults are what a pin gets of which nobody says how often and where it is held.
	Defaults api.Policy
}

// Deps are what a leader works with.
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
	Busy      func() bool // many users write pins one by one
	Logger    *slog.Logger
}

// Duties are those of a leader.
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
	unproven  mover.Totals // of pins with a copy that was not shown
	spare     mover.Totals // of replicas that were too many
	wished    mover.Totals // of pins that went where their wishes are met
	balanced  mover.Totals // of pins that went to emptier peers
	balances  balances
	adopted   mover.Totals // of pins that follow new defaults
	adoptions adoptions
	last      lastCopies
	stuck     stuckPins
}

// New returns the duties of one peer; it starts nothing.
func New(cfg Config, deps Deps) *Duties {
	return &Duties{cfg: cfg, state: deps.State, monitor: deps.Monitor, pins: deps.Pins, seats: deps.Seats, statuses: deps.Statuses, agreement: deps.Agreement,
		peers: deps.Peers, clock: deps.Clock, proofs: deps.Proofs, wall: deps.Wall, busy: deps.Busy, logger: deps.Logger}
}
