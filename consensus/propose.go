package consensus

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/api"
)

// proposal is a group of commands that go into the same log entry. A read barrier has none.
type proposal struct {
	commands [][]byte
	size     int          // total bytes of the commands
	state    atomic.Int32 // 0 while queued, then proposalTaken or proposalWithdrawn
	done     chan outcome // capacity 1
}

func newProposal(commands ...[]byte) *proposal {
	p := &proposal{commands: commands, done: make(chan outcome, 1)}
	for _, command := range commands {
		p.size += len(command)
	}
	return p
}

const (
	proposalTaken     = 1
	proposalWithdrawn = 2
)

type outcome struct {
	index   uint64
	results []any // one per command
	err     error
}

// take claims a proposal for an entry. It returns false if the caller has withdrawn it.
func (p *proposal) take() bool { return p.state.CompareAndSwap(0, proposalTaken) }

// withdraw cancels a proposal. It returns false if it is already part of an entry.
func (p *proposal) withdraw() bool { return p.state.CompareAndSwap(0, proposalWithdrawn) }

// batcher queues proposals and combines them into log entries.
type batcher struct {
	handle      *raftHandle
	maxCommands int // per entry
	maxBytes    int // per entry

	queue    chan *proposal
	slots    chan struct{}   // semaphore for the entries in flight
	idle     chan struct{}   // capacity 1; signalled when no entry is in flight anymore
	stopping <-chan struct{} // closed when Run starts to shut down
	done     <-chan struct{} // closed when Run returns
}

// Propose appends a command to the log. It returns the entry's index and the machine's result once
// a quorum has the entry on disk and this peer has applied it (INV-ACK). It blocks while 4,096
// proposals are queued.
//
// The error codes no_leader, unavailable and too_large mean that the command will never take
// effect. After unknown_outcome it may or may not.
func (b *batcher) Propose(ctx context.Context, command []byte) (index uint64, result any, err error) {
	if err := b.checkSize(command); err != nil {
		return 0, nil, err
	}
	out := b.submit(ctx, newProposal(command))
	if out.err != nil {
		return 0, nil, out.err
	}
	return out.index, out.results[0], nil
}

// ProposeAll appends commands in order, in as few entries as possible and with several entries in
// flight, and returns their results in the same order. Other callers' commands may be interleaved.
// The errors are those of Propose; after unknown_outcome any of the commands may take effect.
func (b *batcher) ProposeAll(ctx context.Context, commands [][]byte) ([]any, error) {
	proposals, err := b.split(commands)
	if err != nil {
		return nil, err
	}
	for i, p := range proposals {
		if err := b.enqueue(ctx, p); err != nil {
			if i > 0 {
				err = api.Errorf(api.CodeUnknownOutcome, "only some of the commands were submitted: %w", err)
			}
			return nil, err
		}
	}
	results := make([]any, 0, len(commands))
	for i, p := range proposals {
		out := b.await(ctx, p)
		if out.err != nil {
			if len(proposals) > 1 {
				out.err = api.Errorf(api.CodeUnknownOutcome, "commit log entry %d of the %d that the commands need: %w", i+1, len(proposals), out.err)
			}
			return nil, out.err
		}
		results = append(results, out.results...)
	}
	return results, nil
}

func (b *batcher) checkSize(command []byte) error {
	if len(command) > b.maxBytes {
		return api.Errorf(api.CodeTooLarge, "the command has %d bytes; the limit for a log entry is %d", len(command), b.maxBytes)
	}
	return nil
}

// split groups commands into proposals that each fit into one entry.
func (b *batcher) split(commands [][]byte) ([]*proposal, error) {
	var out []*proposal
	start, size := 0, 0
	for i, command := range commands {
		if err := b.checkSize(command); err != nil {
			return nil, err
		}
		if size+len(command) > b.maxBytes || i-start == b.maxCommands {
			out = append(out, newProposal(commands[start:i]...))
			start, size = i, 0
		}
		size += len(command)
	}
	return append(out, newProposal(commands[start:]...)), nil
}

// ReadIndex returns an index that the machine must reach for a read to see every write acknowledged
// before the call on any peer (INV-LINEAR). It fails with no_leader except on the leader.
//
// It commits an empty entry, which shares its fsync with concurrent proposals. raft.VerifyLeader
// would be cheaper but counts learners, so a deposed leader with enough learners would pass.
func (b *batcher) ReadIndex(ctx context.Context) (uint64, error) {
	out := b.submit(ctx, newProposal())
	return out.index, out.err
}

func (b *batcher) submit(ctx context.Context, p *proposal) outcome {
	if err := b.enqueue(ctx, p); err != nil {
		return outcome{err: err}
	}
	return b.await(ctx, p)
}

// enqueue queues a proposal. After an error it is not queued.
func (b *batcher) enqueue(ctx context.Context, p *proposal) error {
	if !b.handle.elected() {
		return b.handle.noLeader()
	}
	select {
	case b.queue <- p:
		return nil
	case <-b.stopping:
		return b.handle.noLeader()
	case <-b.handle.resigned():
		return b.handle.noLeader()
	case <-ctx.Done():
		return api.Errorf(api.CodeUnavailable, "the write queue is full (%d proposals); nothing was changed: %w",
			queueLength, context.Cause(ctx))
	}
}

