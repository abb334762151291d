package state_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// putStripe creates the shards 1 to 3 on the peers with those numbers.
func putStripe() state.StripeCommand {
	c, stripe := state.StripeCommand{At: epoch}, &api.Stripe{Erasure: "2+1"}
	for n := 1; n <= 3; n++ {
		pin := testPin(n, testPeer(n))
		pin.ShardOf, pin.Stripe, pin.Timestamp = "A", stripe, epoch
		c.Shards, stripe.Shards = append(c.Shards, pin), append(stripe.Shards, pin.Cid)
	}
	return c
}

func moveShard(n int, expect uint64, to ...peer.ID) state.PinCommand {
	return state.PinCommand{Pin: testPin(n, to...), Expect: expect, At: epoch}
}

func toCoded(id, next string) *state.ShardingChange {
	change := toLayout(id)
	if change.To.Erasure, change.To.Verified = "4+4", true; next != "" {
		change.To.Next = &api.NextLayout{Layout: next, ShardSize: 5, Erasure: "4+2", Shards: 6, Verified: true, Problem: "slow"}
	}
	return change
}

func leaseOf(id string) state.RecordCommand {
	return state.RecordCommand{RecordChange: state.RecordChange{Key: state.RecordKey{Kind: state.ShardLeaseKind, Name: id}}, At: epoch}
}

func goldenStripeCommands() []goldenCommand {
	member := func(n int) api.Member { m := testMember(n); m.CommandVersion = 17; return m }
	code := api.NamespaceChange{Erasure: new(api.Erasure("2+1")), ErasureMinSize: new(uint64(1 << 20))}
	claim := putClaim(testClaim("a", 5, ""), 0)
	claim.Sharding = toCoded("C", "")
	imported := putStripe().Shards[2]
	imported.Allocations = []peer.ID{testPeer(9)}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: member(1)}},
		{"raise-to-17", state.RaiseVersionCommand{Version: 17}},
		{"token", state.CreateTokenCommand{Hash: [32]byte{1}, ExpiresAt: epoch.Add(time.Hour), Reusable: true}},
		{"second-member", state.JoinCommand{Hash: [32]byte{1}, At: epoch, Member: member(2)}},
		{"stripe-on-non-member", putStripe()},
		{"third-member", state.JoinCommand{Hash: [32]byte{1}, At: epoch, Member: member(3)}},
		{"stripe", putStripe()},
		{"move-to-sibling", moveShard(1, 7, testPeer(2))},
		{"unpin-shard", state.UnpinCommand{Cid: testCid(3), Expect: 7, At: epoch, Shard: true}},
		{"import-on-non-member", state.PinCommand{Pin: imported, At: epoch}},
		{"pin", putSharded(4, 0, toCoded("A", "B"))},
		{"create-namespace", state.PutNamespaceCommand{Name: "a", Mode: state.PutCreate, Change: code, At: epoch}},
		{"claim", claim},
		{"code-of-default", state.PutNamespaceCommand{Name: api.DefaultNamespace, Change: code, At: epoch}},
		{"code-off", state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{Erasure: new(api.ErasureOff)}, At: epoch}},
	}
}

// withThreePeers returns a pinset on which putStripe succeeds.
func withThreePeers(t *testing.T, fs vfs.FS) *state.Pinset {
	p := must(state.Open(fs, "pinset"))
	t.Cleanup(func() { _ = p.Close() }) // a test may have closed it
	for _, step := range goldenStripeCommands()[:6] {
		propose(t, p, step.command)
	}
	return p
}

