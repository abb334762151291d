package cluster

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/asking"
	"github.com/holdfast-ipfs/holdfast/cluster/collecting"
	"github.com/holdfast-ipfs/holdfast/cluster/deciding"
	"github.com/holdfast-ipfs/holdfast/cluster/handover"
	"github.com/holdfast-ipfs/holdfast/cluster/health"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/survival"
	"github.com/holdfast-ipfs/holdfast/cluster/leading"
	"github.com/holdfast-ipfs/holdfast/cluster/membership"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/cluster/proving"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	replication "github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Log is the replicated log of commands.
type Log interface {
	agreement.Log
	deciding.Log
}

// Membership changes the Raft configuration. Only the leader can use it.
type Membership = membership.Raft

// UnpinGuard limits how many pins a user may unpin without confirmation.
type UnpinGuard = deciding.Guard

// Peers is the failure detector: it has the state and the last report of every peer.
type Peers interface {
	deciding.Monitor
	health.Monitor
	collecting.Monitor
}

// Tracker reports the progress of the pins allocated to this peer.
type Tracker interface {
	asking.Tracker
	health.Tracker
	proving.Tracker
}

// Node is this peer's IPFS node.
type Node interface {
	asking.Node
	asking.Resolver
	asking.RepoNode
	collecting.Node
	asking.LineageNode
	handover.Node
	health.Node
	proving.Node
}

// Remote calls other peers.
type Remote interface {
	agreement.Remote
	asking.Remote
	asking.RepoRemote
	collecting.Remote
	asking.LineageRemote
	deciding.Remote
	health.Remote
	membership.Remote
	proving.Remote
	Drain(ctx context.Context, to peer.ID, in api.DrainRequest) (api.Drain, error)
	Repair(ctx context.Context, to peer.ID) (api.Repair, error)
	Maintain(ctx context.Context, to peer.ID, in api.MaintenanceRequest) ([]api.Maintenance, error)
	Rebalance(ctx context.Context, to peer.ID, in api.RebalanceRequest) (api.Rebalance, error)
	Policy(ctx context.Context, to peer.ID, in api.PolicyRequest) (api.PolicyChange, error)
}

// Config identifies this peer and sets the cluster's defaults. Zero values select the defaults.
type Config struct {
	Self      peer.ID
	Name      string
	ClusterID string // ID of a new cluster; its first leader records it
	Version   api.Version
	Tags      map[string]string
	PinMost   uint64 // maximum size in bytes of a pin that this peer fetches; 0 means no limit
	// Recovered is when 'cluster-service recover' made this peer the only member, or zero.
	Recovered time.Time

	// HoldVersion keeps the cluster at its current version of the Raft log commands, so that peers can
	// be downgraded.
	HoldVersion bool

	// TrustClock makes this peer use its own clock at start unless the other peers agree on another time.
	TrustClock bool

	// NoLevels means that the IPFS node cannot pin to a limited depth, only recursively or directly.
	NoLevels bool

	// KeepsWanted means that the node's GC keeps the blocks of allocated pins that are not pinned yet.
	KeepsWanted bool

	// DefaultMin and DefaultMax are the replication factors of a pin that specifies none. Set both to
	// -1 to pin on every peer. Default 1 and 2.
	DefaultMin, DefaultMax int
	// SpreadBy lists the tags across which replicas are spread, largest failure domain first. If nil,
	// it is zone, rack, host.
	SpreadBy []string
	// Require and Avoid are the default TAG=VALUE constraints on the holders of a pin.
	Require, Avoid []string
	// Voters is the maximum number of voters; further peers are learners. Default 5.
	Voters int
	// SettleTime is how long a learner must be up before it is promoted. Default 10 s.
	SettleTime time.Duration
	// LostTime is how long a voter must be down before it is replaced. Default 20 s.
	LostTime time.Duration
	// BelowMinGrace is how long a peer must be down before its pins with fewer live replicas than their
	// minimum are reallocated. Default 2 s.
	BelowMinGrace time.Duration
	// BelowMaxGrace is how long a peer must be down before its pins that still have their minimum
	// replicas are reallocated. It should be longer than a restart or an upgrade. Default 10 min.
	BelowMaxGrace time.Duration
	// RepairRate is the maximum number of pins reallocated per second. Default 1,000.
	RepairRate int
	// RepairBytes limits the average bytes per second that new holders are given to fetch, counting the
	// pins whose size is known. 0 means no limit.
	RepairBytes uint64
	// RebalanceAbove starts a rebalance when a peer's used fraction of its capacity (0 to 1) exceeds
	// the cluster's by this much. 0 disables that.
	RebalanceAbove float64
	// Unpins limits how many pins a user may unpin without confirmation. Default: a quarter of the
	// pinset, or 100 pins, within an hour.
	Unpins UnpinGuard
	// AuditRetention is how long audit records are kept. Default 30 days; negative means for ever.
	AuditRetention time.Duration
	// LeaderWait is how long a request waits for a leader to be elected. Default 10 s.
	LeaderWait time.Duration
	// PeerTimeout limits a call to another peer. Default 5 s.
	PeerTimeout time.Duration
	// Limits, if set, replaces the grace periods, RepairRate and RepairBytes with values that can change.
	Limits pacing.Source
}

