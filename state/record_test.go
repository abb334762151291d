package state_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

func putRecord(namespace, name string, expect uint64, edits ...func(*state.RecordCommand)) state.RecordCommand {
	c := state.RecordCommand{At: epoch, RecordChange: state.RecordChange{
		Key: state.RecordKey{Kind: "note", Namespace: namespace, Name: name}, Expect: expect, Value: `{"n":1}`}}
	for _, edit := range edits {
		edit(&c)
	}
	return c
}

func asRemoval(c *state.RecordCommand) { c.Remove, c.Value = true, "" }

func withSecret(c *state.RecordCommand) {
	c.Secret, c.Limit, c.Action, c.By, c.RequestID = state.Secret("hunter2"), 1, "note_put", api.Caller{User: "ann"}, c.Key.Name
}

func unclaiming(revision uint64) func(*state.RecordCommand) {
	return func(c *state.RecordCommand) {
		c.Unclaim = &state.ClaimCommand{Cid: testCid(1), Expect: revision, Delete: []state.ClaimRef{{Namespace: "a", Key: "note"}}, Action: "migrate", At: epoch}
	}
}

func goldenRecordCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 11
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 11}},
		{"create-namespace", createNamespace("a")},
		{"claim", putClaim(testClaim("a", 1, "note"), 0)},
		{"put", putRecord("a", "one", 0, withSecret)},
		{"put-repeated", putRecord("a", "one", 0, withSecret)},
		{"put-over-limit", putRecord("a", "two", 0, withSecret)},
		{"put-conflict", putRecord("a", "one", 0)},
		{"replace", putRecord("a", "one", 1)},
		{"put-cluster-wide", putRecord("", "one", 0)},
		{"put-and-unclaim", putRecord("a", "moved", 0, unclaiming(4))},
		{"remove", putRecord("a", "moved", 4, asRemoval)},
		{"create-other-namespace", createNamespace("b")},
		{"put-in-other-namespace", putRecord("b", "one", 0)},
		{"remove-other-namespace", state.RemoveNamespaceCommand{Name: "b", At: epoch}},
	}
}

func TestRecordRefusals(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	accept(t, p, putRecord("a", "one", 0, withSecret))
	for _, name := range []string{"", "a\x00b", "a\nb", "\xff", strings.Repeat("n", 1025)} {
		refuse(t, p, putRecord("a", name, 0), api.CodeInvalid, "invalid note name")
	}
	for _, kind := range []string{"", "Note", "a\x00b", strings.Repeat("k", 33)} {
		refuse(t, p, putRecord("a", "two", 0, func(c *state.RecordCommand) { c.Key.Kind = kind }), api.CodeInvalid, "kind")
	}
	largest := func(c *state.RecordCommand) { c.Value = strings.Repeat("v", state.MaxRecordBytes) }
	refuse(t, p, putRecord("a", "one", 1, largest), api.CodeTooLarge, "too large") // with the secret that it keeps
	refuse(t, p, putRecord("a", "one", 1, func(c *state.RecordCommand) { c.Value = "\xff" }), api.CodeInvalid, "UTF-8")
	refuse(t, p, putRecord("a", "one", 1, withSecret, asRemoval), api.CodeInvalid, "already used")
	refuse(t, p, putRecord(api.AllNamespaces, "one", 0), api.CodeInvalid, "namespace")
	refuse(t, p, putRecord("c", "one", 0), api.CodeNotFound, "does not exist")
	accept(t, p, putRecord("a", "two", 0, largest))
}

func TestNamespaceWithRecordsIsNotRemoved(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	accept(t, p, putRecord("a", "one", 0), putRecord("b", "one", 0))
	refuse(t, p, state.RemoveNamespaceCommand{Name: "a"}, api.CodeConflict, "still has note records")
	accept(t, p, putRecord("a", "one", 1, asRemoval), state.RemoveNamespaceCommand{Name: "a"})
	checkClean(t, p)
}

// INV-RECORD
func TestRecordReplacesItsClaimAtomically(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	accept(t, p, putClaim(testClaim("a", 1, "note"), 0))
	revision := p.Applied()
	count := func() [2]int { return [2]int{len(must(p.ClaimsOn(testCid(1)))), len(listed(t, p.Records("", "a")))} }
	refuse(t, p, putRecord("a", "one", 0, unclaiming(revision-1)), api.CodeConflict, "")
	refuse(t, p, putRecord("a", "one", 9, unclaiming(revision)), api.CodeConflict, "")
	same(t, "claims and records after refusals", count(), [2]int{1, 0})
	move := putRecord("a", "one", 0, unclaiming(revision))
	accept(t, p, move)
	same(t, "claims and records", count(), [2]int{0, 1})
	accept(t, p, putRecord("a", "one", 1, asRemoval))
	refuse(t, p, move, api.CodeConflict, "another request") // as from a deposed leader
	same(t, "claims and records after the removal", count(), [2]int{0, 0})
	checkClean(t, p)
}

func TestRecordSecretIsHidden(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	put := putRecord("a", "one", 0, withSecret)
	accept(t, p, put, putRecord("a", "one", 1))
	record, secret, err := p.RecordSecret(put.Key)
	if err != nil || string(secret) != "hunter2" || !record.HasSecret {
		t.Fatalf("an update lost the secret: %+v, %v", record, err)
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "%s %[1]x %+v %+v %+v", secret, put, listed(t, p.Records("", "a")), listed(t, p.Audit(t.Context(), api.AuditQuery{Namespace: "a"})))
	slog.New(slog.NewTextHandler(&out, nil)).Info("", "secret", secret, "command", put)
	slog.New(slog.NewJSONHandler(&out, nil)).Info("", "secret", secret, "command", put)
	for _, form := range []string{"hunter2", "68756e74", "aHVudGVy", "104 117 110"} {
		if strings.Contains(out.String(), form) {
			t.Errorf("%q shows in %s", form, &out)
		}
	}
}

