package tenancy

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

// Pin pins a CID in the caller's namespace. As for every write, the cluster takes that from ctx.
func (s *Service) Pin(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	result, err := identified(ctx, s.cluster.Pin, req)
	if api.CodeOf(err) == api.CodeOverQuota {
		s.overQuota()
	}
	return result, err
}

// Allocate returns the peers that a pin with these options would be allocated to. No route exposes it.
func (s *Service) Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error) {
	return identified(ctx, s.cluster.Allocate, options)
}

// Unpin unpins a CID in the caller's namespace. The content stays if another namespace pins it.
func (s *Service) Unpin(ctx context.Context, req api.UnpinRequest) (api.PinResult, error) {
	result, err := identified(ctx, s.cluster.Unpin, req)
	if err == nil && result.Pin.Claimed && result.Warning == "" {
		if others := s.pinnedElsewhere(ctx, req.Cid); others != "" {
			result.Warning = req.Cid.String() + " stays in the cluster, because " + others
		}
	}
	return result, err
}

// Bulk executes a stream of pin and unpin requests in the caller's namespace, and yields their results.
func (s *Service) Bulk(ctx context.Context, lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult] {
	return func(yield func(api.BulkResult) bool) {
		if _, err := caller.Require(ctx); err != nil {
			for line := range lines {
				if !yield(api.BulkResult{Line: line.Line, Cid: line.Cid, Err: api.AsError(err)}) {
					break
				}
			}
			return
		}
		for result := range s.cluster.Bulk(ctx, lines) {
			if result.Err != nil && result.Err.Code == api.CodeOverQuota {
				s.overQuota()
			}
			result.Err = serverpath.HideFrom(ctx, s.explainAbsence(ctx, result.Cid, result.Err))
			if !yield(result) {
				return
			}
		}
	}
}

// ConfirmUnpins allows a mass unpin that was refused as a possible accident. token comes from that refusal.
func (s *Service) ConfirmUnpins(ctx context.Context, token string) (api.UnpinsConfirmed, error) {
	return identified(ctx, s.cluster.ConfirmUnpins, token)
}

// PreviewUnpins yields what each line would unpin in the caller's namespace.
func (s *Service) PreviewUnpins(ctx context.Context, lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
	namespace, err := s.readScope(ctx)
	if err == nil && isAdmin(ctx) && s.pinset.HasClaims() {
		return s.previewShared(ctx, namespace, lines)
	}
	if err == nil {
		return s.cluster.PreviewUnpinsIn(ctx, namespace, lines)
	}
	return func(yield func(api.UnpinPreview) bool) {
		for line := range lines {
			if !yield(api.UnpinPreview{Line: line.Line, Cid: line.Cid, Err: api.AsError(err)}) {
				return
			}
		}
	}
}

// Allocation returns the pin of a CID with the options that the caller's namespace gave it.
func (s *Service) Allocation(ctx context.Context, c api.Cid) (api.Pin, error) {
	namespace, err := s.readScope(ctx)
	if err != nil {
		return api.Pin{}, err
	}
	if s.inspectsShard(ctx, c) {
		namespace = ""
	}
	return s.cluster.AllocationIn(ctx, namespace, c)
}

// Allocations yields the caller's pins that filter selects.
func (s *Service) Allocations(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	var err error
	if filter, err = s.confine(ctx, filter); err != nil {
		return failed[api.Pin](err)
	}
	return s.cluster.Allocations(ctx, filter)
}

// Count returns the number of the caller's pins that filter selects.
func (s *Service) Count(ctx context.Context, filter api.PinFilter) (_ uint64, err error) {
	if filter, err = s.confine(ctx, filter); err != nil {
		return 0, err
	}
	return s.cluster.Count(ctx, filter)
}

// Changes yields the changes to the caller's pins after the log index since. With follow, it then
// waits for new ones.
func (s *Service) Changes(ctx context.Context, since uint64, follow bool) iter.Seq2[api.PinChange, error] {
	namespace, err := s.readScope(ctx)
	if err != nil {
		return failed[api.PinChange](err)
	}
	changes := s.cluster.ChangesIn(ctx, namespace, since, follow)
	if !follow || caller.Of(ctx).Token == "" {
		return changes
	}
	// A client can follow the changes for days; end the stream once its token is no longer valid.
	return func(yield func(api.PinChange, error) bool) {
		for change, err := range changes {
			if err == nil {
				_, err = s.callerToken(ctx)
			}
			if err != nil {
				change = api.PinChange{}
			}
			if !yield(change, err) || err != nil {
				return
			}
		}
	}
}

// Sizes yields the caller's pins that filter selects, with their sizes.
func (s *Service) Sizes(ctx context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	var err error
	if filter, err = s.confine(ctx, filter); err != nil {
		return failed[api.SizedPin](err)
	}
	return s.cluster.Sizes(ctx, filter)
}

// Usage returns the total size of the caller's pins that filter selects, as the holders report it.
func (s *Service) Usage(ctx context.Context, filter api.PinFilter) (_ api.Usage, err error) {
	if filter, err = s.confine(ctx, filter); err != nil {
		return api.Usage{}, err
	}
	return s.cluster.Usage(ctx, filter)
}

// Above returns, for each CID, one of the caller's recursive pins that contains it.
func (s *Service) Above(ctx context.Context, sought []api.Cid) ([]api.Cid, error) {
	namespace, err := s.readScope(ctx)
	if err != nil {
		return make([]api.Cid, len(sought)), err
	}
	return s.cluster.AboveIn(ctx, namespace, sought)
}

// Below yields the blocks that the caller's pins keep indirectly.
func (s *Service) Below(ctx context.Context) iter.Seq2[api.Cid, error] {
	namespace, err := s.readScope(ctx)
	if err != nil {
		return failed[api.Cid](err)
	}
	return s.cluster.BelowIn(ctx, namespace)
}

// Prove asks the peers that hold one of the caller's pins for signed proofs that they store it.
func (s *Service) Prove(ctx context.Context, in api.Challenge) (api.Proof, error) {
	namespace, err := s.inspectScope(ctx, in.Cid)
	if err == nil && (namespace != api.DefaultNamespace || s.pinset.HasClaims() || s.pinset.ShardCount() > 0) {
		var view api.Pin
		view, err = s.cluster.AllocationIn(ctx, namespace, in.Cid)
		in.Mode = view.Mode
	}
	if err != nil {
		return api.Proof{}, err
	}
	return s.cluster.Prove(ctx, in)
}