func (c Config) withDefaults() Config {
	c.DefaultMin = cmp.Or(c.DefaultMin, 1)
	if c.DefaultMax == 0 {
		c.DefaultMax = max(2, c.DefaultMin)
		if c.DefaultMin == api.Everywhere {
			c.DefaultMax = api.Everywhere
		}
	}
	if c.SpreadBy == nil {
		c.SpreadBy = []string{"zone", "rack", "host"}
	}
	c.Voters = cmp.Or(c.Voters, 5)
	c.SettleTime = cmp.Or(c.SettleTime, 10*time.Second)
	c.LostTime = cmp.Or(c.LostTime, 20*time.Second)
	c.Limits = pacing.Or(c.Limits,
		pacing.Limits{BelowMinGrace: c.BelowMinGrace, BelowMaxGrace: c.BelowMaxGrace, Pins: c.RepairRate, Bytes: c.RepairBytes}.WithDefaults())
	c.Unpins.Percent = cmp.Or(c.Unpins.Percent, 25)
	c.Unpins.Free = cmp.Or(c.Unpins.Free, 100)
	c.Unpins.Window = cmp.Or(c.Unpins.Window, time.Hour)
	c.AuditRetention = cmp.Or(c.AuditRetention, 30*24*time.Hour)
	c.LeaderWait = cmp.Or(c.LeaderWait, 10*time.Second)
	c.PeerTimeout = cmp.Or(c.PeerTimeout, 5*time.Second)
	return c
}

// Deps are the dependencies of a Cluster.
type Deps struct {
	State      *state.Pinset
	Log        Log
	Membership Membership
	Peers      Peers
	Tracker    Tracker
	Node       Node
	Remote     Remote
	Reads      agreement.Reads              // makes consistent reads cheaper; optional
	Key        crypto.PrivKey               // signs storage proofs; nil disables them
	Addresses  func() []multiaddr.Multiaddr // this peer's dialable addresses, without /p2p
	Connected  func(peer.ID) bool           // reports whether a peer is connected or can be on demand; optional
	// Unresponsive reports whether a peer has stopped answering pings. It is optional.
	Unresponsive func(peer.ID) bool
	Term         func() (term, leaders uint64) // the Raft term and the number of leaders seen; optional
	Backup       func() api.BackupReport       // state of scheduled backups; nil if there are none
	Conditions   func() []api.Condition        // alerts of this peer's components; optional
	Guard        collecting.Guard              // delays GC while unfinished pins may need the blocks; optional
	Logger       *slog.Logger
	Wall         func() time.Time // this peer's wall clock; nil means time.Now
	// Expedite asks the leader's log to send the entries up to index to some peers without delay, and
	// Demand asks for this peer's. Both are optional, and matter only for learners.
	Expedite func(index uint64, to []peer.ID)
	Demand   func()
	// Received is told, on the leader and before the commit, which peer received a request to pin a CID.
	// It is optional, and must not block.
	Received func(c api.Cid, via peer.ID)
	// DrainWarnings describes what draining a peer will not move. It is optional.
	DrainWarnings func(context.Context, peer.ID) []string
	// CheckLastKeys fails if the last copy of an IPNS key would be lost with a peer. It is optional.
	CheckLastKeys func(context.Context, peer.ID) error
	// LeaderChanged returns a channel that is closed when the leader next changes. It is optional.
	LeaderChanged func() <-chan struct{}
	// Operations forwards leader operations with their callers. If it is nil, they go through the methods of Remote.
	Operations operation.Remote
	// Health says which members to avoid. It is optional.
	Health *sickness.Table
}