func TestHashAndDigestCoverRecords(t *testing.T) {
	hashes, digests := map[string]bool{}, map[uint64]bool{}
	for _, c := range []state.RecordCommand{putRecord("a", "one", 0), putRecord("", "one", 0), putRecord("a", "two", 0),
		putRecord("a", "one", 0, func(c *state.RecordCommand) { c.Value = "2" }),
		putRecord("a", "one", 0, func(c *state.RecordCommand) { c.Secret = state.Secret("s") })} {
		p := withNamespaces(t, vfs.NewMem())
		accept(t, p, c)
		hashes[mustHash(t, p)], digests[p.Digests()[0].Sum] = true, true
	}
	same(t, "distinct hashes and digests", [2]int{len(hashes), len(digests)}, [2]int{5, 5})
}

func TestCheckFindsDamagedRecords(t *testing.T) {
	fs := vfs.NewCrashableMem()
	p := withNamespaces(t, fs)
	accept(t, p, putRecord("a", "one", 0))
	same(t, "flush", p.Flush(), nil)
	same(t, "close", p.Close(), nil)
	key := layout.RecordKey("note", "a", "one")
	expectProblem(t, fs, "is off by 1", deleting(key))
	expectProblem(t, fs, "is off by -1", deleting(layout.RecordCountKey("a", "note")))
	expectProblem(t, fs, "the latest is 0", deleting(layout.RecordKindKey("note")))
	expectProblem(t, fs, "cannot be read", setting(key, "\xff"))
	expectProblem(t, fs, "have the checksum", setting(key, "\x18\x01"))
	expectProblem(t, fs, "does not exist", setting(layout.RecordKey("note", "gone", "one"), "\x18\x01"))
}

// recordModel predicts the table of records.
type recordModel struct {
	records  map[state.RecordKey]state.Record
	revision uint64
}

func (m *recordModel) apply(c state.RecordCommand) api.Code {
	count := 0
	for key := range m.records {
		if key.Kind == c.Key.Kind && key.Namespace == c.Key.Namespace {
			count++
		}
	}
	switch old, exists := m.records[c.Key]; {
	case old.Revision != c.Expect:
		return api.CodeConflict
	case !exists && c.Remove:
		return api.CodeNotFound
	case !exists && count >= int(c.Limit):
		return api.CodeOverQuota
	}
	m.revision++
	if m.records[c.Key] = (state.Record{RecordKey: c.Key, Value: c.Value, Revision: m.revision}); c.Remove {
		delete(m.records, c.Key)
	}
	return ""
}

// inUse returns the outcome of removing a namespace, which is also that of creating it again.
func (m *recordModel) inUse(namespace string) api.Code {
	for key := range m.records {
		if key.Namespace == namespace {
			return api.CodeConflict
		}
	}
	return ""
}

func TestRecordsMatchTheirModel(t *testing.T) {
	random, model := rand.New(rand.NewPCG(11, 0)), recordModel{records: map[state.RecordKey]state.Record{}}
	pick := func(of ...string) string { return of[random.IntN(len(of))] }
	p := withNamespaces(t, vfs.NewMem())
	for round := range 200 {
		var entry []command
		var want []api.Code
		for range 1 + random.IntN(12) {
			if random.IntN(40) == 0 {
				outcome := model.inUse("a")
				entry, want = append(entry, state.RemoveNamespaceCommand{Name: "a", At: epoch}, createNamespace("a")), append(want, outcome, outcome)
			}
			c := putRecord(pick("", "a", "b", "default"), pick("a", "ab", "b"), 0)
			c.Key.Kind, c.Value, c.Limit, c.Remove = pick("a", "ab"), pick("", "1", "2"), 2, random.IntN(4) == 0
			c.Expect = model.records[c.Key].Revision - random.Uint64N(6)/5
			entry, want = append(entry, c), append(want, model.apply(c))
		}
		for i, result := range propose(t, p, entry...) {
			same(t, fmt.Sprintf("round %d, %+v", round, entry[i]), code(result.Err), want[i])
		}
		if snapshot := fmt.Sprint("snapshot", round); round%50 == 49 {
			same(t, "checkpoint", p.Checkpoint(snapshot), nil)
			same(t, "restore", p.Restore(snapshot), nil)
		}
		kind, namespace := pick("", "a", "ab"), pick("", "a", api.AllNamespaces)
		selected, got := maps.Clone(model.records), map[state.RecordKey]state.Record{}
		maps.DeleteFunc(selected, func(key state.RecordKey, _ state.Record) bool {
			return kind != "" && key.Kind != kind || namespace != api.AllNamespaces && key.Namespace != namespace
		})
		for _, record := range listed(t, p.Records(kind, namespace)) {
			got[record.RecordKey] = record
		}
		if !maps.Equal(got, selected) {
			t.Fatalf("round %d: got %#v, want %#v", round, got, selected)
		}
		same(t, "revision", max(must(p.RecordRevision("a")), must(p.RecordRevision("ab"))), model.revision)
		checkClean(t, p)
	}
}
