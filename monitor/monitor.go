package monitor

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Sender sends a report to the leader and returns the leader's view of all peers.
type Sender interface {
	Report(ctx context.Context, to peer.ID, report api.PeerReport) (api.Digest, error)
}

// Config holds the failure detector's timings. Zero values take the defaults.
type Config struct {
	Self         peer.ID       // this peer; required
	Interval     time.Duration // time between two reports to the leader; default 2s
	SuspectAfter time.Duration // silence after which a peer is suspect; default 5s. Below two intervals, one lost report triggers it
	DownAfter    time.Duration // silence after which a peer is down; default 8s. Lower values mistake more pauses for failures
	RefusedAfter time.Duration // how long connections must be refused for a peer to be down; default 3s. Lower values mistake restarts for failures
}

// reportsToRecover is the number of consecutive good reports after which a suspect or down peer is
// up again. It keeps a flapping peer from being given work.
const reportsToRecover = 2

// Events holds optional callbacks. They run without locks, on the monitor's goroutines or in
// Receive, and must return quickly.
type Events struct {
	// StateChanged is called on the leader once per state change. before is "" for a peer that is new
	// to this leader.
	StateChanged func(view api.PeerView, before api.PeerState)
	// ReportFailed is called when a report does not reach the leader.
	ReportFailed func(error)
}

// Deps holds the dependencies of a Monitor.
type Deps struct {
	Sender  Sender
	Collect func(ctx context.Context) api.PeerReport // builds this peer's report
	Leader  func() (peer.ID, bool)                   // the current leader; false if there is none
	Members func() []peer.ID                         // the current members
	// Refuses returns how long a peer's host has refused connections, which shows that its process is
	// not running, or 0 if unknown. It may be nil.
	Refuses func(peer.ID) time.Duration
	// Undialable reports whether a connected peer accepts no connections. It may be nil.
	Undialable func(peer.ID) bool
	// LeaderChanged returns a channel that is closed when the result of Leader next changes. If it is
	// nil, Leader is polled.
	LeaderChanged func() <-chan struct{}
	Events        Events
	Logger        *slog.Logger
	Wall          func() time.Time // for measuring clock skew; defaults to time.Now
	// Health supplies this peer's vitals, and is told which peers are sick. It may be nil.
	Health *sickness.Local
}

// Monitor sends this peer's reports. On the leader it tracks the state of all peers; on a follower
// it caches the leader's view. It is safe for concurrent use.
type Monitor struct {
	cfg     Config
	deps    Deps
	process uint64        // random ID of this process, sent in reports
	seq     atomic.Uint64 // sequence number of the last report
	buffers sync.Pool     // of *[]api.PeerView, for WithView

	collector collector

	mu            sync.Mutex
	changed       chan struct{}
	leading       bool
	peers         map[peer.ID]*peerStatus // only on the leader
	sorted        []*peerStatus           // the values of peers, ordered by ID; nil until syncMembers
	members       []peer.ID               // the last argument of syncMembers
	version       api.ViewVersion         // of peers on the leader, and of digest on a follower
	digest        []api.PeerView          // on a follower, the leader's last view
	digestAt      time.Time               // when digest was current; zero if there is none
	shutdowns     map[peer.ID]shutdown    // on followers too
	leaderless    map[peer.ID]leaderless
	delivered     deliveredSettings
	judged        time.Time
	polled        time.Time
	pendingEvents []transition
	emitting      bool

	upReports int // see recovering; not guarded by mu
}

type transition struct {
	view   api.PeerView
	before api.PeerState
}

// peerStatus is the leader's record of one peer.
type peerStatus struct {
	view           api.PeerView
	lastReport     time.Time // time of the last report, or else when it joined or this peer became leader
	unreported     bool      // it has not reported to this leader yet
	neverUp        bool      // it has never reported a working node, so one good report suffices
	downEarly      bool      // marked down before DownAfter, because it refused connections
	nodeErrorSince time.Time // since when it has reported a node error; zero if the last report had none
	goodReports    int       // consecutive reports with a working node
	progressed     time.Time // time of the last report in which it was current or had applied more
	busy           time.Time // see sickness.Evidence
	confirmed      time.Time // see sickness.Verdict
	duplicates     duplicateDetector
	settings       receivedSettings

	transit time.Duration // how long the last report took to arrive: half a round trip

	published api.PeerView // the view at revision
	revision  uint64       // the revision of its last change; 0 before the first digest
	reported  bool         // a report has arrived that was not compared with published yet
}

// New returns a Monitor. Call Run to start it. Sender, Collect, Leader and Members are required.
func New(cfg Config, deps Deps) *Monitor {
	cfg.Interval = cmp.Or(cfg.Interval, 2*time.Second)
	cfg.SuspectAfter = cmp.Or(cfg.SuspectAfter, 5*time.Second)
	cfg.DownAfter = cmp.Or(cfg.DownAfter, 8*time.Second)
	cfg.RefusedAfter = cmp.Or(cfg.RefusedAfter, 3*time.Second)
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.Wall == nil {
		deps.Wall = time.Now
	}
	if deps.Refuses == nil {
		deps.Refuses = func(peer.ID) time.Duration { return 0 }
	}
	if deps.Undialable == nil {
		deps.Undialable = func(peer.ID) bool { return false }
	}
	if deps.LeaderChanged == nil {
		deps.LeaderChanged = func() <-chan struct{} { return nil }
	}
	deps.Health = cmp.Or(deps.Health, sickness.NewLocal())
	return &Monitor{cfg: cfg, deps: deps, process: rand.Uint64(), changed: make(chan struct{}),
		shutdowns: map[peer.ID]shutdown{}, leaderless: map[peer.ID]leaderless{}, collector: collector{running: make(chan struct{}, 1)}}
}
