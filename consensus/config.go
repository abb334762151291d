package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Config configures a Log. Zero fields take the defaults given in parentheses.
type Config struct {
	ID  peer.ID // this peer; its string form is both the Raft server ID and the address
	Dir string  // directory for snapshots in Deps.FS; created if missing

	// HeartbeatTimeout is how long a follower waits for the leader before it starts an election (300
	// ms). Raft's timer fires after one to three times this value, and a failed round takes up to two
	// ElectionTimeouts, so failover takes at most 1.5 s plus two round trips with the defaults.
	//
	// Lower values cause needless elections: heartbeats queue behind the follower's fsync (see
	// fencedTransport), which can take 200 ms on a busy machine. A single stalled follower is harmless,
	// because the others reject its pre-vote.
	HeartbeatTimeout time.Duration
	// ElectionTimeout is how long a candidate waits for votes (HeartbeatTimeout). It must be at least
	// HeartbeatTimeout.
	ElectionTimeout time.Duration
	// LeaderLease is how long a leader stays leader without contact to a quorum. It must be at most
	// HeartbeatTimeout. By default it is that, or up to three times that while responses are outstanding.
	LeaderLease time.Duration
	// CommitTimeout is how often an idle leader sends its commit index to each voter (50 ms, with
	// jitter of up to 100%).
	CommitTimeout time.Duration

	SnapshotThreshold uint64        // entries between snapshots (8,192)
	SnapshotInterval  time.Duration // how often the threshold is checked (30 s, with jitter of up to 100%)
	// TrailingBytes is how much log is kept behind a snapshot, so that a peer that was briefly offline
	// or is receiving a snapshot does not need another. It is also the log growth that triggers a
	// snapshot (16 MiB). A quarter of the last snapshot's size is used if that is larger.
	TrailingBytes int64
	// TrailingLogs additionally limits the number of entries kept. Zero means no limit.
	TrailingLogs uint64

	// Resync makes Run discard the log and the snapshots, and replace the machine's state with the
	// first snapshot from the leader (see Log.OfferSnapshot). The peer neither votes nor starts
	// elections until Log.EndResync. After a crash before that, set it again.
	Resync bool

	MaxBatchCommands int // maximum commands per entry (1,024)
	MaxBatchBytes    int // maximum bytes per entry, and thus per command (512 KiB)
}

const (
	queueLength     = 4096 // queued proposals before Propose blocks
	entriesInFlight = 4    // maximum uncommitted entries
	// After an entry with at least busyBatchSize proposals, the next entry waits up to busyBatchDelay
	// for the entries in flight to commit.
	busyBatchSize    = 8
	busyBatchDelay   = 10 * time.Millisecond
	announceDelay    = 5 * time.Millisecond // idle time before the last commit is announced to followers
	maxAppendEntries = 64                   // entries per message
	transferTimeout  = time.Second
	failureGrace     = 2 * time.Second // after a failure, how long to wait for Raft's main goroutine, which may have exited
)

func (c Config) withDefaults() Config {
	c.HeartbeatTimeout = cmp.Or(c.HeartbeatTimeout, 300*time.Millisecond)
	c.ElectionTimeout = cmp.Or(c.ElectionTimeout, c.HeartbeatTimeout)
	c.LeaderLease = cmp.Or(c.LeaderLease, c.HeartbeatTimeout)
	c.CommitTimeout = cmp.Or(c.CommitTimeout, 50*time.Millisecond)
	c.SnapshotThreshold = cmp.Or(c.SnapshotThreshold, 8192)
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, 30*time.Second)
	c.TrailingBytes = cmp.Or(c.TrailingBytes, 16<<20)
	c.MaxBatchCommands = cmp.Or(c.MaxBatchCommands, 1024)
	c.MaxBatchBytes = cmp.Or(c.MaxBatchBytes, 512<<10)
	return c
}

// validate checks the configuration and returns all its problems in one error.
func (c Config) validate() error {
	var problems []error
	if c.ID == "" {
		problems = append(problems, errors.New("ID is empty"))
	}
	if c.Dir == "" {
		problems = append(problems, errors.New("the field Dir is empty"))
	}
	if c.MaxBatchCommands < 1 || c.MaxBatchCommands > maxEntryCommands {
		problems = append(problems, fmt.Errorf("MaxBatchCommands is %d, it must be 1 to %d", c.MaxBatchCommands, maxEntryCommands))
	}
	if c.MaxBatchBytes < 1 {
		problems = append(problems, fmt.Errorf("MaxBatchBytes is %d, it must be positive", c.MaxBatchBytes))
	}
	if c.TrailingBytes < 1 {
		problems = append(problems, fmt.Errorf("TrailingBytes is %d, it must be positive", c.TrailingBytes))
	}
	if err := raft.ValidateConfig(c.raftConfig()); err != nil {
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}

func (c Config) raftConfig() *raft.Config {
	return &raft.Config{
		ProtocolVersion:    raft.ProtocolVersionMax,
		LocalID:            serverID(c.ID),
		HeartbeatTimeout:   c.HeartbeatTimeout,
		ElectionTimeout:    c.ElectionTimeout,
		LeaderLeaseTimeout: c.LeaderLease,
		CommitTimeout:      c.CommitTimeout,
		SnapshotThreshold:  c.SnapshotThreshold,
		SnapshotInterval:   c.SnapshotInterval,
		TrailingLogs:       keepAllEntries, // until the first snapshot; see backlog
		MaxAppendEntries:   maxAppendEntries,
		// The machine persists its own state. disk.recover restores a snapshot only if that is newer.
		NoSnapshotRestoreOnStart: true,
		// A removed peer stays an idle follower; the daemon decides when it stops.
		ShutdownOnRemove:  false,
		NoLegacyTelemetry: true,
	}
}

func serverID(id peer.ID) raft.ServerID           { return raft.ServerID(id.String()) }
func serverAddress(id peer.ID) raft.ServerAddress { return raft.ServerAddress(id.String()) }
