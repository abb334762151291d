package state_test

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// testClaim returns a complete claim that testPin(n, testPeer(1)) satisfies.
func testClaim(namespace string, n int, key string) api.Claim {
	pin := testPin(n, testPeer(1))
	return api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: pin.Cid, Key: key}, Options: pin.PinOptions,
		Created: epoch.Add(time.Duration(n) * time.Microsecond)}
}

func putClaim(claim api.Claim, expect uint64) state.ClaimCommand {
	pin := testPin(0, testPeer(1))
	pin.Cid = claim.ID.Cid
	return state.ClaimCommand{Cid: pin.Cid.Cid, Pin: &pin, Expect: expect, Put: []api.Claim{claim}, Action: "pin",
		By: api.Caller{Namespace: claim.Namespace}, At: epoch}
}

func createNamespace(name string) state.PutNamespaceCommand {
	return state.PutNamespaceCommand{Name: name, Mode: state.PutCreate, At: epoch}
}

func putToken(id, namespace string) state.PutAPITokenCommand {
	return state.PutAPITokenCommand{Token: api.StoredToken{Token: api.Token{ID: id, Namespace: namespace}}, At: epoch}
}

// withNamespaces returns a pinset of the newest version with the namespaces a and b.
func withNamespaces(t *testing.T, fs vfs.FS) *state.Pinset {
	t.Helper()
	p := open(t, fs, "pinset")
	enableNewest(t, p)
	accept(t, p, createNamespace("a"), createNamespace("b"))
	return p
}

// propose applies commands as the next log entry.
func propose(t testing.TB, p *state.Pinset, commands ...command) []answer {
	t.Helper()
	return apply(t, p, p.Applied()+1, entry{commands: commands}.encode()...)
}

// accept is like propose for commands that must succeed.
func accept(t testing.TB, p *state.Pinset, commands ...command) []answer {
	t.Helper()
	results := propose(t, p, commands...)
	for i, result := range results {
		if result.Err != nil {
			t.Fatalf("%+v: %v", commands[i], result.Err)
		}
	}
	return results
}

// refuse expects a command to fail with a code and a text, and to change nothing.
func refuse(t *testing.T, p *state.Pinset, c command, want api.Code, text string) {
	t.Helper()
	before := mustHash(t, p)
	if err := propose(t, p, c)[0].Err; code(err) != want || !strings.Contains(err.Message, text) {
		t.Errorf("%+v: %v, want %s with %q", c, err, want, text)
	}
	if mustHash(t, p) != before {
		t.Errorf("%+v was refused but changed the pinset", c)
	}
}

// INV-CLAIM: no command removes or weakens a pin below a claim on it.
func TestClaimKeepsItsPin(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	plain := accept(t, p, state.PinCommand{Pin: testPin(1, testPeer(1)), At: epoch})[0].Pin
	pin := accept(t, p, putClaim(testClaim("a", 1, ""), plain.Revision))[0].Pin
	same(t, "the plain pin became a claim", must(p.ClaimsOn(testCid(1))), []api.Claim{state.PlainClaim(plain), testClaim("a", 1, "")})

	own := []state.ClaimRef{{Namespace: api.DefaultNamespace}}
	refuse(t, p, state.UnpinCommand{Cid: testCid(1), Expect: pin.Revision}, api.CodeConflict, "has claims")
	refuse(t, p, state.ClaimCommand{Cid: testCid(1), Expect: pin.Revision, Delete: own}, api.CodeInvalid, "claims on it remain")
	for option, weaken := range map[string]func(*api.Pin){
		"mode":        func(p *api.Pin) { p.Mode = api.ModeDirect },
		"expiry":      func(p *api.Pin) { p.ExpireAt = epoch },
		"replication": func(p *api.Pin) { p.ReplicationFactorMax = 0 },
	} {
		weak := pin
		weaken(&weak)
		refuse(t, p, state.PinCommand{Pin: weak, Expect: pin.Revision}, api.CodeInvalid, option)
		refuse(t, p, state.ClaimCommand{Cid: testCid(1), Pin: &weak, Expect: pin.Revision, Delete: own}, api.CodeInvalid, option)
	}
	pin = accept(t, p, state.ClaimCommand{Cid: testCid(1), Pin: &pin, Expect: pin.Revision, Delete: own})[0].Pin
	moved := accept(t, p, state.PinCommand{Pin: testPin(1, testPeer(1)), Expect: pin.Revision, At: epoch})[0].Pin
	if !moved.Claimed || moved.Namespace != "a" {
		t.Errorf("after a move: %+v", moved)
	}
	checkClean(t, p)
}

