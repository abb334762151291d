package state_test

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// putFallback stores a pending claim on CID 1 that the claim on CID 2 replaces, whose pin must have a revision.
func putFallback(successorRevision uint64) state.ClaimCommand {
	claim := testClaim("a", 1, "")
	claim.Pending, claim.Fallback, claim.ReplacedBy = true, true, testClaim("a", 2, "").ID
	c := putClaim(claim, 0)
	c.Successor, c.SuccessorRevision = testCid(2), successorRevision
	return c
}

func goldenReplaceCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = api.FallbackSince
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: api.FallbackSince}},
		{"create-namespace", createNamespace("a")},
		{"successor", putClaim(testClaim("a", 2, ""), 0)},
		{"fallback-stale", putFallback(1)},
		{"fallback", putFallback(4)},
	}
}

func TestClaimDependsOnItsSuccessor(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	refuse(t, p, putFallback(1), api.CodeConflict, testCid(2).String())
	accept(t, p, putClaim(testClaim("a", 2, ""), 0))
	revision := p.Applied()
	removal := state.ClaimCommand{Cid: testCid(2), Expect: revision, Delete: []state.ClaimRef{{Namespace: "a"}}, At: epoch}
	if results := propose(t, p, removal, putFallback(revision)); results[0].Err != nil || code(results[1].Err) != api.CodeConflict {
		t.Errorf("INV-REPLACE: the successor was removed earlier in the entry: %+v", results)
	}
	accept(t, p, putClaim(testClaim("a", 2, ""), 0))
	put := putFallback(p.Applied())
	accept(t, p, put, state.SetSizesCommand{At: epoch, Sizes: []state.ClaimSize{{Namespace: "a", ID: put.Put[0].ID, Mode: api.ModeRecursive, Bytes: 1}}})
	if claims, err := p.ClaimsOn(testCid(1)); err != nil || claims[0].Pending || !claims[0].Fallback || put.Version() != api.FallbackSince {
		t.Errorf("once measured: %+v, %v", claims, err)
	}
}
