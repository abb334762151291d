package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync"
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
	"github.com/holdfast-ipfs/holdfast/cluster/leading"
	"github.com/holdfast-ipfs/holdfast/cluster/membership"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/cluster/proving"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Log agrees with the other peers on an order of commands.
type Log interface {
	agreement.Log
	deciding.Log
}

// Membership changes who takes part in the agreement. Only the leader can.
type Membership = membership.Raft

// UnpinGuard says how much a user may unpin without a question.
type UnpinGuard = deciding.Guard

// Peers knows which peers are alive and what they last reported.
type Peers interface {
	deciding.Monitor
	health.Monitor
	collecting.Monitor
}

// Tracker knows how far this peer got with its own pins.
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

// Remote asks other peers.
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

// Config says who this peer is and what the cluster does by default. Times are
// durations; zero takes the default.
type Config struct {
	Self      peer.ID
	Name      string
	ClusterID string // of a new cluster; the first leader writes it
	Version   api.Version
	Tags      map[string]string
	PinMost   uint64 // the bytes of the largest pin that this peer fetches; 0: any
	// Recovered is when 'cluster-service recover' made this peer the only
	// member; zero: never.
	Recovered time.Time

	// HoldVersion keeps the cluster at its current version of commands, so that peers can be rolled back.
	HoldVersion bool

	// NoLevels says that the IPFS node keeps whole DAGs or single blocks, and nothing between.
	NoLevels bool

	// KeepsWanted says that the IPFS node collects nothing of what the pinset asks of this
	// peer, even before it is pinned.
	KeepsWanted bool

	// DefaultMin and DefaultMax are the replication factors of a pin that
	// names none: -1 both for every peer, or counts. Default 1 and 2.
	DefaultMin, DefaultMax int
	// SpreadBy are the tags over whose values replicas are spread, the largest
	// domain first. nil: zone, rack, host.
	SpreadBy []string
	// Require and Avoid are TAG=VALUE that the holders of a pin must have, or shall not
	// have, if the pin does not say.
	Require, Avoid []string
	// Voters is how many peers take part in votes, at most; further ones
	// replicate only. Default 5.
	Voters int
	// SettleTime is how long a learner must be up before it is given a vote.
	// Default 10 s.
	SettleTime time.Duration
	// LostTime is how long a voter must be down before its vote goes to
	// another. Default 20 s.
	LostTime time.Duration
	// BelowMinGrace is how long a peer must be down before its pins that have
	// fewer live replicas than their minimum are placed elsewhere. Default 2 s.
	BelowMinGrace time.Duration
	// BelowMaxGrace is the same for pins that still have their minimum; it
	// should be longer than a restart or an upgrade. Default 10 min.
	BelowMaxGrace time.Duration
	// RepairRate is how many pins repair places anew in a second, at most.
	// Default 1,000.
	RepairRate int
	// RepairBytes is how many bytes the new holders of pins are given to fetch in a
	// second, on average, as far as the sizes of the pins are known. 0: no limit.
	RepairBytes uint64
	// RebalanceAbove is by how much of its capacity, from 0 to 1, a peer may be fuller than
	// all together before pins go to emptier ones by themselves. 0: never.
	RebalanceAbove float64
	// Unpins says how many pins a user may let go of before somebody has to confirm
	// it. Default: a quarter of the pinset, or 100 pins, within an hour.
	Unpins UnpinGuard
	// LeaderWait is how long a request waits for a leader, through an
	// election. Default 10 s.
	LeaderWait time.Duration
	// PeerTimeout bounds a question to one other peer. Default 5 s.
	PeerTimeout time.Duration
}

