package readindex

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Log is this peer's replica of the Raft log. consensus.Log documents the methods.
type Log interface {
	Leader() (peer.ID, bool)
	Term() uint64
	Leadership() (term, commit uint64, voters []peer.ID, ok bool)
	MembersIndex() uint64
	ReadIndex(ctx context.Context) (uint64, error) // commits an empty entry
	WaitApplied(ctx context.Context, index uint64) error
}

// Remote calls other peers. For those of earlier releases, all but ReadIndex fail with unsupported.
type Remote interface {
	Term(ctx context.Context, to peer.ID) (uint64, error)                        // Reader.Term
	ConfirmedIndex(ctx context.Context, to peer.ID, term uint64) (uint64, error) // Reader.IndexFor
	ReadIndex(ctx context.Context, to peer.ID) (uint64, error)                   // Log.ReadIndex
}

// Deps are the dependencies of a Reader.
type Deps struct {
	Self   peer.ID
	Log    Log
	Remote Remote
	// PinsetIndex returns the index of the last applied entry that had commands.
	PinsetIndex func() uint64
}

// commitPeriod is how long the leader confirms reads with log entries after a majority has failed to
// report its term. Voters of earlier releases cannot, and each read would first wait for that failure.
const commitPeriod = 5 * time.Second

// Reader obtains read indexes for this peer and, on the leader, for the others. It is safe for
// concurrent use.
type Reader struct {
	deps      Deps
	confirmed *Batcher // calls confirm
	forwarded *Batcher // calls askLeader

	// Only confirm uses these.
	poll        poll
	commitUntil time.Time
}

// New returns a Reader. It starts nothing.
func New(deps Deps) *Reader {
	r := &Reader{deps: deps, poll: poll{termOf: deps.Remote.Term}}
	r.confirmed, r.forwarded = NewBatcher(r.confirm, 0), NewBatcher(r.askLeader, 0)
	return r
}

// Index makes one attempt to get an index that covers every change to the pinset or the membership
// that was committed before the call (INV-LINEAR). Errors: no_leader, unavailable, unknown_outcome.
func (r *Reader) Index(ctx context.Context) (uint64, error) {
	if leader, _ := r.deps.Log.Leader(); leader != r.deps.Self {
		return r.forwarded.Get(ctx)
	}
	return r.IndexFor(ctx, r.deps.Self, 0)
}

// IndexFor is Index on the leader, for a peer that was in callerTerm after its reads had begun. That
// counts as its confirmation, so among three voters the leader needs to ask nobody.
func (r *Reader) IndexFor(ctx context.Context, caller peer.ID, callerTerm uint64) (uint64, error) {
	term, commit, voters, ok := r.deps.Log.Leadership()
	others, missing := r.lacking(voters)
	if callerTerm == term && slices.Contains(others, caller) {
		missing--
	}
	if !ok || missing > 0 {
		return r.confirmed.Get(ctx)
	}
	return r.lastChange(ctx, commit)
}

// Term returns this peer's Raft term, or 0 if Raft has not started.
func (r *Reader) Term() uint64 { return r.deps.Log.Term() }

// lacking returns the voters besides this peer, and how many of them it needs for a majority. A leader
// that is removing itself is not a voter.
func (r *Reader) lacking(voters []peer.ID) (others []peer.ID, missing int) {
	others = slices.DeleteFunc(slices.Clone(voters), func(id peer.ID) bool { return id == r.deps.Self })
	return others, len(voters)/2 + 1 - (len(voters) - len(others))
}

// confirm asks the voters for their terms. Where that cannot decide, it commits an entry, which also
// gives the error on a peer that no longer leads.
func (r *Reader) confirm(ctx context.Context) (uint64, error) {
	term, commit, voters, ok := r.deps.Log.Leadership()
	if !ok || time.Now().Before(r.commitUntil) {
		return r.deps.Log.ReadIndex(ctx)
	}
	others, missing := r.lacking(voters)
	if r.poll.confirms(ctx, term, others, missing) {
		return r.lastChange(ctx, commit)
	}
	if ctx.Err() != nil {
		return 0, api.Errorf(api.CodeUnavailable, "gave up waiting for a quorum to confirm the leader: %w", context.Cause(ctx))
	}
	r.commitUntil = time.Now().Add(commitPeriod)
	return r.deps.Log.ReadIndex(ctx)
}

// lastChange returns an index that covers the changes up to commit. It leaves out empty entries at
// the end: followers learn late that these are committed, and would wait for them.
func (r *Reader) lastChange(ctx context.Context, commit uint64) (uint64, error) {
	if err := r.deps.Log.WaitApplied(ctx, commit); err != nil {
		return 0, err
	}
	return min(commit, max(r.deps.PinsetIndex(), r.deps.Log.MembersIndex())), nil
}

func (r *Reader) askLeader(ctx context.Context) (uint64, error) {
	leader, known := r.deps.Log.Leader()
	switch {
	case !known:
		return 0, api.Errorf(api.CodeNoLeader, "the cluster has no leader; try again shortly")
	case leader == r.deps.Self:
		return r.IndexFor(ctx, leader, 0)
	}
	index, err := r.deps.Remote.ConfirmedIndex(ctx, leader, r.deps.Log.Term())
	if api.CodeOf(err) == api.CodeUnsupported {
		return r.deps.Remote.ReadIndex(ctx, leader)
	}
	return index, err
}
