package listing

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Source is a snapshot of a pinset.
type Source struct {
	Reader    pebble.Reader
	Meta      *statepb.Meta
	Peers     []peer.ID    // the peer table: number n is at index n-1
	SortLimit int          // maximum number of range keys to sort in memory
	Stop      func() error // an error aborts the query
}

// table is the query plan for a filter on the pins, or on the claim records of one namespace. The keys
// of claims have a claim ID where those of pins have a CID, and sort the same way.
type table struct {
	Source
	filter api.PinFilter

	claimsOf  string // the namespace whose claims are read; empty for pins
	plainOnly bool   // skip pins that have claim records
	noTrash   bool   // skip pins whose claims are all in a trash
	noShards  bool   // skip shards

	number      uint32 // number of filter.Peer, or layout.EveryPeer if it has none
	filterTypes bool   // the filter excludes the type of some existing pins

	lists   [][][]byte // CID-ordered key prefixes; a match is under some prefix of every list
	ranges  []keyRange // a match is in every range
	inexact bool       // a range also covers pins that do not match, because the name prefix is long
}

// row is a stored pin, or a claim and its options. It aliases the iterator that read it.
type row struct {
	cid   cid.Cid
	pin   *statepb.Pin
	claim *statepb.Claim // nil for a pin
}

// newTable plans a query. For claims, the filter must have no conditions on placement: Peer and Types.
func newTable(from Source, filter api.PinFilter, claimsOf string) *table {
	s := &table{Source: from, filter: filter, claimsOf: claimsOf}
	s.plan()
	return s
}

// key returns a key prefix of pins unchanged or, if the table reads claims, the equivalent for them.
func (s *table) key(prefix []byte) []byte {
	if s.claimsOf == "" {
		return prefix
	}
	return layout.ForClaims(s.claimsOf, prefix)
}

// plan chooses the indexes for the filter's conditions.
func (s *table) plan() {
	f := s.filter
	for number, count := range s.Meta.Types {
		s.filterTypes = s.filterTypes || count > 0 && !f.SelectsType(layout.TypeNames[statepb.Type(number)])
	}
	if f.Peer != "" {
		prefixes := [][]byte{layout.ByPeerKey(layout.EveryPeer, nil)}
		if s.number = s.numberOf(f.Peer); s.number != layout.EveryPeer {
			prefixes = append(prefixes, layout.ByPeerKey(s.number, nil))
		}
		s.lists = append(s.lists, prefixes)
	}
	if f.Name != "" {
		s.lists = append(s.lists, [][]byte{s.key(layout.AppendNameKey(nil, []byte(f.Name)))})
	}
	for k, v := range f.Meta {
		s.lists = append(s.lists, [][]byte{s.key(layout.AppendMetaKey(nil, []byte(k), []byte(v)))})
	}
	if f.NamePrefix != "" {
		from := s.key(layout.NamePrefixKey([]byte(f.NamePrefix)))
		s.ranges = append(s.ranges, keyRange{from, layout.PrefixEnd(from)})
		s.inexact = len(f.NamePrefix) > layout.NameBytes
	}
	if !f.CreatedAfter.IsZero() || !f.CreatedBefore.IsZero() {
		s.ranges = append(s.ranges, s.timeRange())
	}
}

// timeRange returns the index range for creation times strictly between the filter's bounds. The index
// of pins has whole seconds, so matches must filter the first and last second. That of claims is exact.
func (s *table) timeRange() keyRange {
	after, before := s.filter.CreatedAfter, s.filter.CreatedBefore
	prefix, unit := []byte{layout.PrefixByTime}, time.Second
	keyAt := func(at time.Time) []byte { return secondKey(at.Unix()) }
	if s.claimsOf != "" {
		prefix, unit = layout.Scope(layout.PrefixClaimByTime, s.claimsOf), time.Microsecond
		keyAt = func(at time.Time) []byte {
			return layout.AppendMicros(slices.Clip(prefix), at.Unix(), uint32(at.Nanosecond()/int(time.Microsecond)))
		}
	}
	out := keyRange{prefix, layout.PrefixEnd(prefix)}
	if !after.IsZero() {
		out.from = keyAt(after.Truncate(time.Microsecond).Add(time.Microsecond))
	}
	if !before.IsZero() {
		out.to = keyAt(before.Add(unit - time.Nanosecond))
	}
	if bytes.Compare(out.from, out.to) > 0 {
		out.to = out.from // empty range
	}
	return out
}

