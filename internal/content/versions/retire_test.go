package versions

import (
	"context"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
)

// repaired is a history in which repair changes every pin just before the first writes.
type repaired struct {
	*history
	claim             api.Claim
	revision, repairs uint64
}

func (r *repaired) Get(cid.Cid) (api.Pin, bool, error) {
	return api.Pin{Revision: r.revision}, true, nil
}

func (r *repaired) ClaimsOf(string, cid.Cid) ([]api.Claim, error) { return []api.Claim{r.claim}, nil }

func (r *repaired) Unpin(_ context.Context, req api.UnpinRequest) (api.PinResult, error) {
	if r.repairs > 0 {
		r.repairs, r.revision = r.repairs-1, r.revision+1
	}
	if req.Revision != r.revision {
		return api.PinResult{}, api.ErrConflict
	}
	return api.PinResult{}, nil
}

func TestRepairDoesNotFailARetirement(t *testing.T) {
	h, s := newHistory()
	r := &repaired{history: h, revision: 1, repairs: 2}
	s.Cluster, s.Pinset = r, r
	if outcome, err := s.replace(t.Context(), r.claim, r.claim, false); outcome != replace.Recorded || err != nil {
		t.Errorf("the outcome is %d, %v", outcome, err)
	}
}
