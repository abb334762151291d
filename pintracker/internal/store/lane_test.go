package store

import (
	"encoding/binary"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// queue writes fresh records into a lane, the first of them due at from.
func queue(t *testing.T, s *Store, lane uint8, from, to int64) {
	t.Helper()
	b := s.Batch()
	for due := from; due <= to; due++ {
		rec := record.Record{Status: api.StatusPinQueued, Mode: api.ModeRecursive, Class: record.Fresh, Due: due, Lane: lane}
		if err := b.Put(nthCid(int(due)).KeyString(), nil, &rec); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.Commit(); err != nil {
		t.Fatal(err)
	}
}

// take dequeues up to limit items and returns their lanes.
func take(t *testing.T, s *Store, q *Queue, limit int, load func(uint8) (int, bool)) (lanes []uint8) {
	t.Helper()
	for len(lanes) < limit {
		p, found, err := q.Peek(s, 1<<40, load)
		if err != nil {
			t.Fatal(err)
		}
		if !found {
			break
		}
		q.Pop()
		lanes = append(lanes, p.Lane)
	}
	return lanes
}

// However long one lane is, the next item comes from a lane with fewer pins in progress.
func TestLanesTakeTurns(t *testing.T) {
	s, err := storeOn(vfs.NewMem())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	queue(t, s, 0, 1, 2000)
	queue(t, s, 7, 2001, 4000)
	q := NewQueue(record.Fresh)
	take(t, s, q, 501, nil)
	queue(t, s, 255, 4001, 4002)
	if got := take(t, s, q, 5, nil); string(got) != string([]uint8{255, 0, 7, 255, 0}) {
		t.Errorf("the turns are those of %v", got)
	}
	busy := func(lane uint8) (int, bool) { return 10 + int(lane), true }
	if got := take(t, s, q, 3, busy); string(got) != string([]uint8{0, 0, 0}) {
		t.Errorf("beside others with more under way the turns are those of %v", got)
	}
	if got := take(t, s, q, 10_000, func(lane uint8) (int, bool) { return 1, lane == 7 }); len(got) != 2000-251-1 {
		t.Errorf("lane 7 gave %d more", len(got))
	}
	if got := take(t, s, q, 10_000, nil); len(got) != 2000-250-2-3 {
		t.Errorf("then there were %d more", len(got))
	}
	if err := s.Check(); err != nil {
		t.Error(err)
	}
}

// Items queued by a release without lanes are found, and that release cannot open a store that may have
// lanes.
func TestQueueOfOldRelease(t *testing.T) {
	fs := vfs.NewMem()
	s, err := storeOn(fs)
	if err != nil {
		t.Fatal(err)
	}
	queue(t, s, 0, 1, 10)
	former := binary.BigEndian.AppendUint64(nil, 1)
	if err := errors.Join(s.db.Set(keyVersion, former, pebble.Sync), s.Close()); err != nil {
		t.Fatal(err)
	}
	if s, err = storeOn(fs); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if got := take(t, s, NewQueue(record.Fresh), 100, nil); len(got) != 10 {
		t.Errorf("%d of 10 places are found", len(got))
	}
	if version, err := s.readUint64(keyVersion); version != 1 || err != nil || !s.OldLayout() {
		t.Errorf("Open changed the layout to %d, %v", version, err)
	}
	if err := s.Upgrade(); err != nil || s.OldLayout() {
		t.Fatalf("Upgrade: %v", err)
	}
	if version, err := s.readUint64(keyVersion); version != layoutVersion || err != nil {
		t.Errorf("the layout is %d, %v", version, err)
	}
}
