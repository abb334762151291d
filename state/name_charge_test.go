package state_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

const nameKey, otherNameKey = "name0123456789abcdef01234567", "name76543210fedcba9876543210"

const followKey, otherFollowKey = "follow0123456789abcdef0123", "follow3210fedcba9876543210"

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

func goldenTrashChargeCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 18
	first, second := sizedClaim("a", 1, "", 600), sizedClaim("a", 2, "", 300)
	allow := func(name, codes string) command {
		return state.PutNamespaceCommand{Name: name, Change: api.NamespaceChange{ErasureAllowed: &codes}, At: epoch}
	}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-17", state.RaiseVersionCommand{Version: 17}},
		{"create-namespace", createNamespace("a")},
		{"upload", putClaim(first, 0)},
		{"publish", putClaim(sizedClaim("a", 1, nameKey, 600), 4)},
		{"unpin", moveClaim(first, hidden(first), 5)},
		{"raise-to-18", state.RaiseVersionCommand{Version: 18}},
		{"upload-second", putClaim(second, 0)},
		{"unpin-second", moveClaim(second, hidden(second), 8)},
		{"publish-unknown-size", putClaim(sizedClaim("a", 2, nameKey, 0), 9)},
		{"measure", setSize("a", 2, nameKey, 300)},
		{"allow-codes", allow("a", "2+1,4+2")},
		{"allow-none-in-default", allow(api.DefaultNamespace, "none")},
		{"allow-any", allow("a", "any")},
	}
}

// goldenSiteCommands covers the charge for follows, and the records that are removed with their namespace.
func goldenSiteCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 18
	record := func(namespace, kind string) command {
		return putRecord(namespace, "one", 0, func(c *state.RecordCommand) { c.Key.Kind = kind })
	}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-17", state.RaiseVersionCommand{Version: 17}},
		{"create-namespace", createNamespace("a")},
		{"upload", putClaim(sizedClaim("a", 1, "", 600), 0)},
		{"follow", putClaim(sizedClaim("a", 1, followKey, 600), 4)},
		{"create-empty-namespace", createNamespace("b")},
		{"origins", record("b", "settings")},
		{"offline", record("b", "sites_offline")},
		{"traffic", record("b", "traffic")},
		{"remove-at-17", state.RemoveNamespaceCommand{Name: "b", At: epoch}},
		{"raise-to-18", state.RaiseVersionCommand{Version: 18}},
		{"follow-again", putClaim(sizedClaim("a", 1, otherFollowKey, 600), 5)},
		{"remove-at-18", state.RemoveNamespaceCommand{Name: "b", At: epoch}},
		{"create-other-namespace", createNamespace("c")},
		{"other-record", record("c", "follow")},
		{"remove-with-other-record", state.RemoveNamespaceCommand{Name: "c", At: epoch}},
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

func TestFollowingAnUploadNeedsNoFurtherQuota(t *testing.T) {
	p, revision := withNamespaces(t, vfs.NewMem()), uint64(0)
	accept(t, p, state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{MaxBytes: new(uint64(600))}, At: epoch})
	for _, key := range []string{"", nameKey, followKey, otherFollowKey} {
		revision = accept(t, p, putClaim(sizedClaim("a", 1, key, 600), revision))[0].Pin.Revision
		wantCharge(t, p, "a", 600)
	}
	for _, key := range []string{"follow", followKey + "0", "entry0123456789abcdef"} {
		refuse(t, p, putClaim(sizedClaim("a", 1, key, 600), revision), api.CodeOverQuota, "needs 600 more")
	}
	refuse(t, p, putClaim(sizedClaim("a", 2, followKey, 600), 0), api.CodeOverQuota, "needs 600 more")
	revision = accept(t, p, putClaim(sizedClaim("b", 1, followKey, 600), revision))[0].Pin.Revision
	wantCharge(t, p, "b", 600)
	for _, key := range []string{"", nameKey, followKey} { // the last follow pays
		revision = accept(t, p, deleteClaim("a", 1, key, revision, false))[0].Pin.Revision
		wantCharge(t, p, "a", 600)
	}
	accept(t, p, deleteClaim("a", 1, otherFollowKey, revision, false))
	wantCharge(t, p, "a", 0)
}

