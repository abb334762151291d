package state_test

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

func noContext() context.Context { return context.Background() }

// fillAllTables creates a pinset with data in every index and table.
func fillAllTables(t *testing.T, fs vfs.FS) {
	p := open(t, fs, "pinset")
	full := testPin(1, testPeer(1), testPeer(2))
	full.ReplicationFactorMax = 3
	full.Metadata = map[string]string{"key": "value", "other\x00": "\xff"}
	full.ExpireAt = epoch.Add(time.Hour)
	all := testPin(2)
	all.ReplicationFactorMin, all.ReplicationFactorMax = -1, -1
	long := testPin(3, testPeer(1))
	long.Name = strings.Repeat("\x01name", 30)
	long.Type = api.TypeShard
	apply(t, p, 1, state.PinCommand{Pin: full, At: epoch, RequestID: "1"}.Encode(), state.PinCommand{Pin: all, At: epoch}.Encode())
	apply(t, p, 2, state.PinCommand{Pin: long, At: epoch, RequestID: "2"}.Encode())
	checkClean(t, p)
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
}

// problems opens a pinset and returns what Check reports.
func problems(t *testing.T, fs vfs.FS) []string {
	t.Helper()
	p := open(t, fs, "pinset")
	var out []string
	if _, err := p.Check(t.Context(), func(problem string) { out = append(out, problem) }); err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	return out
}

type silent struct{}

func (silent) Infof(string, ...any)  {}
func (silent) Errorf(string, ...any) {}
func (silent) Fatalf(string, ...any) {}

// corrupt modifies the database of a closed pinset.
func corrupt(t *testing.T, fs vfs.FS, change func(db *pebble.DB) error) {
	t.Helper()
	db, err := pebble.Open("pinset/db-000001", &pebble.Options{FS: fs, FormatMajorVersion: pebble.FormatTableFormatV6, Logger: silent{}})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(change(db), db.Close()); err != nil {
		t.Fatal(err)
	}
}

// keysWithPrefix returns the database keys that start with prefix.
func keysWithPrefix(t *testing.T, fs vfs.FS, prefix byte) (out [][]byte) {
	t.Helper()
	corrupt(t, fs, func(db *pebble.DB) error {
		it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte{prefix}, UpperBound: []byte{prefix + 1}})
		if err != nil {
			return err
		}
		for ok := it.First(); ok; ok = it.Next() {
			out = append(out, slices.Clone(it.Key()))
		}
		return it.Close()
	})
	return out
}

// TestCheckFindsEveryIndexKey removes and misplaces each key of each index.
func TestCheckFindsEveryIndexKey(t *testing.T) {
	for prefix, keys := range map[byte]int{'K': 2, 'N': 3, 'T': 3, 'a': 4, 'e': 1, 'w': 1} {
		fs := vfs.NewMem()
		fillAllTables(t, fs)
		found := keysWithPrefix(t, fs, prefix)
		if len(found) != keys {
			t.Errorf("index %c has %d keys, want %d", prefix, len(found), keys)
		}
		for _, key := range found {
			text := hex.EncodeToString(key)
			corrupt(t, fs, func(db *pebble.DB) error { return db.Delete(key, pebble.Sync) })
			if got := problems(t, fs); len(got) != 1 || !strings.Contains(got[0], "is missing the pin") || !strings.Contains(got[0], text) {
				t.Errorf("without %s: %q", text, got)
			}
			wrong := slices.Clone(key)
			wrong[1] ^= 2 // another name, time, peer or hash
			corrupt(t, fs, func(db *pebble.DB) error { return db.Set(wrong, nil, pebble.Sync) })
			if got := problems(t, fs); len(got) != 2 || !strings.Contains(got[1], "wrong key") {
				t.Errorf("%s moved: %q", text, got)
			}
			corrupt(t, fs, func(db *pebble.DB) error {
				return errors.Join(db.Delete(wrong, nil), db.Set(key, []byte("x"), pebble.Sync))
			})
			if got := problems(t, fs); len(got) != 1 || !strings.Contains(got[0], "value of 1 bytes") {
				t.Errorf("%s with a value: %q", text, got)
			}
			corrupt(t, fs, func(db *pebble.DB) error { return db.Set(key, nil, pebble.Sync) })
		}
		cut := []byte{prefix, 7}
		orphan := append(found[0][:len(found[0])-len(testCid(1).Bytes())], testCid(9).Bytes()...)
		corrupt(t, fs, func(db *pebble.DB) error {
			return errors.Join(db.Set(cut, nil, nil), db.Set(orphan, nil, pebble.Sync))
		})
		got := strings.Join(problems(t, fs), "\n")
		if strings.Count(got, "\n") != 1 || !strings.Contains(got, "corrupt key") || !strings.Contains(got, "which is not pinned") {
			t.Errorf("index %c with strange keys: %s", prefix, got)
		}
	}
}

