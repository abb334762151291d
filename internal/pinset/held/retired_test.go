package held

import (
	"context"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

type claimList []api.Claim

func (claimList) ReplacedClaims() iter.Seq2[api.Claim, error] {
	return func(func(api.Claim, error) bool) {}
}

func (l claimList) NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error] {
	return func(yield func(api.Claim, error) bool) {
		for _, claim := range slices.Backward(l) {
			if !yield(claim, nil) {
				return
			}
		}
	}
}

func TestQuickDeploysDoNotDisplaceALongLivedVersion(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	version := func(key, name string, lifetime time.Duration) api.Claim {
		claim := api.Claim{Namespace: "acme", ID: api.ClaimID{Key: key}, Created: now, Options: api.PinOptions{Name: name}}
		now = now.Add(lifetime)
		return trash.Retire(claim, now, now.Add(time.Hour))
	}
	entries := claimList{version("www", "old", time.Minute), version("docs", "docs", time.Second), version("www", "good", time.Hour),
		version("www", "bad 1", 2*time.Second), version("www", "bad 2", time.Second)}
	unpinned := trash.Hide(api.Claim{Namespace: "acme", ID: api.ClaimID{Key: "www"}}, now, now.Add(time.Hour), "")
	entries = append(entries, unpinned, trash.Merge(unpinned, version("www", "unpinned and retired", 2*time.Hour)))
	namespace := api.Namespace{Name: "acme"}
	namespace.Trash.Pins = uint64(len(entries))

	first, others, err := RetiredVersions(t.Context(), entries, namespace)
	var names []string
	for _, entry := range slices.Concat(first, others) {
		names = append(names, entry.Options.Name)
	}
	if err != nil || len(first) != 3 || !slices.Equal(names, []string{"good", "docs", "bad 2", "bad 1", "old"}) {
		t.Errorf("got %q, of which %d come first, %v", names, len(first), err)
	}
}