func TestStripeIsPinnedWholeOrNotAtAll(t *testing.T) {
	p := withThreePeers(t, vfs.NewMem())
	for _, test := range []struct {
		code   api.Code
		text   string
		change func(last *api.Pin)
	}{
		{api.CodeConflict, "another shard", func(last *api.Pin) { last.Allocations[0] = testPeer(1) }},
		{api.CodeConflict, "not a member", func(last *api.Pin) { last.Allocations[0] = testPeer(9) }},
		{api.CodeInvalid, "no allocations", func(last *api.Pin) { last.Allocations = nil }},
		{api.CodeInvalid, "together", func(last *api.Pin) { last.ShardOf = "B" }},
		{api.CodeInvalid, "together", func(last *api.Pin) { last.Stripe = nil }},
		{api.CodeInvalid, "erasure code", func(last *api.Pin) { last.Stripe.Erasure = "2+2" }},
		{api.CodeInvalid, "twice", func(last *api.Pin) { last.Cid, last.Stripe.Shards[2] = last.Stripe.Shards[0], last.Stripe.Shards[0] }},
		{api.CodeInvalid, "every peer", func(last *api.Pin) { last.ReplicationFactorMin = api.Everywhere }},
	} {
		c := putStripe()
		test.change(&c.Shards[2])
		refuse(t, p, c, test.code, test.text)
	}
	refuse(t, p, state.StripeCommand{}, api.CodeInvalid, "together")
	results := propose(t, p, putSharded(3, 0, nil), putStripe())
	same(t, "a stripe with an existing CID", code(results[1].Err), api.CodeConflict)
	same(t, "shards", p.ShardCount(), 0)
	checkClean(t, p)
}

func TestNoPeerGetsTwoShardsWithinOneEntry(t *testing.T) {
	p := withThreePeers(t, vfs.NewMem())
	index := p.Applied() + 1
	var got []api.Code
	for _, result := range propose(t, p, putStripe(), putStripe(), moveShard(1, index, testPeer(3)),
		state.UnpinCommand{Cid: testCid(3), Expect: index, Shard: true}, moveShard(1, index, testPeer(1), testPeer(3)),
		moveShard(2, index, testPeer(3)), state.PinCommand{Pin: putStripe().Shards[2]}) {
		got = append(got, code(result.Err))
	}
	same(t, "INV-STRIPE", got, []api.Code{"", api.CodeConflict, api.CodeConflict, "", "", api.CodeConflict, api.CodeConflict})
	for _, shard := range all(t, p.Shards("A")) {
		same(t, "stripe", shard.Stripe, putStripe().Shards[0].Stripe)
	}
	checkClean(t, p)
}

func TestCheckFindsShardsOnOnePeer(t *testing.T) {
	fs := vfs.NewMem()
	p := withThreePeers(t, fs)
	accept(t, p, putStripe())
	must(0, p.Close())
	keys := keysWithPrefix(t, fs, layout.PrefixPin)
	corrupt(t, fs, func(db *pebble.DB) error {
		value, _, err := layout.Get(db, keys[0])
		return db.Set(keys[1], must(value, err), pebble.Sync)
	})
	if got := problems(t, fs); !strings.Contains(strings.Join(got, "\n"), "the same peer") {
		t.Errorf("got %q", got)
	}
}

func TestNextLayoutBelongsToItsPin(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	leased := toCoded("B", "D")
	leased.Leased = true
	accept(t, p, leaseOf("B"))
	refuse(t, p, putSharded(1, 0, leased), api.CodeInvalid, "lease")
	accept(t, p, leaseOf("D"), putSharded(1, 0, leased), putSharded(2, 0, toCoded("C", "A")))
	pins := all(t, p.ShardedPins())
	if len(pins) != 2 || layoutOf(pins[0]) != "B" || layoutOf(pins[1]) != "C" {
		t.Fatalf("sharded pins: %v", formsOf(pins...))
	}
	root, _, err := p.PinOfLayout("D")
	same(t, "pin of a next layout", must(root, err).Sharding, leased.To)
	refuse(t, p, putSharded(3, 0, toCoded("D", "")), api.CodeInvalid, "another pin")
	refuse(t, p, putSharded(3, 0, toCoded("E", "B")), api.CodeInvalid, "another pin")
	refuse(t, p, putSharded(3, 0, toCoded("E", "E")), api.CodeInvalid, "must differ")
	leased.To.State = api.ShardsJoining
	refuse(t, p, putSharded(1, root.Revision, leased), api.CodeInvalid, "state sharded")
	accept(t, p, putSharded(1, root.Revision, toCoded("D", "")), putSharded(3, 0, toCoded("E", "B")))
	checkClean(t, p)
}

func TestRootOfStripesKeepsEnoughHolders(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	index := p.Applied() + 1
	for _, result := range accept(t, p, putSharded(1, 0, toCoded("A", "")), putSharded(1, index, nil), putClaim(testClaim(api.DefaultNamespace, 1, ""), index)) {
		same(t, "maximum replication", result.Pin.ReplicationFactorMax, 5)
	}
	checkClean(t, p)
}
