package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// storedPins records imported pins. Its other methods are not called.
type storedPins struct {
	admin.Pinset
	names []string
	busy  int // times that the second pin fails for lack of a leader
	calls int
}

func (s *storedPins) Import(_ context.Context, pins *admin.Lines) (answer admin.ImportResult, err error) {
	s.calls++
	for record, err := range pins.All() {
		pin := record.Pin
		if len(record.Claims) > 0 {
			pin.Name = record.Claims[0].Options.Name
		}
		if err != nil {
			return admin.ImportResult{}, err
		}
		if pin.Name == "second" && s.calls <= s.busy {
			answer.Failed = append(answer.Failed, admin.ImportFailure{Cid: pin.Cid, Error: api.Errorf(api.CodeNoLeader, "nobody leads")})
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
		i := importer{streams: streams{err: io.Discard}, in: file, pinset: pinset, rules: backup.Rules{Memory: backup.NewMemory()}}
		if err := i.check(); err != nil {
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
			i := importer{streams: streams{err: io.Discard}, in: file, pinset: pinset, rules: backup.Rules{Memory: backup.NewMemory()}}
			if err := i.check(); err != nil {
				t.Fatal(err)
			}
			err = i.store(t.Context())
			if got := strings.Join(pinset.names, " "); got != want || (err == nil) != (busy < importRetries) {
				t.Errorf("failing %d times: stored %s, %v", busy, got, err)
			}
		})
	}
}
