package importer

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// storedPins records imported pins. Its other methods are not called.
type storedPins struct {
	Pinset
	names []string
	busy  int // times that the second pin fails for lack of a leader
	calls int
}

func (s *storedPins) Import(_ context.Context, pins *Lines) (answer ImportResult, err error) {
	s.calls++
	for record, err := range pins.All() {
		pin := record.Pin
		if len(record.Claims) > 0 {
			pin.Name = record.Claims[0].Options.Name
		}
		if err != nil {
			return ImportResult{}, err
		}
		if pin.Name == "second" && s.calls <= s.busy {
			answer.Failed = append(answer.Failed, ImportFailure{Cid: pin.Cid, Error: api.Errorf(api.CodeNoLeader, "nobody leads")})
			continue
		}
		s.names = append(s.names, pin.Name)
		answer.Changed++
	}
	return answer, nil
}

// If the file changes between validation and import, even by one letter, the import stops at the
// change. This holds for lines that are sent verbatim and for re-encoded ones.
func TestImportStoresWhatItChecked(t *testing.T) {
	const line = `{"cid":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy","name":"first","type":"pin","allocations":[],"max_depth":-1,"replication_factor_min":-1,"replication_factor_max":-1}`
	for _, line := range []string{line, strings.Replace(line, ":", ": ", 1)} {
		testStoresWhatItChecked(t, line)
	}
}

func testStoresWhatItChecked(t *testing.T, line string) {
	path := filepath.Join(t.TempDir(), "pins")
	if err := os.WriteFile(path, []byte(line+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ second, problem string }{
		{line, ""},
		{strings.Replace(line, "first", "girst", 1), "line 1 differs from the first read"},
		{strings.Replace(line, "52zy", "52za", 1), "line 1 differs from the first read"},
	} {
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		pinset := &storedPins{}
		i := importOf(file, pinset)
		if err := i.Check(); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(test.second+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		err = i.store(t.Context())
		if test.problem == "" {
			if err != nil || len(pinset.names) != 1 {
				t.Errorf("the same file: %v, %v", pinset.names, err)
			}
		} else if err == nil || !strings.Contains(err.Error(), test.problem) || len(pinset.names) > 0 {
			t.Errorf("stored %v, %v; want %s", pinset.names, err, test.problem)
		}
		if err := os.WriteFile(path, []byte(line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Only the pins that failed for lack of a leader are retried. If the retries fail, so does the import.
func TestImportRetriesFailedPins(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pins")
	writeFile(t, path, lineOf(t, 1, "first")+"\n"+lineOf(t, 2, "second")+"\n"+lineOf(t, 3, "third")+"\n")
	for busy, want := range map[int]string{2: "first third second", importRetries: "first third"} {
		synctest.Test(t, func(t *testing.T) {
			file, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			pinset := &storedPins{busy: busy}
			i := importOf(file, pinset)
			if err := i.Check(); err != nil {
				t.Fatal(err)
			}
			err = i.store(t.Context())
			if got := strings.Join(pinset.names, " "); got != want || (err == nil) != (busy < importRetries) {
				t.Errorf("failing %d times: stored %s, %v", busy, got, err)
			}
		})
	}
}

// tokenHolder is a running cluster with the token "kept". Its other methods are not called.
type tokenHolder struct{ Pinset }

func defaultToken(id string, hash byte) api.StoredToken {
	return api.StoredToken{Token: api.Token{ID: id, Namespace: api.DefaultNamespace}, Hash: [32]byte{hash}}
}

func (tokenHolder) Dump(context.Context, string, func(uint64) error, func(backup.Record) error) ([]string, error) {
	return nil, nil
}

func (tokenHolder) Tenants(context.Context) (TenantsResult, error) {
	return TenantsResult{Supported: true, Tenants: backup.Tenants{Tokens: []api.StoredToken{defaultToken("kept", 1)}}}, nil
}

func TestRevokedTokensNeedConsent(t *testing.T) {
	kept, revoked := defaultToken("kept", 1), defaultToken("revoked", 2)
	for name, test := range map[string]struct {
		Options
		tokens  []api.StoredToken
		added   int
		problem string
	}{
		"nothing new": {tokens: []api.StoredToken{kept}},
		"no flag":     {tokens: []api.StoredToken{kept, revoked}, problem: "use --restore-tokens"},
		"restore":     {Options: Options{RestoreTokens: true}, tokens: []api.StoredToken{kept, revoked}, added: 1},
		"skip":        {Options: Options{SkipTokens: true}, tokens: []api.StoredToken{kept, revoked}},
		"same ID":     {Options: Options{RestoreTokens: true}, tokens: []api.StoredToken{defaultToken("kept", 3)}, problem: "another token"},
	} {
		var out strings.Builder
		i := New(nil, test.Options)
		i.Log, i.pinset, i.tenants.Tokens = &out, tokenHolder{}, test.tokens
		err := i.Plan(t.Context(), i.pinset)
		if (err != nil) != (test.problem != "") || !strings.Contains(fmt.Sprint(err), test.problem) || err == nil && len(i.tenants.Tokens) != test.added {
			t.Errorf("%s: adds %v, %v", name, i.tenants.Tokens, err)
		}
		if listed := strings.Contains(out.String(), "  revoked "); listed != (name == "no flag" || name == "restore") || strings.Contains(out.String(), "kept") {
			t.Errorf("%s: printed %s", name, &out)
		}
	}
}

// A replaced claim is sent after its replacement, or the leader would remove it at once.
func TestReplacedClaimsAreImportedLast(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pins")
	const claim = `{"type":"claim","namespace":"a","cid":"%s","name":"%s","claim":{"key":"k","created":"2030-01-02T03:04:05Z"%s}}` + "\n"
	writeFile(t, path, fmt.Sprintf(claim+claim, cidOf(t, 1), "1k", `,"replaced_by":"`+cidOf(t, 2).String()+`.k"`, cidOf(t, 2), "2k", ""))
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	pinset := &storedPins{}
	i := importOf(file, pinset)
	if err := i.Check(); err != nil {
		t.Fatal(err)
	}
	if err := i.store(t.Context()); err != nil || pinset.calls != 2 || strings.Join(pinset.names, " ") != "2k 1k" {
		t.Errorf("stored %v in %d calls, %v", pinset.names, pinset.calls, err)
	}
}

func importOf(file *os.File, pinset Pinset) *Importer {
	i := New(file, Options{Log: io.Discard, Rules: backup.Rules{Memory: backup.NewMemory()}})
	i.pinset = pinset
	return i
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func cidOf(t *testing.T, i int) cid.Cid {
	t.Helper()
	sum, err := multihash.Sum(fmt.Append(nil, i), multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return cid.NewCidV1(cid.Raw, sum)
}

func lineOf(t *testing.T, i int, name string) string {
	return fmt.Sprintf(`{"cid":%q,"name":%q}`, cidOf(t, i), name)
}