func TestQuotaErrorsGiveTheFigures(t *testing.T) {
	sized := func(n int, bytes uint64, pending bool) state.ClaimCommand {
		claim := testClaim("a", n, "")
		claim.Bytes, claim.Pending = bytes, pending
		return putClaim(claim, 0)
	}
	for text, c := range map[string]struct {
		change api.NamespaceChange
		claim  state.ClaimCommand
	}{
		"has 1 pins, and its quota is 1":                             {api.NamespaceChange{MaxPins: new(uint64(1))}, sized(2, 0, false)},
		"has 1 unfinished pins, and its quota is 1":                  {api.NamespaceChange{MaxPending: new(uint64(1))}, sized(2, 0, true)},
		"uses 60 of its quota of 100 bytes, and this pin needs 41 m": {api.NamespaceChange{MaxBytes: new(uint64(100))}, sized(2, 41, false)},
		"uses 60 of its quota of 60 bytes; ":                         {api.NamespaceChange{MaxBytes: new(uint64(60))}, sized(2, 0, true)},
	} {
		p := withNamespaces(t, vfs.NewMem())
		accept(t, p, sized(1, 60, true), state.PutNamespaceCommand{Name: "a", Change: c.change})
		refuse(t, p, c.claim, api.CodeOverQuota, text)
		again := sized(1, 60, true)
		again.Expect, c.claim.NoQuota = p.Applied()-1, true
		accept(t, p, c.claim, again) // a namespace over its quota can still rewrite a claim
	}
}

// INV-USAGE: sizes near 2^64 neither wrap the counter nor the byte-hours.
func TestUsageOfHugeSizes(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	first, second, third := testClaim("a", 1, ""), testClaim("a", 2, ""), testClaim("a", 3, "")
	first.Bytes, second.Pending, third.Bytes = 100<<50, true, 1
	accept(t, p, putClaim(first, 0), putClaim(second, 0))
	midnight := epoch.Add(38 * time.Hour)
	accept(t, p, state.SetSizesCommand{At: midnight, Sizes: []state.ClaimSize{{Namespace: "a", ID: second.ID, Bytes: math.MaxUint64}}})
	refuse(t, p, putClaim(third, 0), api.CodeInvalid, "cannot count")
	same(t, "days", must(p.DailyUsage("a", time.Time{}, midnight.Add(2*time.Hour))), []api.DailyUsage{
		{Day: "2026-11-21", ByteHours: 14 * 100 << 50}, {Day: "2026-11-22", ByteHours: 24 * 100 << 50}, {Day: "2026-11-23", ByteHours: math.MaxUint64}})
	same(t, "one day", len(must(p.DailyUsage("a", midnight, midnight))), 1)
	checkClean(t, p)
}

func TestInvalidNamespaceCommands(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	for _, name := range []string{"", "*", "a\x00b", "-a", "A", "a.b", strings.Repeat("a", 64)} {
		refuse(t, p, createNamespace(name), api.CodeInvalid, "invalid namespace name")
	}
	refuse(t, p, state.PutNamespaceCommand{Name: "c", Mode: state.PutImport, Days: []api.DailyUsage{{Day: "yesterday"}}}, api.CodeInvalid, "invalid date")
	refuse(t, p, putToken("", "a"), api.CodeInvalid, "needs an ID")
	refuse(t, p, state.AuditCommand{}, api.CodeInvalid, "needs an action")
	refuse(t, p, state.ClaimCommand{}, api.CodeInvalid, "invalid CID")
	twice := putClaim(testClaim("a", 1, ""), 0)
	twice.Put = append(twice.Put, twice.Put[0])
	refuse(t, p, twice, api.CodeInvalid, "twice")
	if _, err := p.DailyUsage("c", epoch, epoch); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("usage of an unknown namespace: %v", err)
	}
	if _, err := p.CountClaims(t.Context(), api.PinFilter{Namespace: api.AllNamespaces}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("claims of all namespaces: %v", err)
	}
}

// Of several requests for a single-use token one succeeds, and so do its retries (INV-ONCE).
func TestTokenIsRedeemedOnce(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	put := putToken("u", "a")
	put.Token.Hash[0], put.Token.ExpiresAt, put.Token.Upload = 1, epoch, &api.UploadGrant{MaxBytes: 9, Query: "name=x", Parent: "t"}
	accept(t, p, put)
	got, found, err := p.APIToken("u")
	if err != nil || !found || got.Token != put.Token.Token || got.Hash != put.Token.Hash || *got.Upload != *put.Token.Upload {
		t.Errorf("stored token: %+v, %v, %v", got, found, err)
	}
	first := state.RemoveAPITokenCommand{ID: "u", RequestID: "1"}
	accept(t, p, first)
	refuse(t, p, state.RemoveAPITokenCommand{ID: "u", RequestID: "2"}, api.CodeNotFound, "no token")
	same(t, "retry", accept(t, p, first)[0].Repeat, true)
}

// A quiet namespace keeps its place in the feed however much the others write.
func TestNamespaceFeedIsTrimmed(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	p.SetLimits(100, 10, 3, 10) // too small to keep any trimmed change
	seen := accept(t, p, putClaim(testClaim("a", 0, ""), 0))[0].Index
	for n := 1; n < 10; n++ {
		accept(t, p, putClaim(testClaim("b", n, ""), 0))
	}
	last := accept(t, p, putClaim(testClaim("a", 10, ""), 0))[0].Index
	same(t, "feed", must(p.NamespaceChanges("a", seen, 100)), []api.Change{{Index: last, Cid: api.NewCid(testCid(10))}})
	same(t, "changes of the default namespace", len(must(p.NamespaceChanges(api.DefaultNamespace, 0, 100))), 0)
	for name, since := range map[string]uint64{"a": seen - 1, "b": seen, api.AllNamespaces: seen} {
		if _, err := p.NamespaceChanges(name, since, 100); api.CodeOf(err) != api.CodeGone {
			t.Errorf("trimmed changes of %s: %v", name, err)
		}
	}
	checkClean(t, p)
}

