package reuse

import (
	"context"
	"errors"
	"iter"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// MaxCids is the most blocks that one call may ask about.
const MaxCids = 4096

// Node is this peer's IPFS node. It should also implement Keeper.
type Node interface {
	Has(context.Context, []cid.Cid) ([]bool, error)
	LocalBlock(context.Context, cid.Cid) ([]byte, error)
	PutBlocks(context.Context, []blocks.Block) error
}

// Keeper finds local blocks and treats them as if PutBlocks had just written them: the lease of a
// running add protects them from GC, and the next Sync makes them durable.
type Keeper interface {
	// KeepBlocks reports which of the blocks are present and match their CIDs.
	KeepBlocks(context.Context, []cid.Cid) ([]bool, error)
	// KeepDAG runs a survey. The caller knows that its Base is complete.
	KeepDAG(ctx context.Context, survey Survey, progress func(bytes uint64) error) (Finding, error)
}

// Server answers the questions of adds and other peers about this peer's blocks.
type Server struct {
	Node Node
	// Pinned reports whether this peer has a complete copy of a pin.
	Pinned func(cid.Cid) bool
	// Hashed implements Confirm.
	Hashed func(context.Context, PinRevision) (bool, error)
	// Repair, if set, gets each root whose verification finds blocks missing. This peer may have no such pin.
	Repair func(cid.Cid)
	// Source implements Copy. It may be nil.
	Source *Source
}

// KeepRequest has the arguments of Peer.Keep.
type KeepRequest struct {
	Lease writeowner.ID
	Cids  []api.Cid
}

// PinRevision identifies one state of a pin.
type PinRevision struct {
	Cid      api.Cid
	Revision uint64
}

// Confirm reports whether this peer has hashed its copy of a pin since that got a revision. If not, it starts to.
func (s Server) Confirm(ctx context.Context, r PinRevision) (bool, error) {
	return s.Hashed(ctx, r)
}

func (s Server) keeper() Keeper {
	if keeper, ok := s.Node.(Keeper); ok {
		return keeper
	}
	return rewriter{s.Node}
}

// Has reports which blocks are present. It neither verifies nor protects them.
func (s Server) Has(ctx context.Context, cids []api.Cid) ([]bool, error) {
	return lookUp(ctx, cids, s.Node.Has)
}

// Keep calls Keeper.KeepBlocks.
func (s Server) Keep(ctx context.Context, lease writeowner.ID, cids []api.Cid) ([]bool, error) {
	return lookUp(writeowner.Join(ctx, lease), cids, s.keeper().KeepBlocks)
}

func lookUp(ctx context.Context, cids []api.Cid, in func(context.Context, []cid.Cid) ([]bool, error)) ([]bool, error) {
	if len(cids) > MaxCids {
		return nil, api.Errorf(api.CodeTooLarge, "the request names %d blocks; the maximum is %d", len(cids), MaxCids)
	}
	plain := make([]cid.Cid, len(cids))
	for i, c := range cids {
		if plain[i] = c.Cid; !c.Defined() {
			return nil, api.Errorf(api.CodeInvalid, "the request names a block without a CID")
		}
	}
	return in(ctx, plain)
}

var errAbandoned = errors.New("the caller has abandoned the survey")

// Survey yields the progress of Keeper.KeepDAG and then its result.
func (s Server) Survey(ctx context.Context, survey Survey) iter.Seq2[Finding, error] {
	return func(yield func(Finding, error) bool) {
		for _, pin := range []*api.Cid{&survey.Base, &survey.Covered} {
			if pin.Defined() && !s.Pinned(pin.Cid) {
				*pin = api.Cid{}
			}
		}
		wanted := true
		found, err := s.keeper().KeepDAG(writeowner.Join(ctx, survey.Lease), survey, func(bytes uint64) error {
			if wanted = wanted && yield(Finding{Bytes: bytes}, nil); !wanted {
				return errAbandoned
			}
			return nil
		})
		if survey.Verify && len(found.Missing) > 0 && s.Repair != nil {
			s.Repair(survey.Root.Cid)
		}
		if wanted {
			yield(found, err)
		}
	}
}
