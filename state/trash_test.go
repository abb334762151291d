package state_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

func setTrash(namespace string, seconds uint64) state.PutNamespaceCommand {
	return state.PutNamespaceCommand{Name: namespace, Mode: state.PutUpdate, Change: api.NamespaceChange{TrashSeconds: &seconds}, At: epoch}
}

func hidden(claim api.Claim) api.Claim {
	return trash.Hide(claim, epoch.Add(time.Minute+time.Microsecond), epoch.Add(time.Hour), "user:ann")
}

// moveClaim returns the command that replaces a claim by its entry in the trash, or the reverse.
func moveClaim(from, to api.Claim, expect uint64) state.ClaimCommand {
	c := putClaim(to, expect)
	c.Delete, c.By.Namespace = []state.ClaimRef{{Namespace: from.Namespace, Key: from.ID.Key}}, trash.Owner(from.Namespace)
	if c.Action = "trash_restore"; to.Trashed != nil {
		c.Action, c.NoQuota = "unpin", true
	}
	return c
}

func goldenTrashCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 14
	upload, request, plain := sizedClaim("a", 1, "", 600), sizedClaim("a", 2, "0123456789abcdef", 300), testClaim(api.DefaultNamespace, 3, "")
	request.Options.ExpireAt = epoch.Add(48 * time.Hour)
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-14", state.RaiseVersionCommand{Version: 14}},
		{"create-namespace", createNamespace("a")},
		{"set-trash", setTrash("a", 3600)},
		{"set-default-trash", setTrash(api.DefaultNamespace, 3600)},
		{"upload", putClaim(upload, 0)},
		{"request", putClaim(request, 0)},
		{"pin-plain", state.PinCommand{Pin: testPin(3, testPeer(1)), At: epoch}},
		{"unpin-upload", moveClaim(upload, hidden(upload), 6)},
		{"unpin-request", moveClaim(request, hidden(request), 7)},
		{"unpin-plain", moveClaim(plain, hidden(plain), 8)},
		{"restore-upload", moveClaim(hidden(upload), upload, 9)},
	}
}

func goldenPendingTrashCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 15
	first, second := sizedClaim("a", 1, "", 0), sizedClaim("a", 2, "", 0)
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-15", state.RaiseVersionCommand{Version: 15}},
		{"create-namespace", createNamespace("a")},
		{"pin-first", putClaim(first, 0)},
		{"pin-second", putClaim(second, 0)},
		{"unpin-first", moveClaim(first, hidden(first), 4)},
		{"unpin-second", moveClaim(second, hidden(second), 5)},
		{"measure-first", putClaim(hidden(sizedClaim("a", 1, "", 600)), 6)},
	}
}

func TestTrashCountsTowardTheQuota(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	quota := func(bytes, pins uint64) {
		accept(t, p, state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{MaxBytes: &bytes, MaxPins: &pins}, At: epoch})
	}
	quota(600, 1)
	claim := sizedClaim("a", 1, "", 600)
	revision := accept(t, p, putClaim(claim, 0))[0].Pin.Revision
	revision = accept(t, p, moveClaim(claim, hidden(claim), revision))[0].Pin.Revision
	wantCharge(t, p, "a", 600)
	refuse(t, p, putClaim(sizedClaim("a", 2, "", 1), 0), api.CodeOverQuota, "trash ls")
	quota(0, 1)
	refuse(t, p, putClaim(sizedClaim("a", 2, "", 1), 0), api.CodeOverQuota, "1 in its trash")
	quota(599, 1)
	refuse(t, p, moveClaim(hidden(claim), claim, revision), api.CodeOverQuota, "needs 600 more")
	refuse(t, p, state.RemoveNamespaceCommand{Name: "a", At: epoch}, api.CodeConflict, "in its trash")
	quota(600, 1)
	accept(t, p, moveClaim(hidden(claim), claim, revision))
	wantCharge(t, p, "a", 600)
}

