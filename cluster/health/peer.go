package health

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Log gives the Raft leader and configuration.
type Log interface {
	Leader() (peer.ID, bool)
	Members() []api.RaftMember
}

// Monitor is the failure detector: it has each peer's state and last report.
type Monitor interface {
	View() []api.PeerView
	// Confirmed returns the time since a leader last answered this peer, or false if none has.
	Confirmed() (time.Duration, bool)
}

// Node is this peer's IPFS node.
type Node interface {
	ID() peer.ID
	Addresses() []multiaddr.Multiaddr
	RepoSize(ctx context.Context) (uint64, error) // must be cheap
	Free(ctx context.Context) (uint64, error)
}

// Tracker gives the pin counts of the local pin tracker.
type Tracker interface {
	Known() uint64
	// Looked returns the log index up to which the tracker has processed all pins, or 0 before its first pass.
	Looked() uint64
	Queued() uint64
	Held() api.Held
}

// Remote fetches the identity of another peer.
type Remote interface {
	ID(ctx context.Context, to peer.ID) (api.ID, error)
}

// Config describes this peer.
type Config struct {
	Self    peer.ID
	Name    string
	Version api.Version
	Tags    map[string]string
	PinMost uint64 // size limit in bytes for pins that this peer fetches; 0 means no limit
	// NoLevels is true if the IPFS node does not support depth-limited pins.
	NoLevels bool
	// PeerTimeout bounds a call to another peer.
	PeerTimeout time.Duration
}

// Deps holds the dependencies of Health.
type Deps struct {
	State      *state.Pinset
	Log        Log
	Monitor    Monitor
	Node       Node
	Tracker    Tracker
	Remote     Remote
	Peers      *peers.Peers
	Clock      *peers.Clock
	Term       func() (term, leaders uint64) // Raft term and number of leader changes; may be nil
	Collecting func() time.Duration          // duration of the running GC; 0 if none
	Backup     func() api.BackupReport       // nil if this peer makes no backups
	Conditions func() []api.Condition        // conditions of other components; may be nil
	Unpins     func() []api.UnpinAccount     // the leader's unpin guard counters
	Wall       func() time.Time
}

// Health reports the health of this peer and its view of the others.
type Health struct {
	cfg        Config
	state      *state.Pinset
	log        Log
	monitor    Monitor
	node       Node
	tracker    Tracker
	remote     Remote
	peers      *peers.Peers
	clock      *peers.Clock
	term       func() (term, leaders uint64)
	collecting func() time.Duration
	backup     func() api.BackupReport
	unpins     func() []api.UnpinAccount
	wall       func() time.Time
	conditions conditions
	leaderLoss leaderTracker
	elections  elections
	startedAt  time.Time
}

// New returns a Health. Call Run to track the leader.
func New(cfg Config, deps Deps) *Health {
	c := &Health{cfg: cfg, state: deps.State, log: deps.Log, monitor: deps.Monitor, node: deps.Node, tracker: deps.Tracker, remote: deps.Remote,
		peers: deps.Peers, clock: deps.Clock, term: deps.Term, collecting: deps.Collecting, backup: deps.Backup, unpins: deps.Unpins, wall: deps.Wall, conditions: conditions{external: deps.Conditions}, startedAt: time.Now()}
	c.conditions.own = c.ownConditions
	return c
}
