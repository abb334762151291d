package leading

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/allowance"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/drain"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/expiry"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/meter"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/policy"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/rebalance"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/repair"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/survival"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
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

// Seats is the membership controller: it manages members and voters.
type Seats interface {
	// Spares returns nil if the cluster would keep its quorum without the member, and an error otherwise.
	Spares(id peer.ID) error
	// LeftNothing reports whether a removed peer is known to have had no last copy of any pin.
	LeftNothing(id peer.ID) bool
	Found(ctx context.Context) error
	Begin()
	Balance(ctx context.Context, led time.Time)
}

// Proofs challenges a holder to prove that it stores a pin.
type Proofs interface {
	Shows(ctx context.Context, pin api.Pin, holder peer.ID) bool
}

// Claims removes claims, the namespaces' requests to pin a CID.
type Claims interface {
	// RemoveClaim removes a claim unless it has changed, and records action in the audit log. The claim of a
	// pin without claim records is its state.PlainClaim.
	RemoveClaim(ctx context.Context, claim api.Claim, action string) (removed bool, err error)
	// Restoring reports whether claims are being restored from a backup.
	Restoring() bool
}

// Log commits batches of commands.
type Log interface {
	ProposeAll(ctx context.Context, commands [][]byte) (results []any, err error)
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
	// AuditRetention is how long audit records are kept; for ever unless it is positive.
	AuditRetention time.Duration
	// Limits, if set, replaces the grace periods, RepairRate and RepairBytes with values that can change.
	Limits pacing.Source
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
	// Claims and Log are needed to expire, measure and replace claims. Set both or neither.
	Claims Claims
	Log    Log
	// Watcher is the result of asking.Statuses.Watcher. If it is nil, the duties poll through Statuses.
	Watcher *watch.Watcher
	// Voters is set by package cluster. Without it, zones are not reported and the default spread is not restored.
	Voters survival.Voters
}

// Duties is the background work of a peer while it is the leader.
type Duties struct {
	cfg  Config
	deps Deps

	repair    *repair.Repairer
	drain     *drain.Drainer
	rebalance *rebalance.Rebalancer
	policy    *policy.Enforcer
	expiry    *expiry.Expirer
	survey    *survival.Survey
}

// New returns the duties of one peer. It starts nothing.
func New(cfg Config, deps Deps) *Duties {
	cfg.Limits = pacing.Or(cfg.Limits,
		pacing.Limits{BelowMinGrace: cfg.BelowMinGrace, BelowMaxGrace: cfg.BelowMaxGrace, Pins: cfg.RepairRate, Bytes: cfg.RepairBytes})
	current, _ := deps.Monitor.(factors.Source)
	if deps.Watcher == nil {
		deps.Watcher = watcherOver(deps)
	}
	relocator := &relocate.Relocator{State: deps.State, SpreadBy: cfg.Defaults.SpreadBy, Pins: deps.Pins, Ask: statusquery.Over(deps.Statuses), Wall: deps.Wall,
		Watcher: deps.Watcher, NoteSize: noteSize(deps.Statuses), Limits: cfg.Limits}
	return &Duties{
		cfg: cfg, deps: deps,
		repair: &repair.Repairer{Limits: cfg.Limits, State: deps.State, Pins: deps.Pins,
			Statuses: deps.Statuses, Peers: deps.Peers, Monitor: deps.Monitor, Seats: deps.Seats, Proofs: deps.Proofs,
			Relocator: relocator, Logger: deps.Logger},
		drain: &drain.Drainer{State: deps.State, Pins: deps.Pins, Statuses: deps.Statuses, Peers: deps.Peers,
			Seats: deps.Seats, Agreement: deps.Agreement, Relocator: relocator, Logger: deps.Logger},
		rebalance: &rebalance.Rebalancer{Threshold: cfg.RebalanceAbove, State: deps.State, Pins: deps.Pins, Statuses: deps.Statuses,
			Peers: deps.Peers, Agreement: deps.Agreement, Relocator: relocator, Logger: deps.Logger},
		policy: &policy.Enforcer{Defaults: cfg.Defaults, Factors: current, State: deps.State, Pins: deps.Pins,
			Peers: deps.Peers, Agreement: deps.Agreement, Relocator: relocator, Logger: deps.Logger},
		survey: &survival.Survey{Defaults: cfg.Defaults, Factors: current, Voters: deps.Voters, State: deps.State, Pins: deps.Pins,
			Peers: deps.Peers, Statuses: deps.Statuses, Relocator: relocator},
		expiry: &expiry.Expirer{State: deps.State, Agreement: deps.Agreement, Clock: deps.Clock, Logger: deps.Logger,
			Claims: cmp.Or[Claims](deps.Claims, plainPins{&deps}), AuditRetention: cfg.AuditRetention, Allowance: allowanceOver(deps)},
	}
}

// allowanceOver returns nil without Deps.Claims.
func allowanceOver(deps Deps) *allowance.Allowance {
	if deps.Claims == nil {
		return nil
	}
	return &allowance.Allowance{State: deps.State, Pins: deps.Pins, Claims: deps.Claims, Members: deps.Peers.Members, Wall: deps.Wall}
}

