package divergence

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// ErrDiverged means that this peer's pinset differs from the cluster's, and that the peer must
// restart to replace it.
var ErrDiverged = errors.New("this peer's pinset has diverged from the cluster's; the peer saves and replaces it when it starts again")

const (
	// compareInterval is how often the latest reports are compared. They arrive every two seconds.
	compareInterval = time.Second
	// keptReports is how many of its own reports a peer remembers. The reports of the others
	// arrive through the leader and are up to two intervals old.
	keptReports = 4
	// aheadAfter is how long this peer's pinset may be at a higher log index than any voter reports
	// before the leader is asked where the log ends.
	aheadAfter = 5 * time.Second
	// readIndexTimeout limits asking the leader where the log ends.
	readIndexTimeout = 2 * time.Second
	// retryInterval is the pause after a failure to compute the digest or to take a snapshot.
	retryInterval = 5 * time.Second
)

// Replica is this peer's pinset, which keeps digests (checksums) of its content at recent log indexes.
type Replica interface {
	Digests() []api.PinsetDigest
	ComputeDigest(context.Context) error
}

// Log is this peer's raft log.
type Log interface {
	Members() []api.RaftMember
	IsLeader() bool
	OfferSnapshot() error
}

// Deps are the dependencies of a Checker.
type Deps struct {
	Self    peer.ID
	Format  uint32 // version of the digest algorithm; only digests of the same format are compared
	Replica Replica
	Log     Log
	Rescue  *Rescue
	// Applied returns the last log index that was applied, including entries without commands.
	Applied func() uint64
	// Views returns the last reports of the selected peers.
	Views func(selected func(peer.ID) bool) []api.PeerView
	// ReadIndex returns an index that is at least that of every entry committed before the call.
	ReadIndex func(context.Context) (uint64, error)
	Logger    *slog.Logger
}

// Checker compares this peer's pinset with the digests that the voters report.
type Checker struct {
	deps Deps

	mu       sync.Mutex
	reported []history // this peer's last reports
	dispute  string    // the alert's message; empty when there is no dispute

	// comparing serializes Compare and guards the fields below. It is a channel because its
	// holder waits for the leader, and other callers must be able to give up.
	comparing chan struct{}
	suspect   uint64 // the pinset's index at suspectAt; if the cluster's log never reaches it, the pinset is ahead
	suspectAt time.Time
	ahead     bool   // the cluster's log ended before suspect
	logEnd    uint64 // the last index of the cluster's log at that check
}

// NewChecker returns a Checker that compares this peer's pinset with the voters' once Run is
// called. deps.Replica must be open.
func NewChecker(deps Deps) *Checker {
	c := &Checker{deps: deps, comparing: make(chan struct{}, 1)}
	if digests := deps.Replica.Digests(); len(digests) > 0 {
		c.suspect = digests[0].First
	}
	return c
}

// digests returns the replica's digests. It extends the current one to the last applied index,
// because entries without commands do not change it. That index is read first, so that no entry
// with commands can come in between.
func (c *Checker) digests() history {
	applied := c.deps.Applied()
	digests := c.deps.Replica.Digests()
	if len(digests) > 0 {
		digests[0].Last = max(digests[0].Last, applied)
	}
	return digests
}

// Report returns the pinset digests for this peer's next report to the leader, and remembers them
// for comparison. It has no digests while the pinset is being replaced.
func (c *Checker) Report() *api.ReplicaReport {
	report := &api.ReplicaReport{Format: c.deps.Format}
	if c.deps.Rescue.Pending() {
		report.Resyncing = c.deps.Rescue.Resyncing()
		return report
	}
	report.Digests = c.digests()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reported = append(c.reported[max(0, len(c.reported)+1-keptReports):], report.Digests)
	return report
}

// Run periodically compares this peer's pinset with the voters' until ctx ends. It returns
// ErrDiverged when the peer must restart to replace it.
func (c *Checker) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel()
	offered := map[peer.ID]uint64{}
	background.Go(func() {
		worker.Run(ctx,
			c.periodic("pinset-digest", "cannot compute the pinset digest; divergence is not detected", c.deps.Replica.ComputeDigest),
			c.periodic("resync-snapshots", "cannot take a snapshot for a resyncing peer", func(context.Context) error { return c.offerSnapshot(offered) }),
		)
	})
	for {
		if err := c.Compare(ctx); err != nil && !errors.Is(err, ctx.Err()) {
			return err
		}
		worker.Report(ctx, nil)
		if !backoff.Poll(ctx, compareInterval) {
			return nil
		}
	}
}

// periodic returns a worker that repeats step, and pauses after a failure because a step can be expensive.
func (c *Checker) periodic(name, consequence string, step func(context.Context) error) worker.Worker {
	return worker.Periodic(name, compareInterval, func(ctx context.Context) error {
		if err := step(ctx); err != nil && ctx.Err() == nil {
			worker.Report(ctx, err)
			c.deps.Logger.Warn(consequence, "err", err, "next_try", retryInterval)
			backoff.Sleep(ctx, retryInterval)
		}
		return nil
	})
}