// secondKey returns the key prefix of the pins created in the given second.
func secondKey(unix int64) []byte { return layout.AppendSeconds([]byte{layout.PrefixByTime}, unix) }

// each calls fn with the matching pins in CID order until it returns false.
func (s *table) each(fn func(row) (bool, error)) error {
	if len(s.ranges) > 0 {
		found, err := s.candidates()
		if err != nil {
			return err
		}
		if found != nil {
			return s.visit(found, fn)
		}
	}
	if len(s.lists) == 0 {
		return s.scan(fn)
	}
	from, err := s.openLists()
	if err != nil {
		return err
	}
	return errors.Join(s.visit(from, fn), from.close())
}

// scan reads every row without using an index, and calls fn with those that match.
func (s *table) scan(fn func(row) (bool, error)) error {
	pins, err := newCursor(s.Reader, s.key([]byte{layout.PrefixPin}), s.filter.After.Cid)
	if err != nil {
		return err
	}
	for ; pins.valid(); pins.it.Next() {
		if more, err := s.yieldIfMatch(pins.cid(), pins, fn); err != nil || !more {
			return errors.Join(err, pins.close())
		}
	}
	return pins.close()
}

// candidates returns the sorted CIDs of the most selective index, or nil if every index has too
// many to sort.
func (s *table) candidates() (*sliceIterator, error) {
	var sources []cidIterator
	if len(s.lists) > 0 {
		lists, err := s.openLists()
		if err != nil {
			return nil, err
		}
		sources = append(sources, lists)
	}
	for _, r := range s.ranges {
		from, err := s.openRange(r, s.filter.After.Cid)
		if err != nil {
			for _, open := range sources {
				err = errors.Join(err, open.close())
			}
			return nil, err
		}
		sources = append(sources, from)
	}
	return shortest(sources, s.SortLimit/len(sources))
}

func (s *table) openLists() (*intersection, error) {
	out := &intersection{unions: make([]union, len(s.lists)), stop: s.Stop}
	for i, prefixes := range s.lists {
		for _, prefix := range prefixes {
			c, err := newCursor(s.Reader, prefix, s.filter.After.Cid)
			if err != nil {
				return nil, errors.Join(err, out.close())
			}
			out.unions[i] = append(out.unions[i], c)
		}
	}
	return out, nil
}

// matches checks every condition, because an index may yield false positives.
func (s *table) matches(pin *statepb.Pin) bool {
	f := &s.filter
	if s.plainOnly && pin.Claimed || s.noTrash && layout.OnlyInTrash(pin) || s.noShards && layout.IsShard(pin) {
		return false
	}
	if s.filterTypes && !f.SelectsType(layout.TypeNames[pin.Type]) {
		return false
	}
	if f.Peer != "" && !s.allocated(pin) {
		return false
	}
	if f.Name != "" && string(pin.Name) != f.Name {
		return false
	}
	if len(pin.Name) < len(f.NamePrefix) || string(pin.Name[:len(f.NamePrefix)]) != f.NamePrefix {
		return false
	}
	if len(f.Meta) > 0 && !hasMeta(pin, f.Meta) {
		return false
	}
	if f.CreatedAfter.IsZero() && f.CreatedBefore.IsZero() {
		return true
	}
	at := layout.CreatedAt(pin)
	return (f.CreatedAfter.IsZero() || at.After(f.CreatedAfter)) && (f.CreatedBefore.IsZero() || at.Before(f.CreatedBefore))
}

func (s *table) allocated(pin *statepb.Pin) bool {
	holders := layout.Holders(pin)
	return slices.Contains(holders, layout.EveryPeer) || slices.Contains(holders, s.number)
}

func hasMeta(pin *statepb.Pin, want map[string]string) bool {
	met := 0
	for _, kv := range layout.Distinct(pin.Metadata) {
		if value, ok := want[string(kv.Key)]; ok && value == string(kv.Value) {
			met++
		}
	}
	return met == len(want)
}