// Cluster is one peer's entry point to all cluster operations. It serves reads itself and forwards
// writes to the leader.
type Cluster struct {
	*asking.Pinset
	*asking.Statuses
	*asking.Local
	*asking.Repos
	*collecting.Collector
	*asking.Lineage
	*asking.Previews
	*asking.Latest
	*handover.Brought
	*deciding.Pins
	*membership.Members
	*health.Health
	*proving.Prover

	self      peer.ID
	agreement *agreement.Agreement
	peers     *peers.Peers
	duties    *leading.Duties
	leader    Leader
	deps      *Deps

	operations *operation.Registry
	endpoints  *[]operation.Endpoint // a pointer keeps Cluster comparable
	tokenUses  *tokenUses
	shards     *sharding.Leader
}

// New returns the Cluster of one peer. It starts nothing.
func New(cfg Config, deps Deps) (*Cluster, error) {
	cfg = cfg.withDefaults()
	if err := api.ValidateFactors(cfg.DefaultMin, cfg.DefaultMax); err != nil {
		return nil, err
	}
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.Wall == nil {
		deps.Wall = time.Now
	}
	raft := struct {
		Log
		Membership
	}{deps.Log, deps.Membership}
	peerDeps := peers.Deps{Self: cfg.Self, State: deps.State, Raft: raft, Monitor: deps.Peers, Addresses: deps.Addresses,
		Connected: deps.Connected, Unresponsive: deps.Unresponsive, Timeout: cfg.PeerTimeout, Wall: deps.Wall,
		TrustClock: cfg.TrustClock, Health: deps.Health, Logger: deps.Logger}
	others := peers.New(peerDeps)
	clock := others.NewClock()
	deps.Wall = clock.Agreed // only the health reports use this peer's own clock
	deps.Log = clockedLog{deps.Log, others}
	agreed := agreement.New(agreement.Deps{Self: cfg.Self, State: deps.State, Log: deps.Log, Remote: deps.Remote, Logger: deps.Logger,
		Reads: deps.Reads, LeaderWait: cfg.LeaderWait, HoldVersion: cfg.HoldVersion})

	c := &Cluster{self: cfg.Self, agreement: agreed, peers: others, deps: &deps}
	c.operations = operation.NewRegistry(leaderAccess{agreed, deps.State}, deps.Operations)
	c.buildLocal(cfg, others)
	c.Health = health.New(
		health.Config{Self: cfg.Self, Name: cfg.Name, Version: cfg.Version, Tags: cfg.Tags, PinMost: cfg.PinMost,
			NoLevels: cfg.NoLevels, PeerTimeout: cfg.PeerTimeout},
		health.Deps{State: deps.State, Log: raft, Monitor: deps.Peers, Node: deps.Node, Tracker: deps.Tracker, Remote: deps.Remote,
			Peers: others, Clock: clock, Term: deps.Term, Collecting: c.Collecting, Backup: deps.Backup, Wall: peerDeps.Wall,
			LeaderChanged: deps.LeaderChanged, Conditions: c.conditions, Unpins: func() []api.UnpinAccount { return c.leader.UnpinAccounts() }})
	c.buildLeader(cfg, others, clock)
	return c, nil
}

// buildLocal creates the parts that serve requests without forwarding them to the leader.
func (c *Cluster) buildLocal(cfg Config, others *peers.Peers) {
	deps := c.deps
	query := asking.Config{Self: cfg.Self, Name: cfg.Name, PeerTimeout: cfg.PeerTimeout}
	c.Pinset = asking.NewPinset(deps.State, c.agreement, deps.Node)
	c.Local = asking.NewLocal(query, deps.State, deps.Tracker, deps.Node)
	c.Statuses = asking.NewStatuses(query, asking.Deps{State: deps.State, Local: c.Local, Remote: deps.Remote,
		Agreement: c.agreement, Peers: others, Logger: deps.Logger})
	c.Latest = asking.NewLatest(c.Pinset, c.Statuses)
	c.Brought = handover.New(handover.Deps{Self: cfg.Self, Node: deps.Node, KeepsWanted: cfg.KeepsWanted, State: deps.State,
		Agreement: c.agreement, Here: c.Local, Statuses: c.Statuses})
	c.Lineage = asking.NewLineage(query, deps.State, deps.Node, deps.Remote, others)
	c.Previews = asking.NewPreviews(deps.State, c.agreement, c.Lineage)
	c.Prover = proving.New(proving.Deps{Self: cfg.Self, Key: deps.Key, State: deps.State, Node: deps.Node, Tracker: deps.Tracker,
		Remote: deps.Remote, Peers: others, Timeout: cfg.PeerTimeout, Wall: deps.Wall, Logger: deps.Logger})
	c.Repos = asking.NewRepos(query, deps.Node, deps.Remote, others, deps.Logger)
	c.Collector = collecting.New(collecting.Deps{Self: cfg.Self, Name: cfg.Name, Node: deps.Node, Remote: deps.Remote,
		Monitor: deps.Peers, Peers: others, Logger: deps.Logger, Guard: deps.Guard})
}

