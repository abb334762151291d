package consensus

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// removalCheck is how often holdFailure checks that its follower is still a member.
	removalCheck = time.Second
	// Limits of holdFailure. Raft keeps a snapshot open meanwhile.
	appendHold   = 24 * time.Hour
	snapshotHold = time.Minute
)

// holdFailure blocks after a failed request until the follower responds to a heartbeat. Raft doubles
// its pause with each failure, up to 10 s, and does not end it when the follower returns. This way
// an outage counts as one failure.
func (p *pacer) holdFailure(id raft.ServerID, term uint64, limit time.Duration) {
	p.mu.Lock()
	l := p.lane(id)
	if l.responded == nil {
		l.responded = make(chan struct{})
	}
	responded, offered := l.responded, l.offered
	p.mu.Unlock()
	for began := time.Now(); !offered && time.Since(began) < limit && p.replicatesTo(id, term); {
		select {
		case <-time.After(removalCheck):
		case <-responded:
			return
		case <-p.stopping:
			return
		}
	}
}

// prepareTransfer waits up to limit for a follower whose last request has failed, and reports whether it responds.
// Its failures are then no longer held in this term: Raft refuses all writes until the goroutine that
// holdFailure blocks has taken up the transfer.
func (p *pacer) prepareTransfer(ctx context.Context, id raft.ServerID, limit time.Duration) bool {
	p.mu.Lock()
	responded := p.lane(id).responded
	p.mu.Unlock()
	if responded != nil {
		p.wait(time.Now().Add(limit), responded, ctx.Done())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.lane(id)
	if responded != nil && l.responded == responded {
		return false
	}
	l.offered = true
	l.reconsider() // see isSettled
	l.releaseFailure()
	return true
}

func (p *pacer) replicatesTo(id raft.ServerID, term uint64) bool {
	return p.handle.leads(term) &&
		slices.ContainsFunc(p.handle.raft.Load().GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// recordResponse ends holdFailure. A rejection counts too, because Raft ignores the newer term in
// the response to a heartbeat.
func (p *pacer) recordResponse(id raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lane(id).releaseFailure()
}

func (l *lane) releaseFailure() {
	if l.responded != nil {
		close(l.responded)
		l.responded = nil
	}
}

// InstallSnapshot sends a snapshot, and holds a failure.
func (t *pacedTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress,
	args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.closableTransport.InstallSnapshot(id, target, args, resp, data)
	if err != nil {
		t.pacer.holdFailure(id, args.Term, snapshotHold)
	}
	return err
}
