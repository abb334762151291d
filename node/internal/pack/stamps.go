package pack

import (
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// Stamps show whether the database has lost durable writes. The database counts its syncs for each volume,
// and the volume gets the count afterwards. So no crash leaves a volume with a higher count than the
// database, and neither does a release that ignores both.
const (
	// stampPrefix starts the keys of these counts, by disk ID.
	stampPrefix = IndexPrefix + "]"
	// lagKey holds the result of Store.Lag unless that is Current.
	lagKey = IndexPrefix + "^"
	// stampInterval is the least time between two writes of stamps. One for each sync would slow small adds by 3%.
	stampInterval = 100 * time.Millisecond
)

// Lag says whether the database was found to lack writes that were durable. A higher value takes precedence.
type Lag uint32

// The values of Lag. They are stored.
const (
	Current Lag = iota
	Empty       // it had no record of a volume that was in use, as if it is new or rebuilt
	Older       // it had an earlier stamp than a volume
)

// stamps is the part of Store that keeps the stamps.
type stamps struct {
	lag atomic.Uint32 // a Lag

	stampMu   sync.Mutex                 // held while stamps or lag change, and guards the following
	unstamped map[*diskset.Volume]bool   // the volumes whose blocks were indexed since their count last advanced
	unwritten map[*diskset.Volume]uint64 // counts that are durable in the database, and not yet on their volumes
	stampedAt time.Time
}

// Lag returns what Open, or the return of a disk, has found. It survives a restart until ClearLag, and is
// set before any block of that disk is indexed.
func (s *Store) Lag() Lag { return Lag(s.lag.Load()) }

// ClearLag passes a lag to record, and resets it if that succeeds.
func (s *Store) ClearLag(record func(Lag) error) error {
	s.stampMu.Lock()
	defer s.stampMu.Unlock()
	if s.Lag() == Current {
		return nil
	}
	if err := record(s.Lag()); err != nil {
		return err
	}
	if err := s.index.Delete([]byte(lagKey), pebble.Sync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	s.lag.Store(uint32(Current))
	return nil
}

// readCount returns the number under a key, or 0 if there is none.
func (s *Store) readCount(key string) (uint64, error) {
	value, _, err := s.readKey([]byte(key))
	count, _ := binary.Uvarint(value)
	return count, err
}

func (s *Store) writeCount(key string, count uint64) error {
	if err := s.index.Set([]byte(key), binary.AppendUvarint(nil, count), pebble.NoSync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	return nil
}

// compareStamp sets the lag if a volume that is opening has a later stamp than the database. The database
// then counts on from there. used means that the volume shows in another way that it was in use before
// the database had an index.
func (s *Store) compareStamp(v *diskset.Volume, used bool) error {
	found := v.Stamp()
	s.stampMu.Lock()
	defer s.stampMu.Unlock()
	recorded, err := s.readCount(stampPrefix + v.ID)
	if err != nil || found <= recorded && !used {
		return err
	}
	lag := Empty
	if recorded > 0 && found > recorded {
		lag = Older
	}
	lag = max(lag, s.Lag())
	s.lag.Store(uint32(lag))
	if err := s.writeCount(lagKey, uint64(lag)); err != nil {
		return err
	}
	return s.writeCount(stampPrefix+v.ID, max(found, recorded))
}

// noteIndexed has the next call of Stamped give a volume a stamp.
func (s *Store) noteIndexed(v *diskset.Volume) {
	s.stampMu.Lock()
	defer s.stampMu.Unlock()
	if s.unstamped != nil {
		s.unstamped[v] = true
	}
}

// Stamped calls syncDatabase, and then stamps the repository's own directory and the disks with new blocks. Within
// stampInterval of the last stamps, it leaves that to a later call or to Close.
func (s *Store) Stamped(syncDatabase func() error) error {
	next, err := s.nextStamps()
	if err == nil {
		err = syncDatabase()
	}
	if err != nil {
		return err
	}
	s.writeStamps(next, stampInterval)
	return nil
}

// writeStamps adds durable counts to the unwritten ones, and writes all unless it did so within the interval.
func (s *Store) writeStamps(counts map[*diskset.Volume]uint64, interval time.Duration) {
	s.stampMu.Lock()
	for v, count := range s.unwritten {
		counts[v] = max(counts[v], count)
	}
	if time.Since(s.stampedAt) < interval {
		s.unwritten, counts = counts, nil
	} else {
		s.unwritten, s.stampedAt = nil, time.Now()
	}
	s.stampMu.Unlock()
	for v, count := range counts {
		v.SetStamp(count)
	}
}

// nextStamps advances the counts in the database, and returns them.
func (s *Store) nextStamps() (map[*diskset.Volume]uint64, error) {
	s.stampMu.Lock()
	defer s.stampMu.Unlock()
	if s.unstamped == nil {
		return nil, errClosed
	}
	s.unstamped[s.disks.Own()] = true
	next := map[*diskset.Volume]uint64{}
	for v := range s.unstamped {
		last, err := s.readCount(stampPrefix + v.ID)
		if err == nil {
			err = s.writeCount(stampPrefix+v.ID, last+1)
		}
		if err != nil {
			return nil, err
		}
		next[v] = last + 1
	}
	clear(s.unstamped)
	return next, nil
}

// endStamps keeps Stamped from using the database, which is closed next.
func (s *Store) endStamps() {
	s.stampMu.Lock()
	defer s.stampMu.Unlock()
	s.unstamped = nil
}
