package dev

import (
	"strings"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// The CID of a shard, which a status can show, must not lead to the parity of a denied block.
func TestDenyRuleWithholdsStripes(t *testing.T) {
	slow.Test(t)
	reader := newTenant(t, startPeersWith(t, 3, freeShift(t, 3), nil)[0], "a", api.NamespaceChange{})
	admin, ctx, params := reader.admin(), t.Context(), api.NewAddParams()
	params.Erasure, params.Chunker = "2+1", "size-16"
	const denied, allowed = "the denied block", "an allowed block"
	files := client.Files{Paths: []string{"-"}, Stdin: strings.NewReader(denied + allowed)}
	must(0, admin.AddPaths(ctx, files, params, func(api.AddedOutput) error { return nil }))(t)
	shards := must(collect(admin.Allocations(ctx, api.PinFilter{Types: []api.PinType{api.TypeShard}})))(t)
	wantHeads := func(pattern string) {
		t.Helper()
		for _, head := range shards[0].Stripe.Shards {
			for _, codec := range []uint64{cid.DagCBOR, cid.Raw} {
				reader.kuboMatch("block/get?arg="+cid.NewCidV1(codec, head.Hash()).String(), pattern)
			}
		}
	}
	block := admin.store(denied)
	must(admin.Deny(ctx, block, "test"))(t)
	admin.wantText(admin.store(allowed), allowed)
	wantHeads("is not served here: .*parity")
	must(0, admin.RemoveDenyRule(ctx, block))(t)
	admin.wantText(block, denied)
	wantHeads("holdfast-stripe")
}