// buildLeader creates the leader's parts and those that forward requests to them.
func (c *Cluster) buildLeader(cfg Config, others *peers.Peers, clock *peers.Clock) {
	deps := c.deps
	decider := deciding.NewDecider(
		deciding.Config{DefaultMin: cfg.DefaultMin, DefaultMax: cfg.DefaultMax, SpreadBy: cfg.SpreadBy, Require: cfg.Require,
			Avoid: cfg.Avoid, Limits: cfg.Limits, Unpins: cfg.Unpins},
		deciding.Deps{State: deps.State, Log: deps.Log, Monitor: deps.Peers, Statuses: c.Statuses, Agreement: c.agreement,
			Peers: others, Expedite: deps.Expedite, Received: deps.Received, Wall: deps.Wall, Logger: deps.Logger})
	c.Pins = deciding.NewPins(cfg.Self, decider, deps.Remote, c.Pinset)

	seats := membership.NewSeats(
		membership.Config{Self: cfg.Self, Name: cfg.Name, ClusterID: cfg.ClusterID, Version: cfg.Version.Version, SpreadBy: new(spread.Tags(cfg.SpreadBy)),
			Recovered: cfg.Recovered, Voters: cfg.Voters, SettleTime: cfg.SettleTime, LostTime: cfg.LostTime, PeerTimeout: cfg.PeerTimeout},
		membership.Deps{State: deps.State, Log: deps.Log, Raft: deps.Membership, Statuses: c.Statuses, Agreement: c.agreement,
			Peers: others, Clock: clock, Wall: deps.Wall, Logger: deps.Logger, CheckLastKeys: deps.CheckLastKeys})
	c.Members = membership.NewMembers(seats, deps.Remote)

	defaults := api.Policy{ReplicationFactorMin: cfg.DefaultMin, ReplicationFactorMax: cfg.DefaultMax,
		Require: cfg.Require, Avoid: cfg.Avoid, SpreadBy: cfg.SpreadBy}
	c.duties = leading.New(
		leading.Config{Limits: cfg.Limits, RebalanceAbove: cfg.RebalanceAbove, Defaults: defaults, AuditRetention: cfg.AuditRetention},
		leading.Deps{State: deps.State, Monitor: deps.Peers, Pins: decider, Seats: seats, Statuses: leaderStatuses{c.Statuses, decider},
			Agreement: c.agreement, Peers: others, Clock: clock, Proofs: c.Prover, Wall: deps.Wall, Busy: decider.Busy, Logger: deps.Logger,
			Watcher: c.Watcher(), Claims: decider, Log: deps.Log,
			Voters: survival.Voters{Members: func() []api.RaftMember { return deps.Membership.Members() }, Wanted: cfg.Voters}})
	c.leader = Leader{Decider: decider, Seats: seats, duties: c.duties, agreement: c.agreement, deps: deps, operations: c.operations}
	c.shards = &sharding.Leader{Defaults: defaults, State: deps.State, Agreement: c.agreement, Pins: decider, Ask: statusquery.Over(c.Statuses),
		Watcher: c.Watcher(), View: deps.Peers.View, Wall: deps.Wall, Logger: deps.Logger}
	c.shards.Factors, _ = deps.Peers.(replication.Source)
	c.tokenUses = new(tokenUses)
	c.registerOperations()
	c.registerCustomerOperations()
}

// conditions returns the alerts from the leader's work, failed storage proofs and Deps.Conditions.
func (c *Cluster) conditions() []api.Condition {
	found := slices.Concat(c.duties.Conditions(), c.leader.Decider.Conditions(), c.Prover.Conditions())
	if c.deps.Conditions != nil {
		found = append(found, c.deps.Conditions()...)
	}
	return found
}

