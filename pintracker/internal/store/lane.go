package store

import (
	"encoding/binary"
	"errors"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// lane reads the items of one lane in order. It keeps a cursor, so that it does not rescan the keys
// that were dequeued. No item can appear behind the cursor, because items are never queued with a
// due time before the current tick.
type lane struct {
	class  record.Class
	number uint8
	cursor []byte // last key read, without its prefix
	ahead  []Item
	full   bool  // ahead was filled to its limit, so more may be due
	next   int64 // due time of the first future item; 0 if there is none

	seen   int64  // takeNewest has seen all items up to this tick
	newest []byte // key that takeNewest last returned
}

const (
	readAhead     = 512 // items buffered for lane 0
	readAheadMany = 32  // items buffered for each of the many other lanes
)

func (l *lane) prefix() []byte { return appendLane(make([]byte, 0, 10), l.class, l.number) }

// appendLane appends the two-byte key prefix of a lane.
func appendLane(key []byte, class record.Class, lane uint8) []byte {
	if lane == 0 {
		return append(key, prefixQueue, byte(class))
	}
	if class != record.Fresh {
		return append(key, prefixClass+byte(class), lane)
	}
	return append(key, prefixLane, lane)
}

// appendQueuePrefix appends the queue key of rec, without its CID.
func appendQueuePrefix(key []byte, rec *record.Record) []byte {
	class, lane := rec.Queue()
	return binary.BigEndian.AppendUint64(appendLane(key, class, lane), uint64(rec.Due))
}

func sameLane(a, b *record.Record) bool {
	class, lane := a.Queue()
	otherClass, otherLane := b.Queue()
	return class == otherClass && lane == otherLane
}

// peek returns the first item that is due at now.
func (l *lane) peek(s *Store, now int64) (Item, bool, error) {
	// An idle tracker is woken often, so read the database only if something can be due.
	if mayBeDue := l.full || s.dirtyLanes[l.class].has(l.number) || l.next != 0 && l.next <= now; len(l.ahead) == 0 && mayBeDue {
		if err := s.withDB(func() error { return l.fill(s, now) }); err != nil {
			return Item{}, false, err
		}
	}
	if len(l.ahead) == 0 {
		return Item{}, false, nil
	}
	return l.ahead[0], true, nil
}

func (l *lane) takeNewest(s *Store, now int64) (p Item, found bool, err error) {
	prefix := l.prefix()
	at := func(due int64) []byte { return binary.BigEndian.AppendUint64(prefix[:2:2], uint64(due)) }
	err = s.withDB(func() (err error) {
		it, err := s.scan(prefix, nil, false)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, it.Close()) }()
		// Resume from the last position, to avoid rescanning the tombstones of dequeued items.
		from := l.newest
		if it.SeekGE(at(l.seen+1)) && l.decodeItem(it.Key()).due <= now { // a newer item has become due
			from = at(now + 1)
		}
		l.seen = now
		if from == nil {
			return it.Error()
		}
		l.newest = append(l.newest[:0], prefix...) // sorts before every item, in case none is left
		if it.SeekLT(from) {
			l.newest = append(l.newest[:0], it.Key()...)
			p, found = l.decodeItem(it.Key()), true
		}
		return it.Error()
	})
	return p, found, err
}

func (l *lane) decodeItem(key []byte) Item {
	return Item{Cid: string(key[10:]), Lane: l.number, class: l.class, due: int64(binary.BigEndian.Uint64(key[2:]))}
}

func (l *lane) fill(s *Store, now int64) (err error) {
	it, err := s.scan(l.prefix(), l.cursor, l.cursor != nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	limit := readAhead
	if l.number > 0 {
		limit = readAheadMany
	}
	l.next, l.full, l.ahead = 0, false, l.ahead[:0]
	s.dirtyLanes[l.class].remove(l.number)
	for ok := it.First(); ok; ok = it.Next() {
		p := l.decodeItem(it.Key())
		if p.due > now {
			l.next = p.due
			break
		}
		if l.full = len(l.ahead) == limit; l.full {
			break
		}
		l.ahead = append(l.ahead, p)
		l.cursor = append(l.cursor[:0], it.Key()[2:]...)
	}
	return it.Error()
}