func (c Config) withDefaults() Config {
	if c.DefaultMin == 0 {
		c.DefaultMin = 1
	}
	if c.DefaultMax == 0 {
		c.DefaultMax = max(2, c.DefaultMin)
		if c.DefaultMin == api.Everywhere {
			c.DefaultMax = api.Everywhere
		}
	}
	if c.SpreadBy == nil {
		c.SpreadBy = []string{"zone", "rack", "host"}
	}
	setDefault(&c.Voters, 5)
	setDefault(&c.SettleTime, 10*time.Second)
	setDefault(&c.LostTime, 20*time.Second)
	setDefault(&c.BelowMinGrace, 2*time.Second)
	setDefault(&c.BelowMaxGrace, 10*time.Minute)
	setDefault(&c.RepairRate, 1000)
	setDefault(&c.Unpins.Percent, 25)
	setDefault(&c.Unpins.Free, 100)
	setDefault(&c.Unpins.Window, time.Hour)
	setDefault(&c.LeaderWait, 10*time.Second)
	setDefault(&c.PeerTimeout, 5*time.Second)
	return c
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// Deps are what the use cases work with.
type Deps struct {
	State      *state.Pinset
	Log        Log
	Membership Membership
	Peers      Peers
	Tracker    Tracker
	Node       Node
	Remote     Remote
	Key        crypto.PrivKey                // of this peer; nil: it proves nothing
	Addresses  func() []multiaddr.Multiaddr  // where other peers can dial this one, without /p2p
	Connected  func(peer.ID) bool            // whether there is a connection to another peer; nil: not told
	Term       func() (term, leaders uint64) // of the agreement, and how many leaders this peer has known; nil: not told
	Backup     func() api.BackupReport       // how backups by the clock go; nil: this peer makes none
	Conditions func() []api.Condition        // what is wrong with this peer's parts now; nil: not told
	Guard      collecting.Guard              // delays GC for pending pins; nil: it never waits
	Logger     *slog.Logger
	Wall       func() time.Time // the machine's clock, for times that are stored; nil: time.Now
	// DrainWarnings tells what the drain of a peer does not move; nil: nothing is told.
	DrainWarnings func(context.Context, peer.ID) []string
}

// Cluster answers the requests that reach this peer.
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

	agreement *agreement.Agreement
	duties    *leading.Duties
	leader    Leader
	remote    Remote
	logger    *slog.Logger

	deps *Deps
}

