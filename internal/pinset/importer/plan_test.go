package importer

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/state"
)

// liveCluster has some records, and notes those that it is sent.
type liveCluster struct {
	Pinset
	has     []backup.Record
	history History
	older   bool // it tells no history
	sent    []string
}

func (c *liveCluster) Tenants(context.Context) (TenantsResult, error) {
	result := TenantsResult{Supported: true, CommandVersion: api.PromisesSince, History: &c.history}
	if c.older {
		result.History = nil
	}
	for _, record := range c.has {
		result.Add(record)
	}
	return result, nil
}

func (c *liveCluster) Dump(_ context.Context, _ string, _ func(uint64) error, each func(backup.Record) error) ([]string, error) {
	for _, record := range c.has {
		if err := each(record); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (c *liveCluster) ImportTenants(ctx context.Context, lines *Lines) (ImportResult, error) {
	return c.Import(ctx, lines)
}

func (c *liveCluster) Import(_ context.Context, lines *Lines) (ImportResult, error) {
	for record, err := range lines.All() {
		what := "pin"
		switch {
		case err != nil:
			return ImportResult{}, err
		case record.Namespace != nil:
			what = "namespace"
		case record.Stored != nil:
			what = record.Stored.Kind
		case len(record.Claims) == 0:
		case record.Claims[0].ID.IsRequest():
			what = "request"
		case !record.Claims[0].Options.ExpireAt.IsZero():
			what = "expiring"
		}
		c.sent = append(c.sent, what)
	}
	return ImportResult{}, nil
}

func exportOf(t *testing.T, saved []backup.Record) []byte {
	var file bytes.Buffer
	w := backup.NewWriter(&file)
	for _, record := range saved {
		if err := w.WriteRecord(record); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// outcomeOf imports an export of saved, and returns what the cluster is sent.
func (c liveCluster) outcomeOf(t *testing.T, saved []backup.Record, options Options) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	options.Log, options.Rules.Memory = cmp.Or(options.Log, io.Discard), backup.NewMemory()
	i := New(bytes.NewReader(exportOf(t, saved)), options)
	must(i.Check())
	must(i.Plan(t.Context(), &c))
	must(i.Apply(t.Context()))
	if err := i.Shortfall(); err != nil {
		fmt.Fprintln(options.Log, err)
	}
	return strings.Join(c.sent, " ")
}

var (
	savedAt  = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	savedCid = api.NewCid(cid.MustParse("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"))
)

func acme(maxPins uint64) backup.Record {
	return backup.Record{Namespace: &backup.Namespace{Namespace: api.Namespace{Name: "acme", Created: savedAt, Quota: api.Quota{MaxPins: maxPins}}}}
}

func recordOf(kind, namespace, name, value string) backup.Record {
	return backup.Record{Stored: &state.Record{RecordKey: state.RecordKey{Kind: kind, Namespace: namespace, Name: name}, Value: value}}
}

func claimIn(key string, metadata map[string]string) backup.Record {
	return backup.Record{Pin: api.Pin{Cid: savedCid}, Claims: []api.Claim{{Namespace: "acme", ID: api.ClaimID{Cid: savedCid, Key: key}, Created: savedAt,
		Options: api.PinOptions{Mode: api.ModeRecursive, Metadata: metadata}}}}
}

func removed(kind, namespace, name string) History {
	return History{Complete: true, Removed: []state.RecordKey{{Kind: kind, Namespace: namespace, Name: name}}}
}

// INV-RESTORE
func TestChangesSinceTheExport(t *testing.T) {
	type all = []backup.Record
	follow := func(value string) backup.Record { return recordOf("follow", "acme", "/ipns/x", value) }
	a, never := acme(5), History{Complete: true}
	published := all{a, recordOf("publication", "acme", "pinset", "{}"), claimIn("published", nil)}
	denied := all{a, recordOf("deny", "", "id", fmt.Sprintf(`{"cid":%q}`, savedCid))}
	target := all{a, claimIn("name"+strings.Repeat("0", 24), map[string]string{"holdfast-name": "/ipns/n"})}
	for name, test := range map[string]struct {
		saved, has all
		history    History
		into       string
		want       string // without a choice, with --keep-changes, and with --revert all
	}{
		"a new cluster":        {published, nil, never, "", "namespace pin publication|namespace pin publication|namespace pin publication"},
		"a resumed import":     {published, all{a}, never, "", "pin publication|pin publication|pin publication"},
		"unpublished":          {published, all{a}, removed("publication", "acme", "pinset"), "", "||pin publication"},
		"an expired audit log": {published, all{a}, History{}, "", "||pin publication"},
		"newer private pins":   {published, all{a, claimIn("", nil)}, never, "", "||pin publication"},
		"only saved pins":      {append(published, claimIn("", nil)), all{a, claimIn("", nil)}, never, "", "pin pin publication|pin pin publication|pin pin publication"},
		"published since":      {all{a, claimIn("", nil)}, published, never, "", "||pin"},
		"a public pin is gone": {append(published, claimIn("", nil)), published, never, "", "pin pin publication|pin publication|pin pin publication"},
		"a takedown":           {all{a, claimIn("", nil)}, denied, never, "", "||pin"},
		"a rule in doubt":      {denied, all{a}, History{}, "", "deny|deny|deny"},
		"a removed namespace":  {published, nil, removed("namespace", "acme", ""), "", "||namespace pin publication"},
		"a named namespace":    {all{a}, nil, removed("namespace", "acme", ""), "acme", "namespace|namespace|namespace"},
		"a raised quota":       {all{a}, all{acme(0)}, never, "", "||namespace"},
		"a lowered quota":      {all{a}, all{acme(2)}, never, "", "namespace||namespace"},
		"a rule is lifted":     {denied, all{a}, removed("deny", "default", "id"), "", "||deny"},
		"a namespace's rule":   {denied, all{a}, never, "acme", "deny|deny|deny"},
		"its rule is lifted":   {denied, all{a}, removed("deny", "default", "id"), "acme", "||deny"},
		"a removed name":       {target, all{a}, removed("name", "acme", "/ipns/n"), "", "expiring|expiring|expiring"},
		"an unknown name":      {target, all{a}, History{}, "", "pin|pin|pin"},
		"a follow keeps more":  {all{a, follow(`{"keep":1}`)}, all{a, follow(`{"keep":3}`)}, never, "", "||follow"},
		"a follow was ending":  {all{a, follow(`{"removing":true}`)}, all{a, follow(`{}`)}, never, "", "||"},
		"kept versions": {all{a, follow(`{}`)}, all{a, claimIn("follow1", map[string]string{"holdfast-follow": "/ipns/x"})},
			removed("follow", "acme", "/ipns/x"), "", "||request follow"},
		"kept indexes": {all{a, follow(`{"id":"7"}`)}, all{a, claimIn("index7", nil), claimIn("index8", nil)},
			removed("follow", "acme", "/ipns/x"), "", "||request follow"},
		"kept entries": {all{a, follow(`{"id":"7"}`)}, all{a, claimIn("entry7", nil), claimIn("entry8", nil)},
			removed("follow", "acme", "/ipns/x"), "", "||request follow"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, choices := range []Choices{{}, {KeepChanges: true}, {Revert: ChangeKinds()}} {
				got = append(got, liveCluster{has: test.has, history: test.history}.outcomeOf(t, test.saved, Options{Into: test.into, Choices: choices}))
			}
			if got := strings.Join(got, "|"); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestNamespaceInDoubtNeedsAChoice(t *testing.T) {
	saved := []backup.Record{acme(5), claimIn("", nil)}
	for want, choices := range map[string]Choices{"": {KeepChanges: true}, "namespace pin": {Revert: []string{namespaceKind}}} {
		if got := (liveCluster{}).outcomeOf(t, saved, Options{Choices: choices}); got != want {
			t.Errorf("%+v: got %q, want %q", choices, got, want)
		}
	}
	i := New(bytes.NewReader(exportOf(t, saved)), Options{Log: io.Discard})
	if err := cmp.Or(i.Check(), i.Plan(t.Context(), &liveCluster{})); err == nil || !strings.Contains(err.Error(), "--revert namespace") {
		t.Errorf("without a choice: %v", err)
	}
}

func TestChangedPinLosesNothingToAnExport(t *testing.T) {
	saved := api.Pin{Cid: savedCid, Type: api.TypeData, Timestamp: savedAt,
		PinOptions: api.PinOptions{Mode: api.ModeDirect, ReplicationFactorMin: 1, ReplicationFactorMax: 1, ExpireAt: savedAt.Add(time.Hour)}}
	for name, change := range map[string]func(*api.Pin){
		"expiry":   func(p *api.Pin) { p.ExpireAt = time.Time{} },
		"depth":    func(p *api.Pin) { p.Mode = api.ModeRecursive },
		"replicas": func(p *api.Pin) { p.ReplicationFactorMax = 2 },
		"metadata": func(p *api.Pin) { p.Metadata = map[string]string{"invoice": "7"} },
	} {
		now := saved
		outcome := func(revert ...string) string {
			return liveCluster{has: []backup.Record{{Pin: now}}}.outcomeOf(t, []backup.Record{{Pin: saved}}, Options{Choices: Choices{Revert: revert}})
		}
		if change(&now); (outcome() == "pin") != (name == "replicas" || name == "metadata") {
			t.Errorf("%s: got %q after an edit of the file", name, outcome())
		}
		if now.Timestamp = savedAt.Add(time.Minute); outcome() != "" || outcome("pin") != "pin" {
			t.Errorf("%s: got %q, and %q with --revert", name, outcome(), outcome("pin"))
		}
		now.Timestamp = savedAt.Add(-time.Minute) // the change went the other way
		if (liveCluster{has: []backup.Record{{Pin: saved}}}).outcomeOf(t, []backup.Record{{Pin: now}}, Options{Choices: Choices{KeepChanges: true}}) != "" {
			t.Errorf("%s: --keep-changes is ignored", name)
		}
	}
}

func TestParseChoices(t *testing.T) {
	if got, err := ParseChoices([]string{"Follows, name", "settings"}, false); err != nil || !slices.Equal(got.Revert, []string{"follow", "name", "settings"}) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := ParseChoices([]string{"token"}, false); err == nil {
		t.Error("an unknown kind is accepted")
	}
}

func TestHistoryOfAnExpiredLogHasItsLastRemovals(t *testing.T) {
	h, err := ReadHistory(t.Context(), func(_ context.Context, q api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
		return func(yield func(api.AuditRecord, error) bool) {
			if q.Complete {
				yield(api.AuditRecord{}, api.Errorf(api.CodeGone, "expired"))
				return
			}
			for i, r := range [][2]string{{"unpin", ""}, {"unpin", "publication"}, {"webhook_remove", "7"}, {"upload_url_remove", "8"}} {
				yield(api.AuditRecord{Namespace: "acme", Action: r[0], Detail: r[1], Time: savedAt.Add(time.Duration(i))}, nil)
			}
		}
	})
	if err != nil || h.Complete || h.Since != savedAt || !slices.Equal(h.Removed, []state.RecordKey{publicationKey("acme"), WebhookKey("acme", "7")}) {
		t.Errorf("got %+v, %v", h, err)
	}
}

func TestReplacePublishesNothing(t *testing.T) {
	private, published := []backup.Record{acme(5), claimIn("", nil)}, []backup.Record{acme(5), recordOf("publication", "acme", "pinset", "{}")}
	outcome := func(saved, has []backup.Record) string {
		return liveCluster{has: has}.outcomeOf(t, saved, Options{Replace: true})
	}
	if got := [...]string{outcome(private, published), outcome(published, private), outcome(private, nil)}; got != [...]string{"remove publication", "remove pin", "namespace pin"} {
		t.Errorf("got %q", got)
	}
}

// The importing machine's clock may be ahead, so only the cluster ends a pin by its expiry.
func TestReplaceLeavesExpiryToTheCluster(t *testing.T) {
	claim := claimIn("", nil)
	claim.Claims[0].Options.ExpireAt = savedAt.Add(time.Hour)
	plain := backup.Record{Pin: api.Pin{Cid: savedCid, Type: api.TypeData, MaxDepth: -1, PinOptions: claim.Claims[0].Options}}
	lasting := backup.Record{Pin: api.Pin{Cid: api.NewCid(cid.MustParse("bafkqaaa")), Type: api.TypeData, MaxDepth: -1, PinOptions: api.PinOptions{Mode: api.ModeRecursive}}}
	for _, has := range [][]backup.Record{{acme(0), lasting, claim}, {acme(0), lasting, plain}} {
		options := Options{Replace: true, Rules: backup.Rules{Now: savedAt.Add(2 * time.Hour)}}
		if got := (liveCluster{has: has}).outcomeOf(t, has, options); got != "pin" {
			t.Errorf("the cluster is sent %q", got)
		}
	}
}

// A removal after the input was written would be in an audit log that begins before that.
func TestInputThatIsNewerThanTheAuditLogIsNotInDoubt(t *testing.T) {
	const day = 24 * time.Hour
	billed, newPin, futurePin := acme(5), claimIn("", nil), claimIn("", nil)
	billed.Namespace.Days = []api.DailyUsage{{Day: savedAt.Add(20 * day).Format(time.DateOnly), ByteHours: 1}}
	newPin.Claims[0].Created, futurePin.Claims[0].Created = savedAt.Add(20*day), savedAt.Add(400*day)
	for what, c := range map[string]struct {
		saved   []backup.Record
		written time.Time
		refused bool
	}{
		"a recent pin":        {saved: []backup.Record{acme(5), newPin}},
		"recent usage":        {saved: []backup.Record{billed, claimIn("", nil)}},
		"a recent snapshot":   {saved: []backup.Record{acme(5), claimIn("", nil)}, written: savedAt.Add(20 * day)},
		"an old snapshot":     {saved: []backup.Record{acme(5), claimIn("", nil)}, written: savedAt.Add(day), refused: true},
		"a pin in the future": {saved: []backup.Record{acme(5), futurePin}, refused: true},
	} {
		cluster := liveCluster{history: History{Since: savedAt.Add(10 * day)}}
		i := New(bytes.NewReader(exportOf(t, c.saved)), Options{Log: io.Discard, Written: c.written, Rules: backup.Rules{Now: savedAt.Add(40 * day)}})
		if err := cmp.Or(i.Check(), i.Plan(t.Context(), &cluster)); (err != nil) != c.refused || !c.refused && len(i.Changes()) > 0 {
			t.Errorf("%s: %v, with the changes %v", what, err, i.Changes())
		}
	}
}

func TestSelectedPinOfARemovedNamespaceNeedsAChoice(t *testing.T) {
	cluster := liveCluster{history: History{Complete: true, Removed: []state.RecordKey{namespaceKey("acme")}}}
	i := New(bytes.NewReader(exportOf(t, []backup.Record{acme(5), claimIn("", nil)})), Options{Log: io.Discard, Only: func(api.Cid) bool { return true }})
	if err := cmp.Or(i.Check(), i.Plan(t.Context(), &cluster)); err == nil || !strings.Contains(err.Error(), "--revert namespace") {
		t.Errorf("got %v", err)
	}
}