// announceInterval is how often a peer checks that its member record has its name and addresses,
// and reports the tokens that it has accepted.
const announceInterval = 10 * time.Second

// Run runs, until ctx is cancelled, the background loops that every peer needs, leader or not.
func (c *Cluster) Run(ctx context.Context) error {
	worker.Run(ctx,
		worker.Loop("leader-check", c.Health.Run),
		worker.Loop("proofs", c.Prover.Run),
		worker.Loop("watcher", c.Watcher().ReportRounds),
		worker.Loop("unfetched-pins", c.WatchUnfetched),
		worker.Periodic("announce", announceInterval, func(ctx context.Context) error {
			return errors.Join(c.Announce(ctx), c.reportTokenUses(ctx))
		}),
	)
	return nil
}

// Lead runs the leader's loops until ctx is cancelled, which must happen when leadership ends.
func (c *Cluster) Lead(ctx context.Context) {
	c.leader.TakeOver()
	_ = c.AwaitClock(ctx) // repair must run even if the clocks disagree
	guard, _ := c.deps.Guard.(sharding.Guard)
	worker.Run(ctx, worker.Loop("proof-examiner", c.Prover.Examine), worker.Nested(c.recordEvents), worker.Nested(c.duties.Lead),
		worker.Loop("shards", c.shards.Run), worker.Loop("shard-sweep", func(ctx context.Context) { c.shards.Sweep(ctx, guard) }))
}

// Repairs returns the counts of lost peers and of the pins that this peer has repaired as leader.
func (c *Cluster) Repairs() leading.RepairStats { return c.duties.Repairs() }

// Drain returns the progress of a peer's drain, after starting or cancelling it if req says so.
// Errors: not_found; conflict, if the cluster cannot do without the peer; unsupported, while the
// cluster has peers of an earlier version.
func (c *Cluster) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	drain, err := askUnchecked(ctx, c, ops.Drain, req)
	if err == nil && req.Begin && c.deps.DrainWarnings != nil {
		drain.Warnings = c.deps.DrainWarnings(ctx, req.Peer)
	}
	return drain, err
}

// Repair returns the leader's progress with every kind of replica movement. Errors: no_leader;
// unsupported, if the leader is of an earlier version.
func (c *Cluster) Repair(ctx context.Context) (api.Repair, error) {
	return askUnchecked(ctx, c, ops.Repair, operation.None{})
}

// Maintain lists the maintenance windows, after starting or ending one if req says so. Errors:
// invalid; not_found; unsupported, while the cluster has peers of an earlier version.
func (c *Cluster) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	return askUnchecked(ctx, c, ops.Maintain, req)
}

// Rebalance returns the usage of the peers, after planning, starting or cancelling a rebalance if
// req says so. Errors: invalid; unavailable, until all peers have reported their usage;
// unsupported, while the cluster has peers of an earlier version.
func (c *Cluster) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return askUnchecked(ctx, c, ops.Rebalance, req)
}

// Policy returns the progress of applying the leader's defaults to existing pins, after previewing,
// starting or cancelling that if req says so. Errors: invalid; not_enough_peers; unsupported, while
// the cluster has peers of an earlier version.
func (c *Cluster) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return askUnchecked(ctx, c, ops.Policy, req)
}

// Drains returns this peer's drain statistics.
func (c *Cluster) Drains() leading.DrainStats { return c.duties.Drains() }

// Moves returns this peer's counts of replica moves by reason, and the state of maintenance,
// rebalancing and policy changes.
func (c *Cluster) Moves() leading.MoveStats { return c.duties.Moves() }

// ReadAt waits until the local pinset is as fresh as at requires, and returns a log index that it
// has applied. Errors: no_leader, unavailable.
func (c *Cluster) ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error) {
	return c.agreement.ReadAt(ctx, at)
}

// Refresh brings this peer's pinset up to date if it has a leader, and reports whether it did.
func (c *Cluster) Refresh(ctx context.Context) bool { return c.agreement.Refresh(ctx) }

// Barrier returns once this peer's pinset contains everything that was
// acknowledged, by any peer, before the call. Errors: no_leader, unavailable.
func (c *Cluster) Barrier(ctx context.Context) error { return c.agreement.Barrier(ctx) }

// AsLeader returns the handler of requests that other peers forward to this one.
func (c *Cluster) AsLeader() Leader { return c.leader }
