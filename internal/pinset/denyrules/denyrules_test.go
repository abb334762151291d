package denyrules

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

func cidOf(text string) api.Cid {
	hash, _ := multihash.Sum([]byte(text), multihash.SHA2_256, -1)
	return api.NewCid(cid.NewCidV0(hash))
}

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func deny(t testing.TB, log *recordtest.Log, c api.Cid) api.DenyRule {
	t.Helper()
	rule, err := NewStore(log.Table()).Add(t.Context(), c, "confidential", time.Unix(1e9, 0))
	ok(t, err)
	return rule
}

func statusOf(err error) int {
	if denial := (*denylist.Denial)(nil); errors.As(err, &denial) {
		return denial.Status
	}
	return http.StatusOK
}

func TestRuleCoversEveryFormDespiteFiles(t *testing.T) {
	bad, file := cidOf("bad"), filepath.Join(t.TempDir(), "allow.deny")
	ok(t, os.WriteFile(file, []byte("!/ipfs/"+bad.String()+"/*\n!/ipfs/"+bad.String()+"\n"), 0o600))
	allowing, err := denylist.Open([]string{file}, slog.New(slog.DiscardHandler))
	ok(t, err)
	for _, files := range []*denylist.Lists{nil, allowing} {
		log := recordtest.NewLog(t)
		lists, raw := files.With(NewChecker(log.Pinset)), cid.NewCidV1(cid.Raw, bad.Hash())
		expect := func(want int) {
			t.Helper()
			for i, err := range []error{lists.Block(bad.Cid), lists.Block(raw), lists.Path("/ipfs/" + raw.String() + "/a"), lists.Tree("/ipld/" + bad.String())} {
				if statusOf(err) != want || strings.Contains(fmt.Sprint(err), "confidential") {
					t.Errorf("check %d: got %v, want status %d", i, err, want)
				}
			}
		}
		expect(http.StatusOK)
		deny(t, log, bad)
		expect(http.StatusGone)
		ok(t, lists.Block(cidOf("good").Cid))
		ok(t, NewStore(log.Table()).Remove(t.Context(), api.NewCid(raw)))
		expect(http.StatusOK)
		deny(t, log, bad)
		ok(t, log.Pinset.Close())
		expect(http.StatusServiceUnavailable)
	}
}

func TestChangesAreFollowed(t *testing.T) {
	log, first, second := recordtest.NewLog(t), cidOf("first"), cidOf("second")
	lists := (*denylist.Lists)(nil).With(NewChecker(log.Pinset))
	var changes denylist.Changes
	expect := func(want string, hashes ...any) {
		t.Helper()
		denied, allowed, err := changes.Next(lists)
		if got, want := fmt.Sprint(denied, allowed), fmt.Sprintf(want, hashes...); got != want || err != nil {
			t.Errorf("denied and allowed %s, want %s; error %v", got, want, err)
		}
	}
	expect("[] []")
	deny(t, log, first)
	expect("[%s] []", first.Hash())
	expect("[] []")
	deny(t, log, second)
	ok(t, NewStore(log.Table()).Remove(t.Context(), first))
	expect("[%s] [%s]", second.Hash(), first.Hash())
}

// Without a leader, a peer cannot replay its log, so the pinset itself must have the rule.
func TestRuleSurvivesCrash(t *testing.T) {
	open := func(fs vfs.FS) *state.Pinset {
		pinset, err := state.Open(fs, "state")
		ok(t, err)
		t.Cleanup(func() { ok(t, pinset.Close()) })
		return pinset
	}
	fs := vfs.NewCrashableMem()
	log := &recordtest.Log{Pinset: open(fs)}
	ok(t, log.Apply(state.RaiseVersionCommand{Version: api.AdministrationSince}.Encode()))
	deny(t, log, cidOf("bad"))
	if denied, err := NewChecker(open(fs.CrashClone(vfs.CrashCloneCfg{}))).Denies(cidOf("bad").Hash()); !denied {
		t.Errorf("the rule is lost: %v", err)
	}
}

func TestInvalidRulesAreRefused(t *testing.T) {
	log := recordtest.NewLog(t)
	for reason, content := range map[string]string{" ": "a", "two\nlines": "a", "\xff": "a", strings.Repeat("x", api.MaxDenyReason+1): "a",
		"the empty directory": "\x0a\x02\x08\x01"} {
		if _, err := NewStore(log.Table()).Add(t.Context(), cidOf(content), reason, time.Time{}); !errors.Is(err, api.ErrInvalid) || NewChecker(log.Pinset).HasRules() {
			t.Errorf("%.20q: %v", reason, err)
		}
	}
	rule := deny(t, log, cidOf("bad"))
	for c, valid := range map[api.Cid]bool{rule.Cid: true, cidOf("edited"): false, {}: false} {
		rule.Cid = c
		value, err := json.Marshal(rule)
		ok(t, err)
		saved := state.Record{RecordKey: state.RecordKey{Kind: Kind.Name, Name: rule.ID}, Value: string(value)}
		if err := (records.Restorers{Kind}).Check(saved); (err == nil) != valid {
			t.Errorf("import of %s: %v", value, err)
		}
	}
}

func BenchmarkAllowedBlock(b *testing.B) {
	for _, rules := range []int{0, 10_000} {
		b.Run(fmt.Sprint("rules=", rules), func(b *testing.B) {
			log, good := recordtest.NewLog(b), cidOf("good").Cid
			for i := range rules {
				deny(b, log, cidOf(fmt.Sprint(i)))
			}
			lists := (*denylist.Lists)(nil).With(NewChecker(log.Pinset))
			for b.Loop() {
				if err := lists.Block(good); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestNameIsRefused(t *testing.T) {
	const name = "k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8"
	log := recordtest.NewLog(t)
	_, err := NewStore(log.Table()).Add(t.Context(), api.NewCid(cid.MustParse(name)), "reported", time.Time{})
	if !errors.Is(err, api.ErrInvalid) || !strings.Contains(err.Error(), "deny add /ipns/"+name) || NewChecker(log.Pinset).HasRules() {
		t.Errorf("got %v", err)
	}
}

func TestExportedRuleForNameWorks(t *testing.T) {
	log, key := recordtest.NewLog(t), api.NewCid(cid.NewCidV1(cid.Libp2pKey, cidOf("key").Hash()))
	rule := api.DenyRule{ID: idOf(key.Hash()), Cid: key, Reason: "reported"}
	value, err := json.Marshal(rule)
	ok(t, err)
	ok(t, records.Restorers{Kind}.Check(state.Record{RecordKey: state.RecordKey{Kind: Kind.Name, Name: rule.ID}, Value: string(value)}))
	ok(t, Kind.In(log.Table()).Set(t.Context(), records.ClusterWide, rule.ID, rule))
	lists := (*denylist.Lists)(nil).With(NewChecker(log.Pinset))
	for name, want := range map[string]int{key.String(): 410, key.Hash().B58String() + "/a": 410, "site.example": 200} {
		if got := statusOf(lists.Path("/ipns/" + name)); got != want {
			t.Errorf("%s: %d, want %d", name, got, want)
		}
	}
	ok(t, NewStore(log.Table()).Remove(t.Context(), key))
	ok(t, lists.Path("/ipns/"+key.String()))
}
