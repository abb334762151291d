package store

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// faultyRecords is the number of records in these tests, enough for tables of many blocks.
const faultyRecords = 300

// readableStore creates a store with both tables and a log.
func readableStore(t *testing.T) *vfs.MemFS {
	t.Helper()
	fs := vfs.NewCrashableMem()
	s, err := Open(fs, "tracker", 1<<20, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(3, 3))
	statuses := []api.TrackerStatus{api.StatusPinned, api.StatusPinQueued, api.StatusPinError}
	for n := range faultyRecords {
		junk := make([]byte, 200) // incompressible
		for i := range junk {
			junk[i] = byte('0' + rng.IntN(75))
		}
		rec := record.Record{Status: statuses[n%3], Mode: api.ModeRecursive, Name: fmt.Sprint(n), ErrText: string(junk), Revision: uint64(n + 1)}
		if n%3 > 0 {
			rec.Class, rec.Due = record.Fresh, int64(n+1)
		}
		b := s.Batch()
		if err := errors.Join(b.Put(nthCid(n).KeyString(), nil, &rec), b.Commit()); err != nil {
			t.Fatal(err)
		}
		if n == faultyRecords/2 || n == faultyRecords-10 { // the rest is only in the log
			if err := s.db.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.SetMeta(MetaRepoID, "repository", false), s.Close()); err != nil {
		t.Fatal(err)
	}
	return fs
}

// storeReaders holds every way to read a store, each returning its result as text.
var storeReaders = map[string]func(*Store) (string, error){
	"get": func(s *Store) (string, error) {
		var out strings.Builder
		for n := 0; n < faultyRecords+20; n += 7 {
			rec, known, err := s.Get(nthCid(n).KeyString())
			if err != nil {
				return "", err
			}
			fmt.Fprintln(&out, rec, known)
		}
		return out.String(), nil
	},
	"each": func(s *Store) (string, error) {
		var out strings.Builder
		var cids []cid.Cid
		for n := range faultyRecords + 20 {
			cids = append(cids, nthCid(n))
		}
		err := s.Each(cids, func(i int, rec record.Record, known bool) error { fmt.Fprintln(&out, i, rec, known); return nil })
		return out.String(), err
	},
	"page": func(s *Store) (string, error) {
		out, err := s.Page(api.StatusUndefined, "", faultyRecords*2)
		return fmt.Sprint(out), err
	},
	"page of errors": func(s *Store) (string, error) {
		out, err := s.Page(api.StatusPinError, nthCid(3).KeyString(), faultyRecords*2)
		return fmt.Sprint(out), err
	},
	"queue": func(s *Store) (string, error) {
		s.dirtyLanes[record.Fresh].add(0)
		q := NewQueue(record.Fresh)
		var out strings.Builder
		for {
			p, found, err := q.Peek(s, faultyRecords*2, nil)
			if err != nil || !found {
				return out.String(), err
			}
			fmt.Fprintln(&out, p)
			q.Pop()
		}
	},
	"repository": func(s *Store) (string, error) { return s.Meta(MetaRepoID) },
	"recount": func(s *Store) (string, error) {
		before := s.tally
		defer func() { s.tally = before }()
		clear(s.tally[:])
		err := s.recount()
		return fmt.Sprint(s.tally), err
	},
}

func storeOn(fs vfs.FS) (*Store, error) {
	return Open(fs, "tracker", 1<<20, slog.New(slog.DiscardHandler))
}

func crashClone(fs *vfs.MemFS) *vfs.MemFS {
	return fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
}

// Under any read fault the store returns correct data or an error, and it recovers when the fault ends.
func TestStoreReadFaults(t *testing.T) {
	base := readableStore(t)
	intact, err := storeOn(crashClone(base))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{}
	for name, read := range storeReaders {
		if want[name], err = read(intact); err != nil {
			t.Fatal(name, err)
		}
	}
	if err := intact.Close(); err != nil {
		t.Fatal(err)
	}
	for name, read := range storeReaders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, kind := range faultfs.Kinds {
				for n, hits := 0, 1; hits > 0 && !t.Failed(); n++ {
					fs := faultfs.New(crashClone(base))
					s, err := storeOn(fs)
					if err != nil {
						t.Fatal(err)
					}
					fs.Set(faultfs.Plan{Kind: kind, After: n, Seed: uint64(n)})
					got, err := read(s)
					_, hits = fs.Counts()
					fs.Heal()
					if err == nil && got != want[name] {
						t.Errorf("read %d with %s gave other data, and no error", n, kind)
					}
					if again, err := read(s); err != nil || again != want[name] {
						t.Errorf("read %d with %s: after the fault is gone: %v", n, kind, err)
					}
					if err := s.Close(); err != nil {
						t.Error(err)
					}
				}
			}
		})
	}
}

// Under read faults, Open gives a correct or merely outdated store, or fails. The store is usable
// once the fault ends.
func TestStoreReadFaultsAtOpen(t *testing.T) {
	base := readableStore(t)
	records := map[string]string{}
	intact, err := storeOn(crashClone(base))
	if err != nil {
		t.Fatal(err)
	}
	all, err := intact.Page(api.StatusUndefined, "", faultyRecords*2)
	if err := errors.Join(err, intact.Close()); err != nil || len(all) != faultyRecords {
		t.Fatal(len(all), err)
	}
	for _, e := range all {
		records[e.Cid] = fmt.Sprint(e.Rec)
	}
	for _, kind := range faultfs.Kinds {
		for n, hits := 0, 1; hits > 0 && !t.Failed(); n++ {
			fs := faultfs.New(crashClone(base))
			fs.Set(faultfs.Plan{Kind: kind, After: n, Seed: uint64(n)})
			s, err := storeOn(fs)
			_, hits = fs.Counts()
			fs.Heal()
			if err != nil {
				if s, err = storeOn(fs); err != nil {
					t.Errorf("read %d with %s: not opened when the fault is gone: %v", n, kind, err)
					continue
				}
			}
			found, err := s.Page(api.StatusUndefined, "", faultyRecords*2)
			if err != nil || uint64(len(found)) != s.Count(api.StatusUndefined) {
				t.Errorf("read %d with %s: %d records, and %d are counted; %v", n, kind, len(found), s.Count(api.StatusUndefined), err)
			}
			for _, e := range found {
				if fmt.Sprint(e.Rec) != records[e.Cid] {
					t.Errorf("read %d with %s: another record of %x", n, kind, e.Cid)
				}
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}
