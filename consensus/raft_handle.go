package consensus

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// raftHandle shares the Raft instance between components and tracks the calls into it. Shutdown
// waits for them, because Raft resolves futures only while it runs.
type raftHandle struct {
	self    peer.ID
	server  raft.ServerID // self, as Raft names it
	peerIDs peerIDCache
	raft    atomic.Pointer[raft.Raft] // nil until Raft has started

	lastLeader  atomic.Pointer[knownLeader] // nil until there is one
	heard       atomic.Pointer[knownLeader] // see sickTransport.hear
	resignation resignation

	// A call is counted in submitting until Raft accepts it, then in inFlight until its future
	// resolves. mu ensures that no call starts once closed is set.
	mu         sync.Mutex
	closed     bool
	submitting counter
	inFlight   counter
}

// leader returns the current leader, if known.
func (d *raftHandle) leader() (peer.ID, bool) {
	r := d.raft.Load()
	if r == nil {
		return "", false
	}
	_, id := r.LeaderWithID()
	switch heard, term := d.heard.Load(), r.CurrentTerm(); {
	case heard != nil && heard.term >= term:
		id = heard.id
	case id == d.server && d.resignation.covers(term):
		return "", false
	case id == "":
		id = d.quietLeader(r)
	}
	leader, err := d.peerIDs.decode(id)
	return leader, err == nil
}

// knownLeader is a leader that this peer has heard from.
type knownLeader struct {
	id   raft.ServerID
	term uint64
}

// leaderPatience is how long a learner believes in a silent leader. It is twice heartbeatPace.
const leaderPatience = 2 * heartbeatPace

// quietLeader returns the leader that Raft has forgotten between two paced messages, or "". Raft's
// own timeout stays short, so that a learner that was promoted without knowing it votes at once.
func (d *raftHandle) quietLeader(r *raft.Raft) raft.ServerID {
	last := d.lastLeader.Load()
	if last == nil || last.id == d.server || last.term != r.CurrentTerm() || time.Since(r.LastContact()) >= leaderPatience {
		return ""
	}
	if isLearner, _ := d.learner(d.server); !isLearner {
		return ""
	}
	return last.id
}

// learner reports whether a server is a learner in the latest membership, and how many there are.
func (d *raftHandle) learner(id raft.ServerID) (isLearner bool, learners int) {
	r := d.raft.Load()
	if r == nil {
		return false, 0
	}
	for _, server := range r.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Nonvoter {
			isLearner, learners = isLearner || server.ID == id, learners+1
		}
	}
	return isLearner, learners
}

// leads reports whether this peer is the leader of a term.
func (d *raftHandle) leads(term uint64) bool {
	return d.elected() && d.raft.Load().CurrentTerm() == term
}

// elected reports whether Raft considers this peer the leader, even if its machine has not caught up.
// It is false once the peer has resigned.
func (d *raftHandle) elected() bool {
	r := d.raft.Load()
	return r != nil && r.State() == raft.Leader && !d.resignation.covers(r.CurrentTerm())
}

func (d *raftHandle) noLeader() error {
	if leader, ok := d.leader(); ok && leader != d.self {
		return api.Errorf(api.CodeNoLeader, "this peer is not the leader (the leader is %s); nothing was changed", leader)
	}
	return api.Errorf(api.CodeNoLeader, "the cluster has no leader; nothing was changed, try again shortly")
}

// translate maps a Raft error to an API error. Only three errors guarantee that nothing was
// appended to the log: ErrNotLeader (from a follower, a candidate, or a leader that removed
// itself), ErrLeadershipTransferInProgress and ErrEnqueueTimeout.
//
// All others leave the outcome unknown. Raft returns ErrRaftShutdown even for committed entries,
// and a failed write may have partly reached the disk.
func (d *raftHandle) translate(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, raft.ErrEnqueueTimeout):
		return d.noLeader()
	default:
		return api.Errorf(api.CodeUnknownOutcome, "the leader was lost during the commit; the change may still take effect: %w", err)
	}
}

// change runs a Raft call that changes the membership or the leader. Raft blocks such a call until
// the previous change is committed, so it runs in a goroutine that Run waits for.
func (d *raftHandle) change(ctx context.Context, call func(*raft.Raft) raft.Future) error {
	if !d.elected() {
		return d.noLeader()
	}
	r := d.raft.Load()
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return d.noLeader()
	}
	d.submitting.add()
	d.mu.Unlock()
	done := make(chan error, 1)
	go func() {
		future := call(r)
		d.inFlight.add()
		d.submitting.done()
		defer d.inFlight.done()
		done <- future.Error()
	}()
	select {
	case err := <-done:
		if err == nil {
			return nil
		}
		return d.translate(err)
	case <-d.resigned():
		return d.translate(errSick)
	case <-ctx.Done():
		return api.Errorf(api.CodeUnknownOutcome, "stopped waiting for the membership change: %w", context.Cause(ctx))
	}
}

// close makes later membership changes and leadership transfers fail with no_leader.
func (d *raftHandle) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
}

// peerIDCache caches decoded peer IDs. The leader and the members are queried several times a
// second, and decoding would dominate the cost.
type peerIDCache struct {
	known   sync.Map // raft.ServerID -> peer.ID; never evicted
	servers sync.Map // the inverse
}

func (n *peerIDCache) encode(id peer.ID) raft.ServerID {
	if server, ok := n.servers.Load(id); ok {
		return server.(raft.ServerID)
	}
	server := serverID(id)
	n.servers.Store(id, server)
	return server
}

func (n *peerIDCache) decode(server raft.ServerID) (peer.ID, error) {
	if id, ok := n.known.Load(server); ok {
		return id.(peer.ID), nil
	}
	id, err := peer.Decode(string(server))
	if err == nil {
		n.known.Store(server, id)
	}
	return id, err
}
