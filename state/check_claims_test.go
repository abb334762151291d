package state_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// withClaimTables returns a closed pinset with data in every table of version 8.
func withClaimTables(t *testing.T) *vfs.MemFS {
	fs := vfs.NewCrashableMem()
	p := open(t, fs, "pinset")
	for _, c := range goldenCommands8() {
		propose(t, p, c.command)
	}
	checkClean(t, p)
	if err := errors.Join(p.Compact(t.Context()), p.Close()); err != nil {
		t.Fatal(err)
	}
	return fs
}

// expectProblem damages a copy of a pinset and expects Check to report a text.
func expectProblem(t *testing.T, base *vfs.MemFS, want string, damage func(*pebble.DB) error) {
	t.Helper()
	fs := cloneOf(base)
	corrupt(t, fs, damage)
	if got := problems(t, fs); !slices.ContainsFunc(got, func(problem string) bool { return strings.Contains(problem, want) }) {
		t.Errorf("want %q, got %q", want, got)
	}
}

func deleting(key []byte) func(*pebble.DB) error {
	return func(db *pebble.DB) error { return db.Delete(key, pebble.Sync) }
}

func setting(key []byte, value string) func(*pebble.DB) error {
	return func(db *pebble.DB) error { return db.Set(key, []byte(value), pebble.Sync) }
}

// editing changes the message under a key.
func editing[M proto.Message](key []byte, message M, change func(M)) func(*pebble.DB) error {
	return func(db *pebble.DB) error {
		value, _, err := layout.Get(db, key)
		err = errors.Join(err, proto.Unmarshal(value, message))
		change(message)
		return errors.Join(err, db.Set(key, must(proto.Marshal(message)), pebble.Sync))
	}
}

func TestCheckFindsEveryClaimIndexKey(t *testing.T) {
	base := withClaimTables(t)
	for _, index := range layout.ClaimIndexes {
		keys := keysWithPrefix(t, base, index.Prefix)
		if len(keys) == 0 {
			t.Errorf("the %s is empty", index.Name)
		}
		for _, key := range keys {
			expectProblem(t, base, "no key "+hex.EncodeToString(key), deleting(key))
			expectProblem(t, base, "which matches no claim", setting(append(key, 'x'), ""))
		}
		expectProblem(t, base, "which matches no claim", setting([]byte{index.Prefix, 7}, ""))
	}
}