func TestRetriedClaimHasTheSameView(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	older, newer := testClaim("a", 1, "1"), testClaim("a", 1, "2")
	newer.Options.Mode = api.ModeDirect
	c := putClaim(newer, accept(t, p, putClaim(older, 0))[0].Index)
	c.RequestID = "request"
	first := accept(t, p, c)[0]
	c.Put[0].ID.Key = "3"
	retry := accept(t, p, c)[0]
	if same(t, "view", retry.View, first.View); !retry.Repeat || retry.Claim.ID.Key != "2" || retry.View.Mode != api.ModeRecursive {
		t.Errorf("retry: %+v", retry)
	}
}

// A release without version 8 opens a pinset until that version is enabled, and refuses it afterwards.
func TestOlderReleaseRefusesNamespaces(t *testing.T) {
	for version, want := range map[uint32]api.Code{7: "", 8: api.CodeInvalid} {
		fs, founder := vfs.NewMem(), testMember(1)
		founder.CommandVersion = state.CommandVersion
		p := open(t, fs, "pinset")
		accept(t, p, state.InitClusterCommand{ClusterID: "c", Member: founder}, state.RaiseVersionCommand{Version: version})
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		p, err := state.OpenKnowing(fs, "pinset", 7)
		if err == nil {
			err = p.Close()
		}
		if (err == nil) != (want == "") || err != nil && api.CodeOf(err) != want {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

// An unknown field is fatal in every message of a version 8 command.
func TestUnknownFieldsInNamespaceCommands(t *testing.T) {
	for _, c := range append(goldenCommands8(), goldenCommands9()...) {
		decoded := &statepb.Command{}
		if err := proto.Unmarshal(c.command.Encode(), decoded); err != nil {
			t.Fatal(err)
		}
		_ = protorange.Range(decoded.ProtoReflect(), func(at protopath.Values) error {
			if m, ok := at.Index(-1).Value.Interface().(protoreflect.Message); ok {
				m.SetUnknown([]byte{0x9a, 0x06, 0x00})
				if err := state.Decode(must(proto.Marshal(decoded))); err == nil || !strings.Contains(err.Error(), "unknown field") {
					t.Errorf("%s, %s: %v", c.name, at.Path, err)
				}
				m.SetUnknown(nil)
			}
			return nil
		})
	}
}

// Hash and digest change with every kind of record.
func TestHashAndDigestCoverNamespaces(t *testing.T) {
	pending := testClaim("a", 1, "")
	pending.Pending = true
	seen := map[any]bool{}
	for _, c := range []command{
		state.SetSizesCommand{}, // changes nothing
		state.SetSizesCommand{Sizes: []state.ClaimSize{{Namespace: "a", ID: pending.ID, Bytes: 1}}},
		state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{MaxRate: new(uint32(1))}},
		state.PutNamespaceCommand{Name: "a", Mode: state.PutImport, Days: []api.DailyUsage{{Day: "2026-11-01", ByteHours: 1}}},
		state.PutNamespaceCommand{Name: "a", Mode: state.PutImport, Days: []api.DailyUsage{{Day: "2026-11-01", ByteHours: 2}}},
		putToken("t", "a"),
		state.PutAPITokenCommand{Token: api.StoredToken{Hash: [32]byte{1}, Token: putToken("t", "a").Token.Token}, At: epoch},
		state.AuditCommand{Action: "one"},
		state.AuditCommand{Action: "two"},
		state.TrimAuditCommand{Before: epoch.Add(time.Hour)},
	} {
		p := withNamespaces(t, vfs.NewMem())
		accept(t, p, putClaim(pending, 0), c)
		hash, digest := mustHash(t, p), p.Digests()[0].Sum
		if seen[hash] || seen[digest] {
			t.Errorf("%+v does not show: hash %v, digest %v", c, seen[hash], seen[digest])
		}
		seen[hash], seen[digest] = true, true
	}
}

func TestAuditStopsWithContext(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var last error
	for _, last = range p.Audit(ctx, api.AuditQuery{Token: "none"}) {
	}
	if !errors.Is(last, context.Canceled) {
		t.Error(last)
	}
}

func TestCompleteAuditFailsOnceRecordsHaveExpired(t *testing.T) {
	p, query := withNamespaces(t, vfs.NewMem()), api.AuditQuery{Complete: true}
	accept(t, p, state.AuditCommand{Action: "one", At: epoch})
	read := func() (err error) {
		for _, err = range p.Audit(t.Context(), query) {
		}
		return err
	}
	must(0, read())
	accept(t, p, state.TrimAuditCommand{Before: epoch.Add(time.Hour)})
	if err := read(); api.CodeOf(err) != api.CodeGone {
		t.Errorf("got %v", err)
	}
}
