package restapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

const (
	maxConcurrentProofs = 4        // of one namespace
	proofMemory         = 30 << 20 // bytes that a storage proof holds until its client has read it
	proofQueueTimeout   = 10 * time.Second
)

func (s *server) replicaOperations() []entry {
	return slices.Concat(
		s.bound(ops.Repair.Bind(s.repair), ops.Maintain.Bind(s.service.Maintain), ops.Rebalance.Bind(s.rebalance), ops.Scrub.Bind(s.service.Scrub)),
		[]entry{custom(s, ops.Prove, s.prove)},
		s.bound(ops.Usage.Bind(s.usage), ops.Policy.Bind(s.service.Policy)))
}

func (s *server) repair(ctx context.Context, _ operation.None) (api.Repair, error) {
	repair, err := s.service.Repair(ctx)
	repair.Sources = nonNil(repair.Sources)
	return repair, err
}

func (s *server) rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	rebalance, err := s.service.Rebalance(ctx, req)
	rebalance.Peers = nonNil(rebalance.Peers)
	return rebalance, err
}

func (s *server) usage(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	usage, err := s.service.Usage(ctx, filter)
	usage.Peers = nonNil(usage.Peers)
	return usage, err
}

// prove writes the response itself, so that it holds its slot until the client has read the proof.
func (s *server) prove(w http.ResponseWriter, r *http.Request, in api.Challenge) {
	slot := s.proofSlots.Lease(api.CallerOf(r.Context()).In())
	defer slot.Close()
	err := slot.Await(r.Context(), 1, proofQueueTimeout)
	if err == nil {
		err = share.Of(r.Context()).Hold(r.Context(), proofMemory)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	proof, err := s.service.Prove(r.Context(), in)
	if err == nil && s.config.PermitProof != nil {
		err = s.config.PermitProof(proof)
	}
	proof.Blocks, proof.Peers = nonNil(proof.Blocks), nonNil(proof.Peers)
	s.respond(w, r, proof, err)
}