// New returns the use cases of one peer; it starts nothing.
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
	agreed := agreement.New(agreement.Deps{Self: cfg.Self, State: deps.State, Log: deps.Log, Remote: deps.Remote, Logger: deps.Logger, LeaderWait: cfg.LeaderWait, HoldVersion: cfg.HoldVersion})
	known := peers.Deps{Self: cfg.Self, State: deps.State, Raft: raft, Monitor: deps.Peers, Addresses: deps.Addresses, Connected: deps.Connected,
		Timeout: cfg.PeerTimeout, Wall: deps.Wall, Logger: deps.Logger}
	others, clock := peers.New(known), peers.NewClock(known)

	asks := asking.Config{Self: cfg.Self, Name: cfg.Name, PeerTimeout: cfg.PeerTimeout}
	c := &Cluster{agreement: agreed, remote: deps.Remote, logger: deps.Logger, deps: &deps}
	c.Pinset = asking.NewPinset(deps.State, agreed, deps.Node)
	c.Local = asking.NewLocal(asks, deps.State, deps.Tracker, deps.Node)
	c.Statuses = asking.NewStatuses(asks, asking.Deps{State: deps.State, Local: c.Local, Remote: deps.Remote, Agreement: agreed, Peers: others, Logger: deps.Logger})
	c.Latest = asking.NewLatest(c.Pinset, c.Statuses)
	c.Brought = handover.New(handover.Deps{Self: cfg.Self, Node: deps.Node, KeepsWanted: cfg.KeepsWanted, State: deps.State, Agreement: agreed, Here: c.Local, Statuses: c.Statuses})
	c.Lineage = asking.NewLineage(asks, deps.State, deps.Node, deps.Remote, others)
	c.Previews = asking.NewPreviews(deps.State, agreed, c.Lineage)
	c.Prover = proving.New(proving.Deps{Self: cfg.Self, Key: deps.Key, State: deps.State, Node: deps.Node, Tracker: deps.Tracker, Remote: deps.Remote, Peers: others,
		Timeout: cfg.PeerTimeout, Wall: deps.Wall, Logger: deps.Logger})
	c.Repos = asking.NewRepos(asks, deps.Node, deps.Remote, others, deps.Logger)
	c.Collector = collecting.New(collecting.Deps{Self: cfg.Self, Name: cfg.Name, Node: deps.Node, Remote: deps.Remote, Monitor: deps.Peers, Peers: others, Logger: deps.Logger, Guard: deps.Guard})

	c.Health = health.New(health.Config{Self: cfg.Self, Name: cfg.Name, Version: cfg.Version, Tags: cfg.Tags, PinMost: cfg.PinMost, NoLevels: cfg.NoLevels, PeerTimeout: cfg.PeerTimeout},
		health.Deps{State: deps.State, Log: raft, Monitor: deps.Peers, Node: deps.Node, Tracker: deps.Tracker, Remote: deps.Remote, Peers: others, Clock: clock,
			Term: deps.Term, Collecting: c.Collecting, Backup: deps.Backup, Conditions: c.conditions(deps.Conditions), Unpins: func() []api.UnpinAccount { return c.leader.UnpinAccounts() }, Wall: deps.Wall})

	decider := deciding.NewDecider(deciding.Config{DefaultMin: cfg.DefaultMin, DefaultMax: cfg.DefaultMax, SpreadBy: cfg.SpreadBy, Require: cfg.Require, Avoid: cfg.Avoid, BelowMaxGrace: cfg.BelowMaxGrace, Unpins: cfg.Unpins},
		deciding.Deps{State: deps.State, Log: deps.Log, Monitor: deps.Peers, Statuses: c.Statuses, Agreement: agreed, Peers: others,
			Wall: deps.Wall, Logger: deps.Logger})
	c.Pins = deciding.NewPins(cfg.Self, decider, deps.Remote, c.Pinset)

	seats := membership.NewSeats(membership.Config{Self: cfg.Self, Name: cfg.Name, ClusterID: cfg.ClusterID, Version: cfg.Version.Version, Recovered: cfg.Recovered,
		Voters: cfg.Voters, SettleTime: cfg.SettleTime, LostTime: cfg.LostTime, PeerTimeout: cfg.PeerTimeout},
		membership.Deps{State: deps.State, Log: deps.Log, Raft: deps.Membership, Statuses: c.Statuses, Agreement: agreed, Peers: others, Clock: clock, Wall: deps.Wall, Logger: deps.Logger})
	c.Members = membership.NewMembers(seats, deps.Remote)

	c.duties = leading.New(leading.Config{BelowMinGrace: cfg.BelowMinGrace, BelowMaxGrace: cfg.BelowMaxGrace, RepairRate: cfg.RepairRate, RepairBytes: cfg.RepairBytes, RebalanceAbove: cfg.RebalanceAbove,
		Defaults: api.Policy{ReplicationFactorMin: cfg.DefaultMin, ReplicationFactorMax: cfg.DefaultMax, Require: cfg.Require, Avoid: cfg.Avoid, SpreadBy: cfg.SpreadBy}},
		leading.Deps{State: deps.State, Monitor: deps.Peers, Pins: decider, Seats: seats, Statuses: sized{c.Statuses, decider}, Agreement: agreed, Peers: others, Clock: clock, Proofs: c.Prover, Wall: deps.Wall,
			Busy: decider.Busy, Logger: deps.Logger})
	c.leader = Leader{Decider: decider, Seats: seats, duties: c.duties, log: deps.Log}
	return c, nil
}

// conditions are what this peer's parts find wrong, and what it finds as leader.
func (c *Cluster) conditions(parts func() []api.Condition) func() []api.Condition {
	return func() []api.Condition {
		found := slices.Concat(c.duties.Conditions(), c.leader.Decider.Conditions(), c.Prover.Conditions())
		if parts != nil {
			found = append(found, parts()...)
		}
		return found
	}
}

