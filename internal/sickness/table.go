package sickness

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Channel is a way to reach a member. Each has its own connections or queues, so one can fail alone.
type Channel int

// The channels.
const (
	Calls   Channel = iota // RPC
	Blocks                 // block transfers
	Routing                // the DHT, in the IPFS swarm
)

// Cooldown returns how long a failure on the channel is remembered. It covers the time until the leader's verdict.
func (c Channel) Cooldown() time.Duration {
	if c == Calls {
		return 15 * time.Second
	}
	return 30 * time.Second
}

// ErrTimedOut is wrapped in the error about a member that is skipped only because of an earlier call.
var ErrTimedOut = errors.New("a call to the peer timed out")

// The error about a sick peer wraps ErrSlow if it still completes requests, and otherwise ErrFrozen.
var (
	ErrSlow   = errors.New("the peer is sick")
	ErrFrozen = errors.New("the peer is sick")
)

// Table says which members this peer's requests should avoid, from the leader's verdicts, this peer's pings and its
// recent failures, and in which order to ask the others for blocks. A member is named by its own ID or by its IPFS node's.
// The zero value is ready to use, and safe for concurrent use.
type Table struct {
	mu           sync.Mutex
	unresponsive func(peer.ID) bool
	probe        func(context.Context, peer.ID) error
	connectedAt  func(peer.ID) time.Time
	members      map[peer.ID]peer.ID // by IPFS node
	sick         map[peer.ID]*api.Sickness
	failures     map[route]time.Time
	location     location
}

type route struct {
	member  peer.ID
	channel Channel
}

// UsePings makes the table avoid the members that do not answer pings. unresponsive must not block, and may be nil.
func (t *Table) UsePings(unresponsive func(peer.ID) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unresponsive = unresponsive
}

// UseConnections makes a new connection in the cluster swarm end a member's failures there, as after an outage.
// connectedAt returns when the newest one was opened, and must not block.
func (t *Table) UseConnections(connectedAt func(peer.ID) time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.connectedAt = connectedAt
}

// callTimeout is how long before its failure a call began.
const callTimeout = 5 * time.Second

// Update replaces the verdicts and tags with those in the leader's view.
func (t *Table) Update(views iter.Seq[*api.PeerView]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sick == nil {
		t.sick, t.members, t.location.shared = map[peer.ID]*api.Sickness{}, map[peer.ID]peer.ID{}, map[peer.ID]int{}
	}
	clear(t.sick)
	clear(t.members)
	clear(t.location.shared)
	for view := range views {
		t.sick[view.Report.Peer], t.members[view.Report.IPFS] = view.Sick, view.Report.Peer
		t.location.shared[view.Report.Peer] = t.location.sharedLevels(view.Report.Tags)
	}
	maps.DeleteFunc(t.failures, func(r route, at time.Time) bool { return time.Since(at) >= r.channel.Cooldown() })
}

// member resolves the ID of an IPFS node. The caller holds t.mu.
func (t *Table) member(id peer.ID) peer.ID { return cmp.Or(t.members[id], id) }

// Failed records that a request to a member failed or was kept waiting.
func (t *Table) Failed(id peer.ID, on Channel) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failures == nil {
		t.failures = map[route]time.Time{}
	}
	t.failures[route{t.member(id), on}] = time.Now()
}

// Answered forgets a member's failure.
func (t *Table) Answered(id peer.ID, on Channel) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.failures, route{t.member(id), on})
}

// FailedAt returns the time of a member's last failure, if that is within the channel's Cooldown.
func (t *Table) FailedAt(id peer.ID, on Channel) (time.Time, bool) {
	t.mu.Lock()
	id, connectedAt := t.member(id), t.connectedAt
	at, failed := t.failures[route{id, on}]
	t.mu.Unlock()
	if failed = failed && time.Since(at) < on.Cooldown(); !failed || connectedAt == nil || on == Routing {
		return at, failed
	}
	began := at
	if on == Calls {
		began = at.Add(-callTimeout)
	}
	return at, !connectedAt(id).After(began)
}

// Avoids reports whether a member should be asked only if no other can answer.
func (t *Table) Avoids(id peer.ID, on Channel) bool {
	_, failed := t.FailedAt(id, on)
	t.mu.Lock()
	defer t.mu.Unlock()
	id = t.member(id)
	return failed || t.sick[id] != nil || t.unresponsive != nil && t.unresponsive(id)
}

// Err returns an error with the code unavailable if a member is sick.
func (t *Table) Err(id peer.ID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch sick := t.sick[t.member(id)]; {
	case sick == nil:
		return nil
	case OfDisk(sick):
		return api.Errorf(api.CodeUnavailable, "%w: %s", ErrFrozen, sick.Detail)
	default:
		return api.Errorf(api.CodeUnavailable, "%w: %s", ErrSlow, sick.Detail)
	}
}
