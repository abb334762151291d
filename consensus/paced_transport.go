package consensus

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// pacedTransport connects the pacer to Raft's messages. Pacing adds three signals to the protocol, in
// forms that a peer of an earlier release ignores:
//
//   - A learner accepts pacing by setting NoRetryBackoff in a successful response. Raft reads that
//     field only after a failure. A learner that does not set it is not paced, because it would
//     forget its leader and could not demand entries.
//   - A voter that has committed its whole log says so in its response to a heartbeat (see settledMark).
//   - A learner demands entries with an AppendEntries request of term 0, which no leader has.
type pacedTransport struct {
	closableTransport
	pacer      *pacer
	lease      time.Duration  // that sendHeartbeat extends; 0 if it must not
	heartbeats sync.WaitGroup // in transit
}

func newPacedTransport(inner closableTransport, pacer *pacer, lease time.Duration) *pacedTransport {
	return &pacedTransport{closableTransport: inner, pacer: pacer, lease: lease}
}

// transport returns t as a raft.Transport, with pre-vote support if the wrapped transport has it.
func (t *pacedTransport) transport() raft.Transport {
	if preVote, ok := t.closableTransport.(raft.WithPreVote); ok {
		return struct {
			*pacedTransport
			raft.WithPreVote
		}{t, preVote}
	}
	return t
}

// AppendEntries sends a request. A heartbeat is held before it is sent. Other requests are held
// after their response, so that Raft builds the next one from the log as it is then.
func (t *pacedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		t.pacer.holdHeartbeat(id, args.Term)
		t.pacer.holdVoterHeartbeat(id)
		return t.sendHeartbeat(id, target, args, resp)
	}
	err := t.send(id, target, args, resp)
	if err != nil {
		t.pacer.holdFailure(id, args.Term, appendHold)
	} else if resp.Success {
		t.pacer.holdEntries(id, args)
	}
	return err
}

// send sends a request and records its outcome.
func (t *pacedTransport) send(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	began := time.Now()
	err := t.closableTransport.AppendEntries(id, target, args, resp)
	if isHeartbeat(args) {
		t.pacer.recordHeartbeat(id, args.Term, began, resp, err)
	}
	succeeded := err == nil && resp.Success
	t.pacer.record(id, args, succeeded, succeeded && resp.NoRetryBackoff)
	if err == nil {
		t.pacer.recordResponse(id)
	}
	return err
}

// AppendEntriesPipeline opens a pipeline, except to a learner.
func (t *pacedTransport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	if !t.pacer.mayPipeline(id) {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	pipeline, err := t.closableTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return voterPipeline{AppendPipeline: pipeline, id: id, pacer: t.pacer}, nil
}

var errDemoted = errors.New("the peer is now a learner, which is sent entries in batches")

// voterPipeline is a pipeline that fails once its follower is a learner. Raft then continues without one.
type voterPipeline struct {
	raft.AppendPipeline
	id    raft.ServerID
	pacer *pacer
}

// AppendEntries sends entries, unless the follower was demoted. Raft does not use the future.
func (p voterPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if !p.pacer.mayPipeline(p.id) {
		return nil, errDemoted
	}
	if p.pacer.holdEmpty(p.id, args) {
		return nil, nil
	}
	return p.AppendPipeline.AppendEntries(args, resp)
}

// deliver passes an incoming message to Raft. It answers a demand itself, and marks
// Raft's response as accepting pacing.
func (t *pacedTransport) deliver(rpc raft.RPC, to chan<- raft.RPC, quit <-chan struct{}) {
	request, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok {
		deliver(rpc, to, quit)
		return
	}
	if request.Term == 0 {
		t.pacer.demand(raft.ServerID(request.ID))
		rpc.Respond(&raft.AppendEntriesResponse{}, nil)
		return
	}
	handle := t.pacer.handle
	isLearner, _ := handle.learner(handle.server)
	if !isLearner && !isHeartbeat(request) {
		deliver(rpc, to, quit)
		return
	}
	answer := make(chan raft.RPCResponse, 1)
	deliver(raft.RPC{Command: request, RespChan: answer}, to, quit)
	select {
	case got := <-answer: // waiting delays nothing, because Raft handles one message at a time
		if response, ok := got.Response.(*raft.AppendEntriesResponse); ok && response.Success && isLearner {
			response.NoRetryBackoff = true
		} else if ok && response.Success {
			t.pacer.markSettled(response)
		}
		rpc.Respond(got.Response, got.Error)
	case <-quit:
	}
}
