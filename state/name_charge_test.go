package state_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

const nameKey, otherNameKey = "name0123456789abcdef01234567", "name76543210fedcba9876543210"

func sizedClaim(namespace string, n int, key string, bytes uint64) api.Claim {
	claim := testClaim(namespace, n, key)
	claim.Bytes, claim.Pending = bytes, bytes == 0
	return claim
}

func setSize(namespace string, n int, key string, bytes uint64) state.SetSizesCommand {
	return state.SetSizesCommand{At: epoch, Sizes: []state.ClaimSize{
		{Namespace: namespace, ID: api.ClaimID{Cid: api.NewCid(testCid(n)), Key: key}, Mode: api.ModeRecursive, Bytes: bytes}}}
}

func deleteClaim(namespace string, n int, key string, expect uint64, last bool) state.ClaimCommand {
	c := putClaim(testClaim(namespace, n, key), expect)
	if c.Put, c.Delete = nil, []state.ClaimRef{{Namespace: namespace, Key: key}}; last {
		c.Pin = nil
	}
	return c
}

func goldenNameChargeCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 13
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-12", state.RaiseVersionCommand{Version: 12}},
		{"create-namespace", createNamespace("a")},
		{"upload", putClaim(sizedClaim("a", 1, "", 600), 0)},
		{"publish", putClaim(sizedClaim("a", 1, nameKey, 600), 4)},
		{"raise-to-13", state.RaiseVersionCommand{Version: 13}},
		{"publish-unknown-size", putClaim(sizedClaim("a", 2, nameKey, 0), 0)},
		{"pin-root", putClaim(sizedClaim("a", 2, "", 10), 7)},
		{"measure", setSize("a", 2, nameKey, 300)},
	}
}

func wantCharge(t *testing.T, p *state.Pinset, namespace string, want uint64) {
	t.Helper()
	if n, _ := p.Namespace(namespace); n.Usage.Bytes != want {
		t.Fatalf("namespace %s is charged %d bytes, want %d", namespace, n.Usage.Bytes, want)
	}
	if _, err := p.Check(t.Context(), func(problem string) { t.Error(problem) }); err != nil {
		t.Fatal(err)
	}
}

func TestPublishingAnUploadNeedsNoFurtherQuota(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	accept(t, p, state.PutNamespaceCommand{Name: "a", Mode: state.PutUpdate, Change: api.NamespaceChange{MaxBytes: new(uint64(600))}, At: epoch})
	revision := accept(t, p, putClaim(sizedClaim("a", 1, "", 600), 0))[0].Pin.Revision
	revision = accept(t, p, putClaim(sizedClaim("a", 1, nameKey, 600), revision))[0].Pin.Revision
	wantCharge(t, p, "a", 600)
	refuse(t, p, putClaim(sizedClaim("a", 1, "0123456789abcdef", 600), revision), api.CodeOverQuota, "needs 600 more")
	accept(t, p, deleteClaim("a", 1, "", revision, false))
	wantCharge(t, p, "a", 600)
}

// INV-USAGE, with the version raised at a random place in an entry.
func TestChargesOfNamesMatchARecount(t *testing.T) {
	for seed := range uint64(20) {
		rng, p := rand.New(rand.NewPCG(seed, 0)), open(t, vfs.NewMem(), "pinset")
		start := goldenNameChargeCommands()
		accept(t, p, start[0].command, start[1].command, createNamespace("a"), createNamespace("b"))
		raised := false
		for range 25 {
			var commands []command
			for _, n := range rng.Perm(3) {
				commands = append(commands, randomClaimChange(rng, p, n), setSize("a", n, nameKey, 400), setSize("b", rng.IntN(3), "", 200))
			}
			if rng.IntN(8) == 0 {
				commands, raised = slices.Insert(commands, rng.IntN(len(commands)), command(state.RaiseVersionCommand{Version: 13})), true
			}
			accept(t, p, commands...)
			for _, namespace := range []string{"a", "b"} {
				wantCharge(t, p, namespace, recountCharge(p, namespace, raised))
			}
		}
		p.Close()
	}
}

func randomClaimChange(rng *rand.Rand, p *state.Pinset, n int) command {
	pin, _, _ := p.Get(testCid(n))
	if claims := must(p.ClaimsOn(testCid(n))); len(claims) > 0 && rng.IntN(3) == 0 {
		gone := claims[rng.IntN(len(claims))]
		return deleteClaim(gone.Namespace, n, gone.ID.Key, pin.Revision, len(claims) == 1)
	}
	key := []string{"", "k", nameKey, otherNameKey}[rng.IntN(4)]
	return putClaim(sizedClaim([]string{"a", "b"}[rng.IntN(2)], n, key, 300*rng.Uint64N(3)), pin.Revision)
}

func recountCharge(p *state.Pinset, namespace string, once bool) (total uint64) {
	for n := range 3 {
		var others, named uint64
		for _, claim := range must(p.ClaimsOf(namespace, testCid(n))) {
			if once && claim.ID.IsName() {
				named = max(named, claim.Bytes)
			} else {
				others += claim.Bytes
			}
		}
		total += max(others, named)
	}
	return total
}