// await waits for the outcome of a queued proposal.
func (b *batcher) await(ctx context.Context, p *proposal) outcome {
	select {
	case out := <-p.done:
		return out
	case <-b.done:
		if p.withdraw() {
			return outcome{err: b.handle.noLeader()}
		}
		return <-p.done // completed before Run returned
	case <-b.handle.resigned():
		if p.withdraw() {
			return outcome{err: b.handle.noLeader()}
		}
		return outcome{err: b.handle.translate(errSick)}
	case <-ctx.Done():
		if p.withdraw() {
			return outcome{err: api.Errorf(api.CodeUnavailable,
				"stopped waiting in the write queue; nothing was changed: %w", context.Cause(ctx))}
		}
		return outcome{err: api.Errorf(api.CodeUnknownOutcome,
			"stopped waiting for the commit; the change may still take effect: %w", context.Cause(ctx))}
	}
}

// run batches proposals into entries. Each entry takes what is queued at that moment, so an idle
// cluster adds no delay and a busy one shares one fsync among many commands.
func (b *batcher) run(r *raft.Raft) {
	defer b.rejectQueued()
	var next *proposal // did not fit into the previous entry
	lastBatchSize := 0 // proposals in the previous entry
	for {
		if next == nil {
			if next = b.next(r, lastBatchSize > 0); next == nil {
				return
			}
			if lastBatchSize >= busyBatchSize {
				b.waitForBatch()
			}
		}
		select {
		case b.slots <- struct{}{}:
		case <-b.stopping:
			b.reject(next)
			return
		}
		var batch []*proposal
		batch, next = b.gather(next)
		if len(batch) == 0 {
			<-b.slots
			continue
		}
		lastBatchSize = len(batch)
		b.dispatch(r, batch)
	}
}

// next waits for a proposal, or returns nil on shutdown. unannounced reports that an entry was
// dispatched since the last call.
//
// Followers learn of a commit with the next entry or after CommitTimeout, which delays their reads
// and fetches. So when the log goes idle, next appends an empty entry to announce the commit
// (docs/internals/decisions/raft-log.md).
func (b *batcher) next(r *raft.Raft, unannounced bool) *proposal {
	var quiet <-chan time.Time
	for {
		select {
		case p := <-b.queue:
			return p
		case <-b.stopping:
			return nil
		case <-b.idle:
			if unannounced && len(b.slots) == 0 { // with an entry in flight, the idle signal is stale
				quiet = time.After(announceDelay)
			}
		case <-quiet:
			unannounced = false
			if b.handle.elected() && len(r.GetConfiguration().Configuration().Servers) > 1 {
				b.slots <- struct{}{} // does not block: nothing is in flight
				b.dispatch(r, nil)
			}
		}
	}
}

// waitForBatch waits until no entry is in flight, for at most busyBatchDelay. Under load this lets
// a batch fill up; a small entry costs as much CPU and disk time as a full one.
func (b *batcher) waitForBatch() {
	select {
	case <-b.idle: // drain a stale signal
	default:
	}
	if len(b.slots) == 0 {
		return
	}
	timer := time.NewTimer(busyBatchDelay)
	defer timer.Stop()
	select {
	case <-b.idle:
	case <-timer.C:
	case <-b.stopping:
	}
}

// gather returns a batch that starts with first, and the proposal that did not fit, if any.
func (b *batcher) gather(first *proposal) (batch []*proposal, rest *proposal) {
	size, count := 0, 0
	for p := first; ; {
		if len(batch) > 0 && (size+p.size > b.maxBytes || count+len(p.commands) > b.maxCommands) {
			return batch, p
		}
		if p.take() {
			batch = append(batch, p)
			size += p.size
			count += max(1, len(p.commands))
		}
		if count >= b.maxCommands {
			return batch, nil
		}
		select {
		case p = <-b.queue:
		default:
			return batch, nil
		}
	}
}

// dispatch submits a batch as one entry and returns once Raft has accepted it.
func (b *batcher) dispatch(r *raft.Raft, batch []*proposal) {
	var commands [][]byte
	for _, p := range batch {
		commands = append(commands, p.commands...)
	}
	future := r.Apply(encodeEntry(commands), 0)
	b.handle.inFlight.add()
	go func() {
		defer b.handle.inFlight.done()
		b.complete(batch, future)
		<-b.slots
		if len(b.slots) == 0 {
			select {
			case b.idle <- struct{}{}:
			default:
			}
		}
	}()
}

// complete waits for an entry's future and delivers the outcome to each proposal.
func (b *batcher) complete(batch []*proposal, future raft.ApplyFuture) {
	err := future.Error()
	var answer applyResult
	if err == nil {
		answer, _ = future.Response().(applyResult)
		if err = answer.err; err != nil {
			err = api.Errorf(api.CodeUnknownOutcome, "the entry was committed, but this peer could not apply it: %w", err)
		}
	} else {
		err = b.handle.translate(err)
	}
	for _, p := range batch {
		out := outcome{err: err}
		if err == nil {
			out.index = future.Index()
			n := len(p.commands)
			out.results, answer.results = answer.results[:n:n], answer.results[n:]
		}
		p.done <- out
	}
}

func (b *batcher) reject(p *proposal) {
	if p.take() {
		p.done <- outcome{err: b.handle.noLeader()}
	}
}

// rejectQueued fails the proposals that are still queued at shutdown.
func (b *batcher) rejectQueued() {
	for {
		select {
		case p := <-b.queue:
			b.reject(p)
		default:
			return
		}
	}
}