func TestTrashIsNoNamespace(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	accept(t, p, setTrash("a", 60), setTrash(api.DefaultNamespace, 60))
	if _, exists := p.Namespace(trash.Of("a")); exists || len(p.Namespaces()) != 3 {
		t.Errorf("the namespaces are %+v", p.Namespaces())
	}
	pending, misplaced, mixed := hidden(sizedClaim(api.DefaultNamespace, 1, "", 0)), hidden(sizedClaim("a", 1, "", 1)), setTrash(api.DefaultNamespace, 1)
	misplaced.Namespace, mixed.Change.MaxPins = "a", new(uint64(1))
	refuse(t, p, putClaim(pending, 0), api.CodeInvalid, "cannot be pending")
	refuse(t, p, putClaim(misplaced, 0), api.CodeInvalid, "if and only if")
	refuse(t, p, putClaim(testClaim(trash.Of("a"), 1, ""), 0), api.CodeNotFound, "does not exist")
	refuse(t, p, putClaim(hidden(testClaim("c", 1, "")), 0), api.CodeNotFound, "does not exist")
	refuse(t, p, putToken("t", trash.Of("a")), api.CodeNotFound, "does not exist")
	refuse(t, p, mixed, api.CodeInvalid, "has no quota")
	accept(t, p, state.RemoveNamespaceCommand{Name: "a", At: epoch}, createNamespace("a"))
	if again, _ := p.Namespace("a"); again.Trash != (api.Trash{}) {
		t.Errorf("a new namespace inherits the trash %+v", again.Trash)
	}
}

// INV-TRASH and INV-USAGE: under random pins, unpins, restores and purges, the counters match a recount,
// and listings show only the claims outside the trash.
func TestTrashMatchesARecount(t *testing.T) {
	const cids = 4
	for seed := range uint64(10) {
		rng, p := rand.New(rand.NewPCG(seed, 14)), withNamespaces(t, vfs.NewMem())
		for range 30 {
			var commands []command
			for n := range cids {
				commands = append(commands, randomTrashChange(rng, p, n))
			}
			accept(t, p, commands...)
			var all []api.Claim
			for n := range cids {
				all = append(all, must(p.ClaimsOn(testCid(n)))...)
			}
			checkTrash(t, p, all)
		}
		p.Close()
	}
}

func randomTrashChange(rng *rand.Rand, p *state.Pinset, n int) command {
	pin, _, _ := p.Get(testCid(n))
	claims := must(p.ClaimsOn(testCid(n)))
	if len(claims) == 0 || rng.IntN(5) == 0 {
		namespace := []string{"a", "b", api.DefaultNamespace}[rng.IntN(3)]
		claim := sizedClaim(namespace, n, []string{"", "k"}[rng.IntN(2)], 1+rng.Uint64N(900))
		claim.Pending = namespace != api.DefaultNamespace && rng.IntN(3) == 0
		return putClaim(claim, pin.Revision)
	}
	switch claim := claims[rng.IntN(len(claims))]; {
	case claim.Trashed == nil:
		return moveClaim(claim, hidden(claim), pin.Revision)
	case rng.IntN(3) == 0:
		return moveClaim(claim, trash.Original(claim), pin.Revision)
	default:
		return deleteClaim(claim.Namespace, n, claim.ID.Key, pin.Revision, len(claims) == 1)
	}
}

func checkTrash(t *testing.T, p *state.Pinset, all []api.Claim) {
	t.Helper()
	for _, n := range p.Namespaces() {
		var want api.Trash
		var bytes, pending uint64
		for _, claim := range all {
			if trash.Owner(claim.Namespace) == n.Name && n.Name != api.DefaultNamespace {
				bytes += claim.Bytes
				if claim.Pending {
					pending++
				}
			}
			if claim.Namespace == trash.Of(n.Name) {
				want.Pins, want.Bytes = want.Pins+1, want.Bytes+claim.Bytes
			}
		}
		same(t, "the trash of "+n.Name, n.Trash, want)
		same(t, "the pending claims of "+n.Name, n.Usage.Pending, pending)
		wantCharge(t, p, n.Name, bytes)
	}
	for _, namespace := range []string{"a", "b", api.DefaultNamespace, api.AllNamespaces} {
		want := map[api.Cid]bool{}
		for _, claim := range all {
			if claim.Namespace == namespace || namespace == api.AllNamespaces && claim.Trashed == nil {
				want[claim.ID.Cid] = true
			}
		}
		for _, filter := range []api.PinFilter{{Namespace: namespace}, {Namespace: namespace, Peer: testPeer(1)}} {
			got := map[api.Cid]bool{}
			for pin, err := range p.Pins(filter) {
				got[must(pin, err).Cid] = !trash.Is(pin.Namespace)
			}
			same(t, "the pins of "+namespace, got, want)
			same(t, "the count of "+namespace, must(p.Count(t.Context(), filter)), uint64(len(want)))
		}
	}
}