// count returns the number of matching rows. It uses counters or indexes alone where they are
// exact, and reads the rows otherwise. It must not be used with plainOnly, noTrash or noShards.
func (s *table) count() (uint64, error) {
	switch {
	case s.claimsOf != "" && !s.indexed():
		return s.claimCount()
	case !s.filterTypes && len(s.lists) == 0 && len(s.ranges) == 0:
		return s.Meta.Pins, nil
	case len(s.lists) == 0 && len(s.ranges) == 0:
		return s.countTypes(s.Meta.Types), nil
	case !s.filterTypes && len(s.ranges) == 0 && len(s.lists) == 1 && s.filter.Peer != "":
		return s.countPeer()
	case !s.filterTypes && len(s.ranges) == 0:
		from, err := s.openLists()
		if err != nil {
			return 0, err
		}
		return s.countAll(from)
	case !s.filterTypes && len(s.ranges) == 1 && len(s.lists) == 0 && s.filter.NamePrefix == "" && s.claimsOf == "":
		return s.countTimes()
	case !s.filterTypes && len(s.ranges) == 1 && len(s.lists) == 0 && !s.inexact:
		from, err := s.openRange(s.ranges[0], cid.Undef)
		if err != nil {
			return 0, err
		}
		return s.countAll(from)
	}
	return s.countRows()
}

// indexed reports whether the filter has a condition that an index serves.
func (s *table) indexed() bool { return len(s.lists) > 0 || len(s.ranges) > 0 }

// claimCount returns the number of claim records in the table's namespace.
func (s *table) claimCount() (uint64, error) {
	if s.claimsOf == api.DefaultNamespace {
		return s.Meta.DefaultClaims, nil
	}
	namespace, err := layout.LoadNamespace(s.Reader, s.claimsOf)
	return namespace.GetClaims(), err
}

// countRows reads and counts the matching rows.
func (s *table) countRows() (uint64, error) {
	count := uint64(0)
	err := s.each(func(row) (bool, error) {
		count++
		return true, nil
	})
	return count, err
}

// countTimes counts the pins created between two times. Complete seconds are counted in the index;
// only the pins in partial seconds are read.
func (s *table) countTimes() (uint64, error) {
	all := s.ranges[0]
	inner := all
	if !s.filter.CreatedAfter.IsZero() {
		inner.from = secondKey(s.filter.CreatedAfter.Unix() + 1)
	}
	if !s.filter.CreatedBefore.IsZero() {
		inner.to = secondKey(s.filter.CreatedBefore.Unix())
	}
	if bytes.Compare(inner.from, inner.to) >= 0 {
		return s.countMatches(all)
	}
	from, err := s.openRange(inner, cid.Undef)
	if err != nil {
		return 0, err
	}
	count, err := s.countAll(from)
	for _, part := range []keyRange{keyRange{all.from, inner.from}, keyRange{inner.to, all.to}} {
		if err != nil {
			return 0, err
		}
		n := uint64(0)
		n, err = s.countMatches(part)
		count += n
	}
	return count, err
}

// countMatches reads the pins in an index range and counts those that match.
func (s *table) countMatches(keys keyRange) (count uint64, err error) {
	from, err := s.openRange(keys, cid.Undef)
	if err != nil {
		return 0, err
	}
	err = s.visit(from, func(row) (bool, error) {
		count++
		return true, nil
	})
	return count, errors.Join(err, from.close())
}

func (s *table) countTypes(counters []uint64) uint64 {
	out := uint64(0)
	for number, count := range counters {
		if s.filter.SelectsType(layout.TypeNames[statepb.Type(number)]) {
			out += count
		}
	}
	return out
}

func (s *table) countPeer() (uint64, error) {
	if s.number == layout.EveryPeer {
		return s.Meta.Everywhere, nil
	}
	named, err := loadCount(s.Reader, s.number)
	return named + s.Meta.Everywhere, err
}

func (s *table) countAll(w cidIterator) (uint64, error) {
	count := uint64(0)
	for _, ok := w.next(); ok; _, ok = w.next() {
		if err := s.Stop(); err != nil {
			return 0, errors.Join(err, w.close())
		}
		count++
	}
	return count, w.close()
}

// numberOf returns a peer's number, or layout.EveryPeer if no pin was ever explicitly allocated to it.
func (s *table) numberOf(id peer.ID) uint32 {
	return uint32(slices.Index(s.Peers, id) + 1)
}

// loadCount returns the number of pins explicitly allocated to a peer.
func loadCount(r pebble.Reader, number uint32) (uint64, error) {
	value, found, err := layout.Get(r, layout.PeerKey(layout.PrefixPeerPins, number))
	if err != nil || !found {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("pin counter of peer number %d has %d bytes, want 8", number, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}
