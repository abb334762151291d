package state_test

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func goldenFormCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 18
	inForm := func(n int, form api.Form) state.ClaimCommand {
		claim := testClaim("a", n, "")
		claim.Form, claim.Pending = form, true
		return putClaim(claim, 0)
	}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-18", state.RaiseVersionCommand{Version: 18}},
		{"create-namespace", state.PutNamespaceCommand{Name: "a", Mode: state.PutCreate, At: epoch}},
		{"whole", inForm(1, api.FormWhole)},
		{"shards", inForm(2, api.FormShards)},
		{"code", inForm(3, "4+2")},
		{"no-form", inForm(4, "4+0")},
		{"size", state.SetSizesCommand{At: epoch, Sizes: []state.ClaimSize{
			{Namespace: "a", ID: api.ClaimID{Cid: api.NewCid(testCid(3))}, Mode: api.ModeRecursive, Bytes: 10}}}},
	}
}

func TestClaimKeepsItsFormWhenItIsMeasured(t *testing.T) {
	p := must(state.Open(vfs.NewMem(), "pinset"))
	defer func() { _ = p.Close() }()
	for _, step := range goldenFormCommands() {
		same(t, step.name+" is refused", propose(t, p, step.command)[0].Err != nil, step.name == "no-form")
	}
	claim := must(p.ClaimsOn(testCid(3)))[0]
	same(t, "form", claim.Form, "4+2")
	same(t, "size", claim.Bytes, 10)
	checkClean(t, p)
}