// INV-USAGE and INV-CLAIM: Check recounts every counter and compares every claim with its pin.
func TestCheckFindsDamagedNamespaces(t *testing.T) {
	meta := func(change func(*statepb.Meta)) func(*pebble.DB) error {
		return editing(layout.KeyMeta, &statepb.Meta{}, change)
	}
	namespace := func(change func(*statepb.Namespace)) func(*pebble.DB) error {
		return editing(layout.NamespaceKey("a"), &statepb.Namespace{}, change)
	}
	pinKey, claimKey := layout.PinKey(testCid(2).Bytes()), layout.ClaimKey(testCid(2).Bytes(), layout.ClaimRef{Namespace: "a"})
	pin := func(change func(*statepb.Pin)) func(*pebble.DB) error { return editing(pinKey, &statepb.Pin{}, change) }
	base := withClaimTables(t)
	for want, damage := range map[string]func(*pebble.DB) error{
		"claims is [3], the counter says [4]":                 meta(func(m *statepb.Meta) { m.Claims++ }),
		"default namespace is [1], the counter says [2]":      meta(func(m *statepb.Meta) { m.DefaultClaims++ }),
		"claimed pins is [2], the counter says [3]":           meta(func(m *statepb.Meta) { m.ClaimedPins++ }),
		"by type is [1], the counter says [2]":                meta(func(m *statepb.Meta) { m.ForeignTypes[0]++ }),
		"by peer number is [0 1], the counter says [0 2]":     meta(func(m *statepb.Meta) { m.ForeignHolders[1]++ }),
		"have the checksum":                                   meta(func(m *statepb.Meta) { m.RecordSum++ }),
		"the audit log holds index 4":                         meta(func(m *statepb.Meta) { m.AuditFloor++ }),
		"the audit log is out of order":                       meta(func(m *statepb.Meta) { m.AuditLatest-- }),
		"has 2 claims, the counter says 3":                    namespace(func(n *statepb.Namespace) { n.Claims++ }),
		"has 1 pending claims, the counter says 2":            namespace(func(n *statepb.Namespace) { n.Pending++ }),
		"bytes, the counter says 0":                           namespace(func(n *statepb.Namespace) { n.Bytes = 0 }),
		"has 2 CIDs, the counter says 1":                      namespace(func(n *statepb.Namespace) { n.Cids-- }),
		"feed of namespace a holds index 5":                   namespace(func(n *statepb.Namespace) { n.ChangeFloor = 5 }),
		"whose pin is not marked as claimed":                  pin(func(p *statepb.Pin) { p.Claimed = false }),
		`belongs to namespace "", its claims say "a"`:         pin(func(p *statepb.Pin) { p.Namespace = nil }),
		"does not satisfy a claim of namespace a":             pin(func(p *statepb.Pin) { p.Mode = statepb.Mode_DIRECT }),
		"which is not pinned":                                 deleting(pinKey),
		"no claim on it can be found":                         deleting(claimKey),
		"cannot be read":                                      setting(claimKey, "\xff"),
		"has 2 claims but does not exist":                     deleting(layout.NamespaceKey("a")),
		"the usage of namespace a cannot be decoded":          setting(layout.UsageKey("a"), "\xff"),
		"decode token t1":                                     setting(layout.APITokenKey("t1"), "\xff"),
		"the token index by namespace does not match":         deleting(layout.TokenByScopeKey("a", "t1")),
		"is corrupt or has no namespace":                      setting(layout.NamespaceChangeKey("b", 5), ""),
		"the audit log cannot be read under key 410000000000": setting(layout.LogKey(layout.PrefixAudit, 5), "\xff"),
	} {
		expectProblem(t, base, want, damage)
	}
}

// Under a read fault, each read of version 8 and Apply give the right result or an error.
func TestReadFaultsWithClaims(t *testing.T) {
	base := withClaimTables(t)
	filter := api.PinFilter{Namespace: "a"}
	for name, read := range map[string]func(*state.Pinset) (any, error){
		"views":  func(p *state.Pinset) (any, error) { return collect(p.Pins(filter)) },
		"claims": func(p *state.Pinset) (any, error) { return p.ClaimsOf("a", testCid(1)) },
		"count":  func(p *state.Pinset) (any, error) { return p.CountClaims(t.Context(), api.PinFilter{Name: "pin 1"}) },
		"usage":  func(p *state.Pinset) (any, error) { return p.DailyUsage("a", epoch, epoch.AddDate(0, 0, 3)) },
		"apply": func(p *state.Pinset) (any, error) {
			_, err := p.Apply(100, entry{commands: []command{putClaim(testClaim("a", 2, "k"), 7), putToken("t1", "a"),
				state.TrimAuditCommand{Before: epoch.AddDate(0, 0, 1)}}}.encode())
			return p.Digests(), err
		},
	} {
		want := fmt.Sprint(must(read(open(t, cloneOf(base), "pinset"))))
		for after, reached := 0, true; reached; after++ {
			fs := faultfs.New(cloneOf(base))
			p := must(state.Open(fs, "pinset"))
			p.EmptyCache()
			fs.Set(faultfs.Plan{Kind: faultfs.Kinds[0], After: after, Seed: 1})
			got, err := read(p)
			_, hits := fs.Counts()
			fs.Heal()
			if err == nil && fmt.Sprint(got) != want {
				t.Errorf("%s, read %d: got %v, want %s", name, after, got, want)
			}
			if reached = hits > 0; after == 0 && !reached {
				t.Errorf("%s reads nothing from disk", name)
			}
			_ = p.Close() // may repeat the fault
		}
	}
}