// announceInterval is how often a peer looks whether the others know its name
// and addresses.
const announceInterval = 10 * time.Second

// Run does what every member does in the background, until ctx ends.
func (c *Cluster) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { c.Health.Run(ctx) })
	loops.Go(func() { c.Prover.Run(ctx) })
	loops.Go(func() { c.WatchUnfetched(ctx) })
	loops.Go(func() {
		backoff.Every(ctx, announceInterval, func() {
			if err := c.Announce(ctx); err != nil {
				c.logger.Debug("own addresses not announced yet", "err", err)
			}
		})
	})
	loops.Wait()
	return nil
}

// Lead does what only the leader may do, until ctx ends with its leadership.
func (c *Cluster) Lead(ctx context.Context) {
	c.leader.TakeOver()
	var duties sync.WaitGroup
	duties.Go(func() { c.Prover.Examine(ctx) })
	c.duties.Lead(ctx)
	duties.Wait()
}

// Repairs tells how repair goes.
func (c *Cluster) Repairs() leading.RepairStats { return c.duties.Repairs() }

// Drain tells how far a peer is whose pins go to others, and begins or cancels
// that if the request says so. Errors: not_found; conflict, if the peer cannot be
// spared; unsupported, while the cluster has peers of an earlier version.
func (c *Cluster) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	drain, err := agreement.Ask(ctx, c.agreement, req, c.leader.Drain, c.remote.Drain)
	if err == nil && req.Begin && c.deps.DrainWarnings != nil {
		drain.Warnings = c.deps.DrainWarnings(ctx, req.Peer)
	}
	return drain, err
}

// Repair tells what the leader does to have all pins where they should be. Errors:
// no_leader; unsupported, if it is of an earlier version.
func (c *Cluster) Repair(ctx context.Context) (api.Repair, error) {
	return agreement.Ask(ctx, c.agreement, struct{}{}, func(ctx context.Context, _ struct{}) (api.Repair, error) { return c.leader.Repair(ctx) },
		func(ctx context.Context, to peer.ID, _ struct{}) (api.Repair, error) { return c.remote.Repair(ctx, to) })
}

// Maintain lists the maintenance that there is, and begins or ends one if the request
// says so. Errors: invalid; not_found; unsupported, while the cluster has peers of an
// earlier version.
func (c *Cluster) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	return agreement.Ask(ctx, c.agreement, req, c.leader.Maintain, c.remote.Maintain)
}

// Rebalance tells how full the peers are, and plans, begins or cancels to make them
// equally full if the request says so. Errors: invalid; unavailable, while peers have not
// reported yet; unsupported, while the cluster has peers of an earlier version.
func (c *Cluster) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return agreement.Ask(ctx, c.agreement, req, c.leader.Rebalance, c.remote.Rebalance)
}

// Policy tells how far the pins follow the defaults, and compares, begins or cancels to
// change those that do not if the request says so. Errors: invalid; not_enough_peers;
// unsupported, while the cluster has peers of an earlier version.
func (c *Cluster) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return agreement.Ask(ctx, c.agreement, req, c.leader.Policy, c.remote.Policy)
}

// Drains tells how the peers that are being drained get rid of their pins.
func (c *Cluster) Drains() leading.DrainStats { return c.duties.Drains() }

// Moves tells for which reasons copies move.
func (c *Cluster) Moves() leading.MoveStats { return c.duties.Moves() }

// ReadAt returns once reads of this peer show what a request asks for, and the
// log index that they show at least. Errors: no_leader, unavailable.
func (c *Cluster) ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error) {
	return c.agreement.ReadAt(ctx, at)
}

// Barrier returns once this peer's pinset contains everything that was
// acknowledged, by any peer, before the call. Errors: no_leader, unavailable.
func (c *Cluster) Barrier(ctx context.Context) error { return c.agreement.Barrier(ctx) }

// AsLeader answers requests that other peers have forwarded to this one.
func (c *Cluster) AsLeader() Leader { return c.leader }
