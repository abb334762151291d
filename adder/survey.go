package adder

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// surveyed is the survey of one destination.
type surveyed struct {
	target  *target
	done    chan struct{}
	finding reuse.Finding // valid after done, like err
	err     error
}

// survey sends the pending blocks, and has each destination look for the rest of root's DAG on its own
// disk. If the finding is complete, the add needs no further blocks: the destinations that lack some fetch
// them once the root is pinned. Otherwise it lists what to send, or is not Done if that is unknown.
func (s *sink) survey(ctx context.Context, root cid.Cid) (reuse.Finding, error) {
	if err := s.flush(ctx); err != nil {
		return reuse.Finding{}, err
	}
	question := reuse.Survey{Root: api.NewCid(root), Namespace: api.CallerOf(ctx).In(), Verify: s.base == nil}
	if s.base != nil && s.meter == nil {
		question.Base = s.base.Cid
	} else if s.base != nil { // a namespace pays for the size, which only a full walk gets right
		question.Covered = s.base.Cid
	}
	var all []*surveyed
	for _, t := range slices.Clone(s.targets) {
		one, written := &surveyed{target: t, done: make(chan struct{})}, make(chan struct{})
		if err := s.await(ctx, t, &offer{written: written}, nil); err != nil {
			return reuse.Finding{}, err
		}
		all = append(all, one)
		go func() {
			defer close(one.done)
			select {
			case <-written:
				one.finding, one.err = s.surveyAt(ctx, t, question)
			case <-t.done:
			}
		}()
	}
	for _, one := range all {
		if !slices.Contains(s.targets, one.target) {
			continue
		}
		if err := s.await(ctx, one.target, nil, one.done); err != nil {
			return reuse.Finding{}, err
		}
	}
	if err := s.check(ctx); err != nil {
		return reuse.Finding{}, err
	}
	return s.conclude(slices.DeleteFunc(all, func(one *surveyed) bool { return !slices.Contains(s.targets, one.target) }))
}

// surveyAt runs a survey on one destination, until it stalls or exceeds the quota. It may run concurrently.
func (s *sink) surveyAt(ctx context.Context, t *target, question reuse.Survey) (last reuse.Finding, _ error) {
	question.Lease = t.lease.ID()
	stall := s.adder.config.StallTimeout
	stalled := time.AfterFunc(stall, func() { t.cancel(fmt.Errorf("peer checked no blocks for %v", stall)) })
	defer stalled.Stop()
	for finding, err := range s.adder.deps.Reuse.At(t.peer).Survey(ctx, question) {
		stalled.Reset(stall)
		if err == nil && s.meter != nil {
			err = s.meter.quota.check(ctx, finding.Bytes, 1)
		}
		if err != nil || t.ended() {
			return reuse.Finding{}, err
		}
		last = finding
	}
	return last, nil
}

// conclude combines the surveys of the working destinations.
func (s *sink) conclude(all []*surveyed) (reuse.Finding, error) {
	var complete []peer.ID
	var size uint64
	var closest reuse.Finding
	for _, one := range all {
		switch code := api.CodeOf(one.err); {
		case code == api.CodeOverQuota, code == api.CodeInvalid:
			return reuse.Finding{}, one.err
		case one.err != nil:
			s.adder.deps.Logger.Debug("a peer cannot check which blocks of an add it has", "peer", one.target.peer, "error", one.err)
		case one.finding.Complete():
			complete, size = append(complete, one.target.peer), one.finding.Bytes
		case one.finding.Done && (!closest.Done || one.finding.Bytes > closest.Bytes):
			closest = one.finding
		}
	}
	if len(complete) == 0 || len(complete) < len(s.targets) && !s.canRefetch() {
		return closest, nil
	}
	s.complete = complete
	s.discardSent() // a new destination would need more than the batches
	s.meter.setSize(size)
	return reuse.Finding{Done: true}, nil
}

// hasAll reports whether a destination has the entire content once it has stored every batch.
func (s *sink) hasAll(id peer.ID) bool { return s.complete == nil || slices.Contains(s.complete, id) }

// holders returns the flushed destinations. It fails if none has the entire content. Those that do come
// first, unless the order would show where other namespaces' blocks are.
func (s *sink) holders(ctx context.Context) ([]peer.ID, error) {
	complete := slices.DeleteFunc(s.working(), func(id peer.ID) bool { return !s.hasAll(id) })
	if len(complete) == 0 {
		return nil, s.explainFailures("every peer that had the blocks which the CAR omits has failed")
	}
	if confined(ctx) {
		return s.working(), nil
	}
	return append(complete, slices.DeleteFunc(s.working(), s.hasAll)...), nil
}