// offerSnapshot makes the leader take a Raft snapshot for each peer that is waiting for one to
// replace its pinset. offered maps the peers served in this term to their process, so that each
// start is served once.
func (c *Checker) offerSnapshot(offered map[peer.ID]uint64) error {
	if !c.deps.Log.IsLeader() {
		clear(offered)
		return nil
	}
	for _, view := range c.deps.Views(func(peer.ID) bool { return true }) {
		r := view.Report
		if r.Replica == nil || !r.Replica.Resyncing || offered[r.Peer] == r.Process {
			continue
		}
		if err := c.deps.Log.OfferSnapshot(); err != nil {
			return err
		}
		offered[r.Peer] = r.Process
	}
	return nil
}

// Compare compares the pinset with the latest reports. It returns ErrDiverged when the peer must
// restart, and by then has recorded that on disk.
func (c *Checker) Compare(ctx context.Context) error {
	select {
	case c.comparing <- struct{}{}:
		defer func() { <-c.comparing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.deps.Rescue.restartDue() {
		return ErrDiverged
	}
	own := c.digests()
	if len(own) == 0 || c.deps.Rescue.Pending() {
		return nil
	}
	voters := c.voters()
	c.mu.Lock()
	found := voters.evaluate(slices.Concat(own, slices.Concat(c.reported...)))
	c.mu.Unlock()
	if found.outcome != diverged && c.isAhead(ctx, own[0].First, voters) {
		found = voters.evaluateAhead(c.logEnd)
	}
	switch found.outcome {
	case diverged:
		c.deps.Logger.Error("this peer's pinset differs from that of a majority of the voters; the peer stops serving, "+
			"saves its pinset and resyncs",
			"index", own[0].First, "majority", names(found.differing))
		return c.deps.Rescue.requestResync()
	case disputed:
		c.setDispute(fmt.Sprintf(disputeMessage, names(found.differing)))
	case agreed:
		c.setDispute("")
	case unknown:
	}
	return nil
}

const disputeMessage = "this peer's pinset differs from that of %s, and no majority of the voters agrees on either. Nothing is replaced, " +
	"and this peer neither unpins nor collects garbage"

const disputeRemedy = "Start or upgrade the other voters. If there are none, save each pinset with " +
	"'cluster-service state export', remove one side with 'cluster-ctl peers rm', let it join again, " +
	"and add its pins with 'cluster-service state import'."

// isAhead reports whether the pinset contains a log index that the cluster's log has not reached.
// Such a pinset skips the entries up to that index, and has no digest to compare until then.
func (c *Checker) isAhead(ctx context.Context, applied uint64, voters voterSet) bool {
	if len(voters.others) == 0 || time.Since(c.suspectAt) < aheadAfter {
		return c.ahead && len(voters.others) > 0
	}
	c.suspect = min(c.suspect, applied) // a resync may have replaced the pinset by a shorter one
	if c.suspect <= voters.last() {
		c.ahead = false
	} else {
		ctx, cancel := context.WithTimeout(ctx, readIndexTimeout)
		defer cancel()
		if end, err := c.deps.ReadIndex(ctx); err == nil {
			c.ahead, c.logEnd = end < c.suspect, end
		}
	}
	c.suspect, c.suspectAt = applied, time.Now()
	return c.ahead
}

// voters collects the voters' digests from their last reports.
func (c *Checker) voters() voterSet {
	var e voterSet
	voters := map[peer.ID]bool{}
	for _, member := range c.deps.Log.Members() {
		if member.Voter {
			voters[member.ID] = true
		}
	}
	e.self, e.quorum = voters[c.deps.Self], len(voters)/2+1
	for _, view := range c.deps.Views(func(id peer.ID) bool { return voters[id] }) {
		r := view.Report
		absent := view.State == api.PeerDown || view.State == api.PeerUnknown || r.Stopping
		if voters[r.Peer] && r.Peer != c.deps.Self && !absent && r.Replica != nil &&
			r.Replica.Format == c.deps.Format && len(r.Replica.Digests) > 0 {
			e.others = append(e.others, voter{id: r.Peer, name: r.Name, digests: r.Replica.Digests})
		}
	}
	return e
}

func names(voters []voter) string {
	var out []string
	for _, v := range voters {
		out = append(out, fmt.Sprintf("%s (%s)", v.name, v.id))
	}
	return strings.Join(out, ", ")
}

func (c *Checker) setDispute(message string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if message != "" && c.dispute == "" {
		c.deps.Logger.Error(message, "remedy", disputeRemedy)
	}
	c.dispute = message
}

// MayDelete returns an error with code unavailable if the pinset may be wrong. Call it after
// reading the pinset and before unpinning or deleting blocks.
func (c *Checker) MayDelete(ctx context.Context) error {
	if err := c.Compare(ctx); err != nil {
		return api.Errorf(api.CodeUnavailable, "%w", err)
	}
	if len(c.Conditions()) > 0 || c.deps.Rescue.Pending() {
		return api.Errorf(api.CodeUnavailable, "this peer's pinset differs from another peer's, so it deletes nothing; "+
			"see 'cluster-ctl health alerts'")
	}
	return nil
}

// Conditions returns an alert if this peer's pinset differs from another's and no majority of the
// voters agrees on either.
func (c *Checker) Conditions() []api.Condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dispute == "" {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertDiverged, Detail: c.dispute, Remedy: disputeRemedy})
}