func TestTrashPaysForTheTargetOfAName(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	quota := func(bytes uint64) {
		accept(t, p, state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{MaxBytes: &bytes}, At: epoch})
	}
	upload, name, revision := sizedClaim("a", 1, "", 600), sizedClaim("a", 1, nameKey, 600), uint64(0)
	step := func(c state.ClaimCommand, trashed uint64) {
		t.Helper()
		c.Expect = revision
		revision = accept(t, p, c)[0].Pin.Revision
		wantCharge(t, p, "a", 600)
		n, _ := p.Namespace("a")
		same(t, "bytes in the trash", n.Trash.Bytes, trashed)
	}
	quota(600)
	step(putClaim(upload, 0), 0)
	step(moveClaim(upload, hidden(upload), 0), 600)
	step(putClaim(name, 0), 600)
	refuse(t, p, putClaim(sizedClaim("a", 1, "0123456789abcdef", 600), revision), api.CodeOverQuota, "needs 600 more")
	quota(599) // the name keeps the content anyway, so a restore needs no more
	step(moveClaim(hidden(upload), upload, 0), 0)
	step(moveClaim(upload, hidden(upload), 0), 600)
	step(deleteClaim("a", 1, nameKey, 0, false), 600)
	refuse(t, p, moveClaim(hidden(upload), upload, revision), api.CodeOverQuota, "needs 600 more")
	step(putClaim(name, 0), 600)
	step(deleteClaim(trash.Of("a"), 1, "", 0, false), 0)
}

// INV-USAGE, with the version raised at a random place in an entry.
func TestChargesOfNamesMatchARecount(t *testing.T) {
	for seed := range uint64(36) {
		rng, p := rand.New(rand.NewPCG(seed, 0)), open(t, vfs.NewMem(), "pinset")
		versions := [][2]uint32{{12, 13}, {12, 18}, {17, 18}, {17, 18}}[seed%4]
		version := versions[0]
		accept(t, p, goldenTrashChargeCommands()[0].command, state.RaiseVersionCommand{Version: version}, createNamespace("a"), createNamespace("b"))
		for range 25 {
			var commands []command
			for _, n := range rng.Perm(3) {
				commands = append(commands, randomClaimChange(rng, p, n, version), setSize("a", n, nameKey, 400), setSize("a", n, followKey, 500),
					setSize("b", rng.IntN(3), "", 200))
			}
			if rng.IntN(8) == 0 {
				version = versions[1]
				commands = slices.Insert(commands, rng.IntN(len(commands)), command(state.RaiseVersionCommand{Version: version}))
			}
			accept(t, p, commands...)
			for _, namespace := range []string{"a", "b"} {
				wantCharge(t, p, namespace, recountCharge(p, namespace, version))
			}
		}
		p.Close()
	}
}

func randomClaimChange(rng *rand.Rand, p *state.Pinset, n int, version uint32) command {
	pin, _, _ := p.Get(testCid(n))
	if claims := must(p.ClaimsOn(testCid(n))); len(claims) > 0 && rng.IntN(2) == 0 {
		switch claim := claims[rng.IntN(len(claims))]; {
		case version < api.PendingTrashSince || claim.ID.IsName() || rng.IntN(4) == 0:
			return deleteClaim(claim.Namespace, n, claim.ID.Key, pin.Revision, len(claims) == 1)
		case claim.Trashed == nil:
			return moveClaim(claim, hidden(claim), pin.Revision)
		default:
			return moveClaim(claim, trash.Original(claim), pin.Revision)
		}
	}
	key := []string{"", "k", nameKey, otherNameKey, followKey, otherFollowKey}[rng.IntN(6)]
	return putClaim(sizedClaim([]string{"a", "b"}[rng.IntN(2)], n, key, 300*rng.Uint64N(3)), pin.Revision)
}

func recountCharge(p *state.Pinset, namespace string, version uint32) (total uint64) {
	for n := range 3 {
		var others, named uint64
		for _, claim := range must(p.ClaimsOf(namespace, testCid(n))) {
			if version >= 13 && claim.ID.IsName() || version >= 18 && (claim.ID.Key == followKey || claim.ID.Key == otherFollowKey) {
				named = max(named, claim.Bytes)
			} else {
				others += claim.Bytes
			}
		}
		for _, entry := range must(p.ClaimsOf(trash.Of(namespace), testCid(n))) {
			if version >= 18 {
				others += entry.Bytes
			} else {
				total += entry.Bytes
			}
		}
		total += max(others, named)
	}
	return total
}
