package consensus

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/api"
)

// proposal is one command, or several, on their way into one entry of the log;
// a barrier has none.
type proposal struct {
	commands [][]byte
	size     int          // bytes of the commands
	state    atomic.Int32 // 0: waiting, then taken or withdrawn
	done     chan outcome // holds one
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
	results []any // one for each command
	err     error
}

// take claims a proposal for an entry; false when its caller has gone.
func (p *proposal) take() bool { return p.state.CompareAndSwap(0, proposalTaken) }

// withdraw takes a proposal back; false when it is part of an entry already.
func (p *proposal) withdraw() bool { return p.state.CompareAndSwap(0, proposalWithdrawn) }

// proposals are the commands on their way into the log, and the reads that wait for
// a place in it.
type proposals struct {
	door        *door
	maxCommands int // in one entry
	maxBytes    int // of the commands of one entry

	queue    chan *proposal
	slots    chan struct{}   // one for each entry in flight
	settled  chan struct{}   // has room for one, and gets it when the last of them has ended
	stopping <-chan struct{} // closed when Run begins to end
	done     <-chan struct{} // closed when Run has ended
}

// Propose logs a command. It returns the index of its entry and the machine's
// result once a majority has the entry on disk and this peer has applied it
// (INV-ACK).
//
// Errors: no_leader and unavailable, nothing was logged and nothing will be;
// unknown_outcome, the command may or may not take effect; too_large.
// It blocks while more than 4,096 proposals wait.
func (q *proposals) Propose(ctx context.Context, command []byte) (index uint64, result any, err error) {
	if len(command) > q.maxBytes {
		return 0, nil, api.Errorf(api.CodeTooLarge, "the command has %d bytes; at most %d fit into the log", len(command), q.maxBytes)
	}
	out := q.submit(ctx, newProposal(command))
	if out.err != nil {
		return 0, nil, out.err
	}
	return out.index, out.results[0], nil
}

// ProposeAll logs commands in as few entries as they fit into, in their order
// and several entries at a time, and returns the machine's results in the same
// order. An error, as of Propose, says that some of them have no result: any
// of them may or may not take effect. Commands of others may come between.
func (q *proposals) ProposeAll(ctx context.Context, commands [][]byte) ([]any, error) {
	proposals, err := q.cut(commands)
	if err != nil {
		return nil, err
	}
	for i, p := range proposals {
		if err := q.enqueue(ctx, p); err != nil {
			if i > 0 {
				err = api.Errorf(api.CodeUnknownOutcome, "some of the commands were logged, others were not: %w", err)
			}
			return nil, err
		}
	}
	results := make([]any, 0, len(commands))
	for i, p := range proposals {
		out := q.await(ctx, p)
		if out.err != nil {
			if len(proposals) > 1 {
				out.err = api.Errorf(api.CodeUnknownOutcome, "entry %d of %d: %w", i+1, len(proposals), out.err)
			}
			return nil, out.err
		}
		results = append(results, out.results...)
	}
	return results, nil
}

// cut makes proposals of commands, each as large as an entry may be.
func (q *proposals) cut(commands [][]byte) ([]*proposal, error) {
	var out []*proposal
	start, size := 0, 0
	for i, command := range commands {
		if len(command) > q.maxBytes {
			return nil, api.Errorf(api.CodeTooLarge, "the command has %d bytes; at most %d fit into the log", len(command), q.maxBytes)
		}
		if size+len(command) > q.maxBytes || i-start == q.maxCommands {
			out = append(out, newProposal(commands[start:i]...))
			start, size = i, 0
		}
		size += len(command)
	}
	return append(out, newProposal(commands[start:]...)), nil
}

// ReadIndex returns an index that this peer's machine must contain for a read
// to see every write that was acknowledged before the call, on any peer
// (INV-LINEAR). Only the leader knows it; elsewhere the error is no_leader.
//
// It commits an entry without commands, which shares its fsync with whatever
// is being proposed. raft.VerifyLeader would be cheaper, but counts the voices
// of learners: a leader with enough of them would pass when the voters have
// long elected another.
func (q *proposals) ReadIndex(ctx context.Context) (uint64, error) {
	out := q.submit(ctx, newProposal())
	return out.index, out.err
}

func (q *proposals) submit(ctx context.Context, p *proposal) outcome {
	if err := q.enqueue(ctx, p); err != nil {
		return outcome{err: err}
	}
	return q.await(ctx, p)
}

// enqueue gives a proposal to the batcher; after an error it is not there.
func (q *proposals) enqueue(ctx context.Context, p *proposal) error {
	if !q.door.elected() {
		return q.door.noLeader()
	}
	select {
	case q.queue <- p:
		return nil
	case <-q.stopping:
		return q.door.noLeader()
	case <-ctx.Done():
		return api.Errorf(api.CodeUnavailable, "%d proposals are waiting, and nothing was logged: %w", queueLength, context.Cause(ctx))
	}
}

