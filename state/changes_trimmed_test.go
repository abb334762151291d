package state_test

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Every cursor gets all later changes or gone, and gone only if the namespace itself made many.
func TestOnlyOwnChangesExpireACursor(t *testing.T) {
	const share = 6
	p, random := withNamespaces(t, vfs.NewMem()), rand.New(rand.NewPCG(1, 0))
	p.SetLimits(100, 16*share, 3, 10)
	feeds := map[string][]api.Change{}
	for n := range 80 {
		name := []string{"a", api.DefaultNamespace, "b", "b", "b", "b"}[random.IntN(6)]
		index := accept(t, p, putClaim(testClaim(name, n, "key"), 0))[0].Index
		feeds[name] = append(feeds[name], api.Change{Index: index, Cid: api.NewCid(testCid(n))})
		for name, feed := range feeds {
			for i, first := range feed {
				got, err := p.NamespaceChanges(name, first.Index-1, 100)
				switch unread := len(feed) - i; {
				case unread > share && api.CodeOf(err) == api.CodeGone:
					continue
				case err != nil || unread > share+3:
					t.Fatalf("%s with %d unread changes: %v", name, unread, err)
				}
				same(t, "feed of "+name, got, feed[i:])
				same(t, "page of "+name, must(p.NamespaceChanges(name, first.Index-1, 1)), feed[i:i+1])
			}
		}
	}
	checkClean(t, p)
}

func TestSuccessorOfANamespaceGetsNoTrimmedChanges(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	p.SetLimits(100, 100, 1, 10)
	claim := testClaim("a", 0, "")
	added := accept(t, p, putClaim(claim, 0))[0].Index
	accept(t, p, state.ClaimCommand{Cid: claim.ID.Cid.Cid, Expect: added, Delete: []state.ClaimRef{{Namespace: "a"}}, At: epoch})
	accept(t, p, state.RemoveNamespaceCommand{Name: "a"}, createNamespace("a"), putClaim(testClaim("b", 1, ""), 0))
	for since := range p.Applied() {
		if got, _ := p.NamespaceChanges("a", since, 100); len(got) > 0 {
			t.Errorf("since %d: %v", since, got)
		}
	}
}
