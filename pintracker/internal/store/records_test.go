package store

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// nthCid returns the n-th of a fixed list of CIDs.
func nthCid(n int) cid.Cid {
	sum, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, uint64(n)), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return cid.NewCidV1(cid.Raw, sum)
}

// randomRecord returns a record that may or may not be queued.
func randomRecord(rng *rand.Rand) record.Record {
	rec := record.Record{Mode: api.ModeRecursive, Revision: rng.Uint64N(1000) + 1}
	switch rng.IntN(4) {
	case 0:
		rec.Status = api.StatusPinned
	case 1:
		rec.Status, rec.Class, rec.Loss, rec.Reason = api.StatusPinQueued, record.Fresh, "lost", api.ReasonIncomplete
	case 2:
		rec.Status, rec.Class, rec.Code, rec.Reason = api.StatusPinError, record.Retry, api.CodeInvalid, api.ReasonUndecodable
	default:
		rec.Status, rec.Class = api.StatusUnpinQueued, record.Unpin
	}
	if rec.Class != record.Idle {
		rec.Due = rng.Int64N(50) + 1
	}
	return rec
}

// Pages and queues match a plain map of records after any writes, also after reopening.
func TestAgainstMap(t *testing.T) {
	const seed = 20261217
	rng := rand.New(rand.NewPCG(seed, 0))
	fs := vfs.NewMem()
	s, err := storeOn(fs)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]record.Record{}
	for round := range 300 {
		b := s.Batch()
		for _, n := range rng.Perm(40)[:rng.IntN(10)] {
			key, next := nthCid(n).KeyString(), randomRecord(rng)
			var old *record.Record
			if rec, known := want[key]; known {
				old = &rec
			}
			if old != nil && rng.IntN(3) == 0 {
				err = b.Put(key, old, nil)
				delete(want, key)
			} else {
				err = b.Put(key, old, &next)
				want[key] = next
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(b.Commit(), s.Check()); err != nil {
			t.Fatalf("seed %d, round %d: %v", seed, round, err)
		}
		for _, filter := range []api.TrackerStatus{api.StatusUndefined, api.StatusPinned, api.StatusError, api.StatusQueued} {
			comparePage(t, s, want, filter)
		}
		compareQueue(t, s, want, record.Fresh, rng.Int64N(60))
		if round%50 == 49 {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			reopened, err := storeOn(fs)
			if err != nil {
				t.Fatal(err)
			}
			s = reopened
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func comparePage(t *testing.T, s *Store, records map[string]record.Record, filter api.TrackerStatus) {
	t.Helper()
	var want []string
	for key, rec := range records {
		if rec.Status.Match(filter) {
			want = append(want, key)
		}
	}
	slices.Sort(want)
	page, err := s.Page(filter, "", 100)
	if err != nil || len(page) != len(want) || s.Count(filter) != uint64(len(want)) {
		t.Fatalf("filter %s: %d records, counted %d, want %d; %v", filter, len(page), s.Count(filter), len(want), err)
	}
	for i, e := range page {
		if e.Cid != want[i] || e.Rec != records[e.Cid] {
			t.Fatalf("filter %s: record %d is %+v", filter, i, e)
		}
	}
}

// compareQueue reads a class from its beginning.
func compareQueue(t *testing.T, s *Store, records map[string]record.Record, class record.Class, now int64) {
	t.Helper()
	due, later := 0, int64(0)
	for _, rec := range records {
		switch {
		case rec.Class != class:
		case rec.Due <= now:
			due++
		case later == 0 || rec.Due < later:
			later = rec.Due
		}
	}
	last := int64(0)
	q := NewQueue(class)
	for {
		p, found, err := q.Peek(s, now, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !found {
			break
		}
		q.Pop()
		due--
		if rec := records[p.Cid]; !p.Matches(rec) || rec.Due < last {
			t.Fatalf("%+v is given for %+v, after one that was due at %d", p, rec, last)
		}
		last = records[p.Cid].Due
	}
	if due != 0 {
		t.Fatalf("%d places were not given, or twice", due)
	}
	const most = 1 << 40
	if wait := int64(q.Wait(now, most)); wait != most && wait != later-now || wait == most && later != 0 {
		t.Fatalf("the next place is due in %d, the queue says %d", later-now, wait)
	}
}

// Newest returns the latest item first, and each item once.
func TestNewest(t *testing.T) {
	s, err := storeOn(vfs.NewMem())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	at := func(due int64) record.Record {
		return record.Record{Status: api.StatusPinQueued, Mode: api.ModeRecursive, Class: record.Fresh, Due: due}
	}
	put := func(from, to int64) {
		t.Helper()
		b := s.Batch()
		for due := from; due <= to; due++ {
			rec := at(due)
			if err := b.Put(nthCid(int(due)).KeyString(), nil, &rec); err != nil {
				t.Fatal(err)
			}
		}
		if err := b.Commit(); err != nil {
			t.Fatal(err)
		}
	}
	q := NewQueue(record.Fresh)
	want := func(now int64, dues ...int64) {
		t.Helper()
		for _, due := range dues {
			p, found, err := q.Newest(s, now)
			if err != nil || found != (due > 0) || p.due != due {
				t.Fatalf("got %+v, %v, %v; want what is due at %d", p, found, err, due)
			}
			if found { // start its operation
				b, rec := s.Batch(), at(due)
				if err := errors.Join(b.Put(p.Cid, &rec, nil), b.Commit()); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	want(1, 0)
	put(1, 5)
	if p, found, err := q.Peek(s, 10, nil); err != nil || !found || p.due != 1 {
		t.Fatalf("the first is %+v, %v, %v", p, found, err)
	}
	want(10, 5, 4)
	put(11, 12)
	want(12, 12, 11, 3, 2, 1, 0)
	put(13, 14) // the second was written by a clock that was ahead
	want(13, 13, 0, 0)
	want(14, 14, 0)
}

// A release without the tally stored shorter counters.
func TestCountersOfOldRelease(t *testing.T) {
	fs := vfs.NewMem()
	s, err := storeOn(fs)
	if err != nil {
		t.Fatal(err)
	}
	rec := record.Record{Status: api.StatusPinError, Mode: api.ModeRecursive, Class: record.Dead, Due: 1, Code: api.CodeInvalid}
	b := s.Batch()
	if err := errors.Join(b.Put(nthCid(1).KeyString(), nil, &rec), b.Commit()); err != nil {
		t.Fatal(err)
	}
	counts := make([]byte, 0, 8*statusBits)
	for _, n := range s.counts {
		counts = binary.BigEndian.AppendUint64(counts, n)
	}
	if err := errors.Join(s.db.Set(keyCounts, counts, pebble.Sync), s.Close()); err != nil {
		t.Fatal(err)
	}
	if s, err = storeOn(fs); err != nil {
		t.Fatal(err)
	}
	if err := s.Check(); err != nil || s.Tally()[record.KindUnusable] != 1 {
		t.Fatalf("the tally is %v; %v", s.Tally(), err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestLayoutOfNewerRelease(t *testing.T) {
	fs := vfs.NewMem()
	s, err := storeOn(fs)
	if err != nil {
		t.Fatal(err)
	}
	newer := binary.BigEndian.AppendUint64(nil, layoutVersion+1)
	if err := errors.Join(s.db.Set(keyVersion, newer, pebble.Sync), s.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := storeOn(fs); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "layout version 3") {
		t.Fatalf("got %v", err)
	}
}