// await returns what came of a proposal that was enqueued.
func (q *proposals) await(ctx context.Context, p *proposal) outcome {
	select {
	case out := <-p.done:
		return out
	case <-q.done:
		if p.withdraw() {
			return outcome{err: q.door.noLeader()}
		}
		return <-p.done // settled before Run ended
	case <-ctx.Done():
		if p.withdraw() {
			return outcome{err: api.Errorf(api.CodeUnavailable, "waiting for the log ended, and nothing was logged: %w", context.Cause(ctx))}
		}
		return outcome{err: api.Errorf(api.CodeUnknownOutcome, "waiting for the commit ended, the change may yet take effect: %w", context.Cause(ctx))}
	}
}

// run makes entries of what is proposed: each takes what waits at that
// instant, so that an idle cluster waits for nothing and a busy one pays one
// fsync for many commands.
func (q *proposals) run(r *raft.Raft) {
	defer q.refuseQueue()
	var next *proposal // did not fit into the last entry
	together := 0      // proposals in the last entry
	for {
		if next == nil {
			if next = q.next(r, together > 0); next == nil {
				return
			}
			if together >= busyFrom {
				q.awaitCompany()
			}
		}
		select {
		case q.slots <- struct{}{}:
		case <-q.stopping:
			q.refuse(next)
			return
		}
		var batch []*proposal
		batch, next = q.gather(next)
		if len(batch) == 0 {
			<-q.slots
			continue
		}
		together = len(batch)
		q.dispatch(r, batch)
	}
}

// next waits for a proposal; nil: Run ends. untold says that an entry was made since it was
// called last.
//
// Followers hear that an entry is committed with the next one, or else after CommitTimeout; a
// read through one of them, and its fetch of a new pin, wait for that. So where the last entry has
// ended and nothing comes for a moment, one without commands follows it (docs/internals/decisions/raft-log.md).
func (q *proposals) next(r *raft.Raft, untold bool) *proposal {
	var quiet <-chan time.Time
	for {
		select {
		case p := <-q.queue:
			return p
		case <-q.stopping:
			return nil
		case <-q.settled:
			if untold && len(q.slots) == 0 { // else it is of an earlier time
				quiet = time.After(quietTime)
			}
		case <-quiet:
			untold = false
			if q.door.elected() && len(r.GetConfiguration().Configuration().Servers) > 1 {
				q.slots <- struct{}{} // all are free
				q.dispatch(r, nil)
			}
		}
	}
}

// awaitCompany returns when no entry waits for its commit, or after a moment. Where
// many propose at a time, entries that follow one another at once have little in each,
// and cost the processor and the disk as much as full ones.
func (q *proposals) awaitCompany() {
	select {
	case <-q.settled: // of an earlier time
	default:
	}
	if len(q.slots) == 0 {
		return
	}
	moment := time.NewTimer(companyTime)
	defer moment.Stop()
	select {
	case <-q.settled:
	case <-moment.C:
	case <-q.stopping:
	}
}

// gather returns a batch that begins with first, and the proposal that no
// longer fitted, if any.
func (q *proposals) gather(first *proposal) (batch []*proposal, rest *proposal) {
	size, count := 0, 0
	for p := first; ; {
		if len(batch) > 0 && (size+p.size > q.maxBytes || count+len(p.commands) > q.maxCommands) {
			return batch, p
		}
		if p.take() {
			batch = append(batch, p)
			size += p.size
			count += max(1, len(p.commands))
		}
		if count >= q.maxCommands {
			return batch, nil
		}
		select {
		case p = <-q.queue:
		default:
			return batch, nil
		}
	}
}

// dispatch hands an entry to raft, and returns when raft has taken it.
func (q *proposals) dispatch(r *raft.Raft, batch []*proposal) {
	var commands [][]byte
	for _, p := range batch {
		commands = append(commands, p.commands...)
	}
	future := r.Apply(encodeEntry(commands), 0)
	q.door.inFlight.add()
	go func() {
		defer q.door.inFlight.done()
		q.settle(batch, future)
		<-q.slots
		if len(q.slots) == 0 {
			select {
			case q.settled <- struct{}{}:
			default:
			}
		}
	}()
}

// settle waits for what came of an entry, and tells the callers.
func (q *proposals) settle(batch []*proposal, future raft.ApplyFuture) {
	err := future.Error()
	var answer applied
	if err == nil {
		answer, _ = future.Response().(applied)
		if err = answer.err; err != nil {
			err = api.Errorf(api.CodeUnknownOutcome, "the entry was committed, but this peer could not apply it: %w", err)
		}
	} else {
		err = q.door.translate(err)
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

func (q *proposals) refuse(p *proposal) {
	if p.take() {
		p.done <- outcome{err: q.door.noLeader()}
	}
}

// refuseQueue answers those who came too late.
func (q *proposals) refuseQueue() {
	for {
		select {
		case p := <-q.queue:
			q.refuse(p)
		default:
			return
		}
	}
}
