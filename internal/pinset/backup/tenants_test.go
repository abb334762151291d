package backup_test

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

func at(seconds int) time.Time { return time.Date(2030, 1, 31, 0, 0, seconds, 1000, time.UTC) }

func testTenants() backup.Tenants {
	return backup.Tenants{
		Namespaces: []backup.Namespace{{Days: []api.DailyUsage{{Day: "2030-01-31", ByteHours: 1 << 60}},
			Namespace: api.Namespace{Name: "acme", Created: at(0), UnpinGuard: true, Usage: api.NamespaceUsage{Pins: 2, Pending: 1, Bytes: 70},
				Quota: api.Quota{MaxBytes: 1, MaxPins: 2, MaxPending: 3, MaxRate: 4, MaxReplication: 5}}}},
		Tokens: []api.StoredToken{{Hash: [32]byte{1, 31: 2}, Token: api.Token{ID: "t1", Name: "<ci>", Namespace: "acme",
			Scopes: api.NewScopes(api.ScopeRead, api.ScopePin), Created: at(1), Creator: "user:root", ExpiresAt: at(50)}}},
	}
}

func testClaim(namespace string, root int, key string, created int) api.Claim {
	return api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: testCid(root), Key: key}, Created: at(created),
		Options: api.PinOptions{Name: namespace + key, Mode: api.ModeRecursive, ReplicationFactorMin: created, ReplicationFactorMax: created}}
}

// testClaims returns the claims on two CIDs, in the order of an export.
func testClaims() [][]api.Claim {
	full, pending := testClaim("acme", 1, "", 3), testClaim("acme", 1, "k3", 4)
	full.Creator, full.Bytes, full.Inherited, full.ReplacedBy = "token:t1", 70, api.Inherited{Replication: true, Avoid: true}, pending.ID
	full.Options.Metadata, full.Options.ExpireAt = map[string]string{"a": "b"}, at(40)
	pending.Pending, pending.Limit = true, 9
	return [][]api.Claim{
		{testClaim("default", 1, "k1", 2), testClaim("default", 1, "k2", 1), full, pending},
		{testClaim("default", 2, "k4", 5)},
	}
}

func exportRecords(t *testing.T, tenants backup.Tenants, claims ...[]api.Claim) string {
	t.Helper()
	var out bytes.Buffer
	w := backup.NewWriter(&out)
	err := tenants.Each(w.WriteRecord)
	for _, on := range claims {
		if err == nil {
			err = w.WriteRecord(backup.Record{Pin: api.Pin{Cid: on[0].ID.Cid, Allocations: []peer.ID{testPeer(0)}}, Claims: on})
		}
	}
	if err != nil || w.End() != nil {
		t.Fatal(err)
	}
	return out.String()
}

func readClaims(text string, rules backup.Rules) (claims []api.Claim, summary backup.Summary, err error) {
	summary, err = backup.Read(strings.NewReader(text), rules, func(e backup.Entry) error {
		if e.Claim == nil || !slices.Equal(e.Pin.Allocations, []peer.ID{testPeer(0)}) {
			return fmt.Errorf("line %d is read as %+v", e.Line, e.Pin)
		}
		claims = append(claims, *e.Claim)
		return nil
	})
	return claims, summary, err
}