// noteSize returns the function with which statuses remembers the sizes of pins for placement, if it has one.
func noteSize(statuses Statuses) func(watch.Update) {
	if sizes, ok := statuses.(interface {
		NoteSize(api.Pin, api.GlobalPinInfo)
	}); ok {
		return func(u watch.Update) { sizes.NoteSize(u.Pin, u.Status) }
	}
	return func(watch.Update) {}
}

// watcherOver returns a watcher for the duties alone.
func watcherOver(deps Deps) *watch.Watcher {
	over := watch.Deps{Pinset: deps.State, Peers: deps.Peers}
	if deps.Statuses != nil {
		over.StatusOf, over.List = deps.Statuses.StatusOf, deps.Statuses.StatusesAt
	}
	return watch.New(over)
}

const (
	voterInterval   = 500 * time.Millisecond // between checks of the voter set
	versionInterval = 10 * time.Second       // between attempts to raise the command version
)

// Lead runs the leader's loops until ctx is cancelled, which must happen when leadership ends.
func (c *Duties) Lead(ctx context.Context) {
	c.deps.Logger.Info("this peer is now the leader")
	if err := c.deps.Seats.Found(ctx); err != nil {
		c.deps.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelError), "cannot commit the new cluster's ID and first member to the Raft log", "err", err)
	}
	elected := time.Now()
	c.deps.Seats.Begin()
	workers := []worker.Worker{
		worker.Periodic("voters", voterInterval, func(ctx context.Context) error { c.deps.Seats.Balance(ctx, elected); return nil }),
		worker.Periodic("command-version", versionInterval, func(ctx context.Context) error { c.deps.Agreement.RaiseVersion(ctx); return nil }),
		worker.Nested(c.expiry.Run),
		worker.Loop("stuck-pins", c.repair.WatchStuck),
		worker.Loop("last-copies", c.repair.WatchLastCopies),
		worker.Loop("zones", c.survey.Run),
		worker.Nested(c.move),
	}
	if d := &c.deps; d.Claims != nil {
		sizes := &meter.Meter{State: d.State, Log: d.Log, Watcher: d.Watcher, NoteSize: noteSize(d.Statuses), Members: d.Peers.Members,
			Wall: d.Wall, Logger: d.Logger}
		replaced := &expiry.Replacer{State: d.State, Claims: d.Claims, Pins: d.Pins, Watcher: d.Watcher, Members: d.Peers.Members,
			Wall: d.Wall, Logger: d.Logger}
		workers = append(workers, worker.Loop("meter", sizes.Run), worker.Loop("meter-review", sizes.Review))
		workers = append(workers, worker.Loop("replacements", replaced.Run))
	}
	worker.Run(ctx, workers...)
}

// move runs the workers that move replicas for one leadership term.
func (c *Duties) move(ctx context.Context) {
	defer c.repair.EndTerm()
	defer c.drain.EndTerm()
	defer c.rebalance.EndTerm()
	defer c.policy.EndTerm()
	c.Mover().Run(ctx)
}

// Mover returns the scheduler of all replica moves (repair, drain, rebalance, policy) for one
// leadership term.
func (c *Duties) Mover() *mover.Mover {
	replicas, release, unproven, excess := c.repair.Sources()
	constraints, defaults := c.policy.Sources()
	control := pacing.Control{Limits: c.cfg.Limits, Refunds: &c.repair.Relocator.Refunds}
	return mover.New(mover.Budget{Control: control, Busy: c.deps.Busy}, c.deps.Logger,
		named{replicas, "repair"}, named{unproven, "repair-unproven"}, named{c.drain.Source(), "drain"}, named{excess, "excess-copies"},
		named{constraints, "constraints"}, named{defaults, "policy"}, named{c.rebalance.Source(), "rebalance"},
		named{c.policy.SpreadSource(c.survey.Misplaced), "spread"}, named{release, "repair-release"})
}

// named is a source of moves with the name of its worker.
type named struct {
	mover.Source
	name string
}

func (n named) String() string { return n.name }

// Expire unpins the pins that have expired. Lead calls it periodically.
func (c *Duties) Expire(ctx context.Context) { _ = c.expiry.Expire(ctx) } // it logs its errors

// LookForLastCopies recounts the pins whose last copy is on a lost peer, unless the count is
// recent. Lead does so periodically.
func (c *Duties) LookForLastCopies(ctx context.Context) { c.repair.CountLastCopies(ctx) }

// Drain returns the progress of a peer's drain, after starting or cancelling it if req says so.
// Errors: no_leader; not_found; conflict, if the cluster cannot do without the peer; unsupported,
// while the cluster has peers of an earlier version.
func (c *Duties) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	return c.drain.Drain(ctx, req)
}

// Rebalance returns the usage of the peers, after planning, starting or cancelling a rebalance if
// req says so. Errors: no_leader; invalid; unavailable, until all peers have reported their usage;
// unsupported, while the cluster has peers of an earlier version.
func (c *Duties) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return c.rebalance.Rebalance(ctx, req)
}

// Policy returns the progress of applying this peer's defaults to existing pins, after previewing,
// starting or cancelling that if req says so. Errors: no_leader; invalid; not_enough_peers;
// unsupported, while the cluster has peers of an earlier version.
func (c *Duties) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return c.policy.Policy(ctx, req)
}