// TestCheckFindsWrongCounters changes every counter by one, except the change feed's entry count,
// which Open already checks.
func TestCheckFindsWrongCounters(t *testing.T) {
	for want, change := range map[string]func(*statepb.Meta){
		"there are 3 pins, the counter says 4":                           func(m *statepb.Meta) { m.Pins++ },
		"there are 1 pins allocated everywhere, the counter says 2":      func(m *statepb.Meta) { m.Everywhere++ },
		`there are 2 pins of the type "pin", the counter says 1`:         func(m *statepb.Meta) { m.Types[0]-- },
		`there are 1 pins of the type "shard-pin", the counter says 0`:   func(m *statepb.Meta) { m.Types[3] = 0 },
		"the change feed holds 3 changes, the counter says 2":            func(m *statepb.Meta) { m.Changes-- },
		"the change feed holds index 1, its bounds are 1 and 2":          func(m *statepb.Meta) { m.ChangeFloor++ },
		"2 requests are recorded, the counter says 1":                    func(m *statepb.Meta) { m.Requests-- },
		"the request table holds index 1, its bounds are 1 and 2":        func(m *statepb.Meta) { m.RequestFloor++ },
		"the pin " + testCid(3).String() + " has revision 2, the pinset": func(m *statepb.Meta) { m.Applied-- },
	} {
		fs := vfs.NewMem()
		fillAllTables(t, fs)
		corrupt(t, fs, func(db *pebble.DB) error {
			value, closer, err := db.Get([]byte("m"))
			if err != nil {
				return err
			}
			meta := &statepb.Meta{}
			if err := errors.Join(proto.Unmarshal(value, meta), closer.Close()); err != nil {
				return err
			}
			change(meta)
			value, err = proto.Marshal(meta)
			return errors.Join(err, db.Set([]byte("m"), value, pebble.Sync))
		})
		if got := problems(t, fs); !slices.ContainsFunc(got, func(s string) bool { return strings.HasPrefix(s, want) }) {
			t.Errorf("want %q, got %q", want, got)
		}
	}
}

// Check reports a value that cannot be decoded and continues.
func TestCheckFindsCorruptValues(t *testing.T) {
	pinKey := "p" + string(testCid(1).Bytes())
	for _, c := range []struct {
		key, value string
		want       string
	}{
		{pinKey, "\xff", "the pin " + testCid(1).String() + " cannot be decoded"},
		{pinKey, "\x28\x09", "has the unknown type 9"},
		{pinKey, "\x1a\x01\x09", "allocated to peer number 9, which is not in the peer table"},
		{"px", "", "is not a valid CID"},
		{"n\x00\x00\x00\x01", "\x00\x00\x00\x00\x00\x00\x00\x07", "there are 2 pins of peer number 1, the counter says 7"},
		{"n\x00\x00\x00\x02", "", "there are 1 pins of peer number 2, and no counter"},
		{"c\x00\x00\x00\x00\x00\x00\x00\x01", "\xff", "the change feed cannot be read"},
		{"c\x00\x00\x00\x00\x00\x00\x00\x01", "\x0a\x01x", "holds the invalid CID 78 at index 1"},
		{"q\x00\x00\x00\x00\x00\x00\x00\x01", "", "outcomes"},
		{"r\x00\x00\x00\x00\x00\x00\x00\x02", "", "log entry 2 has 1 requests but 0 readable outcomes"},
	} {
		fs := vfs.NewMem()
		fillAllTables(t, fs)
		corrupt(t, fs, func(db *pebble.DB) error {
			if c.value == "" && c.key != "px" {
				return db.Delete([]byte(c.key), pebble.Sync)
			}
			return db.Set([]byte(c.key), []byte(c.value), pebble.Sync)
		})
		if got := problems(t, fs); !slices.ContainsFunc(got, func(s string) bool { return strings.Contains(s, c.want) }) {
			t.Errorf("%x = %x: want %q, got %q", c.key, c.value, c.want, got)
		}
	}
}

func TestCheckEndsWithItsContext(t *testing.T) {
	fs := vfs.NewMem()
	fillAllTables(t, fs)
	p := open(t, fs, "pinset")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Check(ctx, func(string) {}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