// The fixture is a format for ever: later releases must read it.
func TestTenantsRoundTrip(t *testing.T) {
	text := exportRecords(t, testTenants(), testClaims()...)
	const path = "testdata/export.v3.ndjson"
	if *update {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || string(want) != text {
		t.Errorf("the export has changed (%v); got:\n%s", err, text)
	}
	rules := backup.Rules{Memory: backup.NewMemory()}
	for range 2 {
		claims, summary, err := readClaims(text, rules)
		if err != nil || len(summary.Warnings) > 0 || summary.Pins != 5 || !reflect.DeepEqual(summary.Tenants, testTenants()) {
			t.Fatalf("%+v, %v", summary, err)
		}
		if want := slices.Concat(testClaims()...); !reflect.DeepEqual(claims, want) {
			t.Errorf("read\n%+v\nwant\n%+v", claims, want)
		}
	}
}

func TestTimesOfTenantsInOtherFormats(t *testing.T) {
	text := strings.NewReplacer("31T00", "31 01", `000001Z"`, `000001+0100"`).Replace(exportRecords(t, testTenants(), testClaims()...))
	claims, summary, err := readClaims(text, backup.Rules{})
	if err != nil || !claims[0].Created.Equal(at(2)) || !summary.Tenants.Tokens[0].ExpiresAt.Equal(at(50)) {
		t.Errorf("%+v, %+v, %v", claims, summary, err)
	}
}

func TestExpiredClaimsAndTokensAreSkipped(t *testing.T) {
	claims, summary, err := readClaims(exportRecords(t, testTenants(), testClaims()...), backup.Rules{Now: at(59)})
	if err != nil || len(claims) != 4 || summary.Expired != 1 || len(summary.Tenants.Tokens) != 0 {
		t.Errorf("%d claims, %+v, %v", len(claims), summary, err)
	}
}

func TestOverriddenOptionsAreNotInherited(t *testing.T) {
	change := func(pin *api.Pin) { pin.ReplicationFactorMax = 9 }
	claims, _, err := readClaims(exportRecords(t, backup.Tenants{}, testClaims()...), backup.Rules{Change: change})
	if err != nil || claims[2].Options.ReplicationFactorMax != 9 || claims[2].Inherited != (api.Inherited{Avoid: true}) {
		t.Errorf("%+v, %v", claims, err)
	}
}

func TestTruncatedTenantsAreRejected(t *testing.T) {
	text := exportRecords(t, testTenants(), testClaims()...)
	for size := 1; size < len(text)-1; size++ {
		if _, _, err := readClaims(text[:size], backup.Rules{}); err == nil {
			t.Fatalf("accepted the first %d of %d bytes", size, len(text))
		}
	}
	lines := strings.SplitAfter(text, "\n")
	for i := 1; i < len(lines)-1; i++ {
		if _, _, err := readClaims(strings.Join(slices.Delete(slices.Clone(lines), i, i+1), ""), backup.Rules{}); err == nil {
			t.Errorf("accepted the export without line %d", i+1)
		}
	}
}

func TestBadTenantLines(t *testing.T) {
	text := exportRecords(t, testTenants(), testClaims()...)
	lines := strings.SplitAfter(text, "\n")
	for _, test := range []struct{ old, new, problem string }{
		{`"max_pins"`, `"max_pinz"`, `line 1: invalid namespace: json: unknown field "max_pinz"`},
		{`"namespace":"acme"`, `"namespace":"default"`, "line 1: the default namespace has no settings"},
		{`"namespace":"acme"`, `"namespace":"Acme"`, "line 1: invalid namespace name"},
		{`"namespace":"acme"`, `"namespace":7`, `line 1: "type" and "namespace" must be strings`},
		{`"day":"2030-01-31"`, `"day":"31.1.2030"`, "line 1: namespace acme has usage on the invalid day"},
		{`"id":"t1"`, `"id":""`, `line 2: a token needs an "id"`},
		{`"sha256":"01`, `"sha256":"`, "line 2: the \"sha256\" of token t1"},
		{`"read,pin"`, `"admin"`, "line 2: token t1 has the scopes admin"},
		{`"read,pin"`, `""`, `line 2: token t1 has no "scopes"`},
		{`"id":"t1"`, `"id":"t1","only_from":"10.0.0.1"`, `line 2: invalid token: json: unknown field "only_from"`},
		{lines[1], lines[1] + lines[1], "line 3: token t1 is a duplicate of line 2"},
		{`"key":"k1"`, `"key":"K 1"`, "line 3: invalid claim key"},
		{`"namespace":"acme","claim"`, `"claim"`, "line 4: a claim needs"},
		{`"type":"claim"`, `"type":"pin"`, "line 4: a claim needs"},
		{`"replaced_by":"b`, `"replaced_by":"?`, `line 4: "replaced_by"`},
		{`"key":"k3","created":"2030-01-31T00:00:04.000001Z"`, `"key":"k3"`, `has no "created"`},
	} {
		_, _, err := readClaims(strings.Replace(text, test.old, test.new, 1), backup.Rules{})
		if err == nil || !strings.Contains(err.Error(), test.problem) {
			t.Errorf("%s: %v, want %s", test.new, err, test.problem)
		}
	}
}

// Commands that send bulk lines take the default namespace's pins, once per CID, and nothing else.
func TestBulkReadersRefuseTenants(t *testing.T) {
	list := pinlist.NewReader(strings.NewReader(exportRecords(t, testTenants(), testClaims()...)), pinlist.Options{})
	var got []string
	for record, end := list.Next(); end == nil; record, end = list.Next() {
		line, err := record.BulkLine()
		switch {
		case err == nil:
			got = append(got, fmt.Sprint(line.Options.Name, "*", line.Options.ReplicationFactorMin))
		case strings.Contains(err.Error(), "cluster-service state import") && !line.Cid.Defined():
			got = append(got, "refused")
		}
	}
	if want := "refused refused defaultk2*2 refused refused defaultk4*5"; strings.Join(got, " ") != want {
		t.Errorf("%q, want %s", got, want)
	}
}

// Claims that would make a line too long to read get lines of their own.
func TestManyClaimsOnOneCid(t *testing.T) {
	var many []api.Claim
	for i := range 1000 {
		claim := testClaim("default", 1, fmt.Sprint("k", i), 1)
		claim.Options.Name = strings.Repeat("n", 1000)
		many = append(many, claim)
	}
	if claims, _, err := readClaims(exportRecords(t, backup.Tenants{}, many), backup.Rules{}); err != nil || !reflect.DeepEqual(claims, many) {
		t.Errorf("%d claims, %v", len(claims), err)
	}
}

func TestFallbackIsExported(t *testing.T) {
	old := testClaim("default", 1, "", 1)
	old.ReplacedBy, old.Fallback = api.ClaimID{Cid: testCid(2)}, true
	text := exportRecords(t, backup.Tenants{}, []api.Claim{old})
	claims, _, err := readClaims(text, backup.Rules{})
	if err != nil || len(claims) != 1 || claims[0].ReplacedBy != old.ReplacedBy || !claims[0].Fallback {
		t.Errorf("read %+v, %v", claims, err)
	}
	if strings.Contains(text, "replaced_by") {
		t.Errorf("it names its successor twice: %s", text)
	}
}

func TestClaimOptionsAreReadLikeThoseOfPins(t *testing.T) {
	line := fmt.Sprintf(`{"cid":"bafkqaaa","allocations":[%q],"claims":[{"key":"k","created":"2030-01-01T00:00:00Z","options":`+
		`{"replication_factor_min":1.0,"replication_factor_max":"2","expire_at":"2031-01-01 01:00:00+0100"}}]}`, testPeer(0))
	claims, _, err := readClaims(line, backup.Rules{})
	if err != nil {
		t.Fatal(err)
	}
	if got := claims[0].Options; got.ReplicationFactorMin != 1 || got.ReplicationFactorMax != 2 || !got.ExpireAt.Equal(time.Date(2031, 1, 1, 0, 0, 0, 0, time.UTC)) {
		t.Errorf("read %+v", got)
	}
}
