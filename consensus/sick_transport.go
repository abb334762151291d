package consensus

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// stalledWait is how long an incoming message waits for Raft while a disk is stalled.
const stalledWait = 100 * time.Millisecond

// sickTransport keeps a sick peer from leading. While Raft is blocked by the disk, it also rejects incoming
// messages, which would each hold a stream, and learns from them who leads.
type sickTransport struct {
	closableTransport
	log  *Log
	rpcs chan raft.RPC
}

func newSickTransport(l *Log) *sickTransport {
	return &sickTransport{closableTransport: l.transport, log: l, rpcs: make(chan raft.RPC)}
}

// transport returns t with pre-vote support if the wrapped transport has it.
func (t *sickTransport) transport() closableTransport {
	if preVote, ok := t.closableTransport.(raft.WithPreVote); ok {
		return sickPreVote{t, preVote}
	}
	return t
}

type sickPreVote struct {
	*sickTransport
	inner raft.WithPreVote
}

// RequestPreVote asks for a pre-vote, unless this peer abstains.
func (t sickPreVote) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if t.log.abstains() {
		return errSick
	}
	return t.inner.RequestPreVote(id, target, args, resp)
}

// AppendEntries sends a request, unless this peer has resigned.
func (t *sickTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if !t.log.maySend(args.Term) {
		return errSick
	}
	return t.closableTransport.AppendEntries(id, target, args, resp)
}

// InstallSnapshot sends a snapshot, whose receiver is not judged for its lag meanwhile.
func (t *sickTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress,
	args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if follower, err := t.log.handle.peerIDs.decode(id); err == nil {
		defer t.log.health.SendSnapshot(follower)()
	}
	return t.closableTransport.InstallSnapshot(id, target, args, resp, data)
}

// TimeoutNow completes a transfer, unless this peer has resigned since. Its receiver would depose the next leader.
func (t *sickTransport) TimeoutNow(id raft.ServerID, target raft.ServerAddress,
	args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	if !t.log.handle.elected() {
		return raft.ErrNotLeader
	}
	return t.closableTransport.TimeoutNow(id, target, args, resp)
}

// AppendEntriesPipeline opens a pipeline with the same check as AppendEntries.
func (t *sickTransport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	pipeline, err := t.closableTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return sickPipeline{pipeline, t.log}, nil
}

type sickPipeline struct {
	raft.AppendPipeline
	log *Log
}

// AppendEntries sends a request, unless this peer has resigned.
func (p sickPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if !p.log.maySend(args.Term) {
		return nil, errSick
	}
	return p.AppendPipeline.AppendEntries(args, resp)
}

// Consumer returns the incoming messages that run passes on.
func (t *sickTransport) Consumer() <-chan raft.RPC { return t.rpcs }

// run forwards messages until quit is closed. The transport must be closed first.
func (t *sickTransport) run(quit <-chan struct{}) {
	var rejecting sync.WaitGroup
	defer rejecting.Wait()
	for {
		select {
		case rpc := <-t.closableTransport.Consumer():
			_, transfer := rpc.Command.(*raft.TimeoutNowRequest)
			if transfer && t.log.health.Sick.Load() || !t.forward(rpc, quit) {
				rejecting.Go(func() { rejectAsSick(rpc) })
			}
		case <-quit:
			return
		}
	}
}

// forward passes a message on. It returns false if Raft does not take it because of the disk.
func (t *sickTransport) forward(rpc raft.RPC, quit <-chan struct{}) bool {
	for {
		blocked := t.log.health.Blocked()
		if request, ok := rpc.Command.(*raft.AppendEntriesRequest); !blocked {
			t.hear(nil)
		} else if ok && request.Term > 0 {
			t.hear(&knownLeader{id: raft.ServerID(request.ID), term: request.Term})
		}
		select {
		case t.rpcs <- rpc:
			return true
		case <-quit:
			return true
		case <-time.After(stalledWait):
			if blocked {
				return false
			}
		}
	}
}

// hear records a leader whose messages Raft may take late or never, or with nil that the disk works again.
func (t *sickTransport) hear(leader *knownLeader) {
	heard := &t.log.handle.heard
	if last := heard.Load(); last != leader && (last == nil || leader == nil || leader.term > last.term) {
		heard.Store(leader)
		t.log.leaderSignal.broadcast()
	}
}

func rejectAsSick(rpc raft.RPC) {
	if rpc.Reader != nil {
		_, _ = io.Copy(io.Discard, rpc.Reader) // the next message follows on the same connection
	}
	rpc.Respond(nil, errSick)
}
