package takedown

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// world has pins that alice claims recursively and bob directly. Searching one takes three seconds.
type world struct {
	Pinset
	Content
	pins   []api.Pin
	inside api.Cid
	errs   map[api.Cid]error
}

func cidOf(n int) api.Cid {
	hash, _ := multihash.Sum(fmt.Append(nil, n), multihash.SHA2_256, -1)
	return api.NewCid(cid.NewCidV0(hash))
}

func newWorld() (*world, *Service) {
	w := &world{inside: cidOf(pageSize + 5)}
	for n := range 2*pageSize + 1 {
		w.pins = append(w.pins, api.Pin{Cid: cidOf(n), PinOptions: api.PinOptions{Mode: api.ModeRecursive}})
	}
	return w, New(Deps{Pinset: w, Content: w})
}

func (w *world) Select(_ context.Context, f api.PinFilter) iter.Seq2[api.Pin, error] {
	rest := w.pins[slices.IndexFunc(w.pins, func(p api.Pin) bool { return p.Cid == f.After })+1:]
	return operation.Items(rest[:min(len(rest), f.Limit)], nil)
}

func (*world) ClaimsOn(c cid.Cid) ([]api.Claim, error) {
	id := api.ClaimID{Cid: api.NewCid(c)}
	return []api.Claim{{Namespace: "alice", ID: id, Options: api.PinOptions{Mode: api.ModeRecursive}},
		{Namespace: "bob", ID: id, Options: api.PinOptions{Mode: api.ModeDirect}}}, nil
}

func (w *world) Contains(ctx context.Context, root api.Cid, depth int, _ api.Cid) (bool, error) {
	select {
	case <-time.After(3 * time.Second):
		return root == w.inside && depth != 0 && w.errs[root] == nil, w.errs[root]
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// run returns the last report of a search, with the claims and problems of all.
func run(t *testing.T, s *Service, after api.Cid) (sum api.ClaimSearch) {
	previous := time.Now()
	for report, err := range s.search(t.Context(), ops.SearchClaimsRequest{Cid: cidOf(-1), After: after}) {
		if err != nil || time.Since(previous) > reportInterval {
			t.Fatalf("after a silence of %s: %v", time.Since(previous), err)
		}
		report.Claims, report.Problem = append(sum.Claims, report.Claims...), sum.Problem+report.Problem
		sum, previous = report, time.Now()
	}
	return sum
}

func TestSearchContinuesBeforeAnUnreadablePin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, s := newWorld()
		w.errs = map[api.Cid]error{cidOf(1): api.ErrNotFound, w.inside: api.Errorf(api.CodeUnavailable, "some peers are down")}
		got := run(t, s, api.Cid{})
		if !got.Done || got.Searched != 2*pageSize+1 || got.Partial != 1 || got.Failed != 1 || !strings.Contains(got.Problem, w.inside.String()) {
			t.Fatalf("%+v", got)
		}
		w.errs = nil
		got = run(t, s, got.After)
		if want := []api.Claimant{{Namespace: "alice", Cid: w.inside, Contains: true}}; got.Searched != pageSize+1 || !slices.Equal(got.Claims, want) {
			t.Errorf("%+v", got)
		}
	})
}

func TestInterruptedSearchEndsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := newWorld()
		for _, leaves := range []bool{true, false} {
			begun := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			for report := range s.search(ctx, ops.SearchClaimsRequest{Cid: cidOf(-1)}) {
				if report.Done || report.After.Defined() {
					t.Errorf("it claims progress: %+v", report)
				}
				if leaves && time.Since(begun) > 0 {
					break
				}
			}
			if cancel(); time.Since(begun) > 4*time.Second || len(s.searches) > 0 {
				t.Errorf("after %s, %d searches run", time.Since(begun), len(s.searches))
			}
		}
	})
}
