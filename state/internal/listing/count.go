package listing

import (
	"errors"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Count returns the number of pins that Pins would list.
func (s *Selection) Count() (uint64, error) {
	if count, ok, err := s.countFromCounters(); ok || err != nil {
		return count, err
	}
	count, err := s.countPins()
	if err != nil || s.claims == nil {
		return count, err
	}
	err = s.eachView((*table).each, func(row, *statepb.Pin, []*statepb.Claim) (bool, error) {
		count++
		return true, nil
	})
	return count, err
}

// countFromCounters counts the matching pins of a namespace from stored counters, without a scan.
// ok is false if the filter has a condition that no counter covers.
func (s *Selection) countFromCounters() (count uint64, ok bool, err error) {
	all := newTable(s.Source, s.filter, "")
	byPeer := s.filter.Peer != "" && len(all.lists) == 1 && len(all.ranges) == 0 && !all.filterTypes
	switch isDefault := s.filter.Namespace == api.DefaultNamespace; {
	case isDefault && s.Meta.ShardPins > 0 && !s.hidesShards(): // the counters treat shards as foreign
	case isDefault && !all.indexed():
		return all.countTypes(s.Meta.Types) - all.countTypes(s.Meta.ForeignTypes), true, nil
	case isDefault && byPeer:
		count, err = all.countPeer()
		for number, foreign := range s.Meta.ForeignHolders {
			if uint32(number) == layout.EveryPeer || uint32(number) == all.number {
				count -= foreign
			}
		}
		return count, true, err
	case s.claims != nil && !all.indexed() && !all.filterTypes:
		namespace, err := layout.LoadNamespace(s.Reader, s.filter.Namespace)
		return namespace.GetCids(), true, err
	}
	return 0, false, nil
}

// CountClaims returns the number of matching claims.
func (s *Selection) CountClaims() (uint64, error) {
	if s.filter.Namespace == api.AllNamespaces {
		return 0, errAllClaims()
	}
	count, err := s.countPins()
	if err != nil || s.claims == nil {
		return count, err
	}
	if s.placement() == nil {
		records, err := s.claims.count()
		return count + records, err
	}
	err = s.eachClaim((*table).each, func(row) (bool, error) {
		count++
		return true, nil
	})
	return count, err
}

// countPins counts the matches in s.pins. The indexes do not say which pins have claim records, so
// to exclude those it reads the matching pins or the claimed pins, whichever are fewer.
func (s *Selection) countPins() (uint64, error) {
	switch {
	case s.pins == nil:
		return 0, nil
	case s.pins.noShards:
		return s.countWithoutShards()
	case !s.pins.plainOnly && !s.pins.noTrash:
		return s.pins.count()
	case s.pins.indexed() || s.pins.filterTypes:
	case s.pins.noTrash:
		return s.Meta.Pins - s.Meta.TrashedPins, nil
	default:
		return s.Meta.Pins - s.Meta.ClaimedPins, nil
	}
	all := newTable(s.Source, s.filter, "")
	count, err := all.count()
	if err != nil {
		return 0, err
	}
	if count <= s.Meta.ClaimedPins {
		return s.pins.countRows()
	}
	index, err := newCursor(s.Reader, []byte{layout.PrefixClaimByCid}, cid.Undef)
	if err != nil {
		return 0, err
	}
	claimed := &claimedPins{index: index}
	err = all.visit(claimed, func(r row) (bool, error) {
		if s.pins.plainOnly || layout.OnlyInTrash(r.pin) {
			count--
		}
		return true, nil
	})
	return count, errors.Join(err, claimed.close())
}

// countWithoutShards is countPins for a table that skips shards. It reads the matching pins or the shards,
// whichever are fewer.
func (s *Selection) countWithoutShards() (uint64, error) {
	with, pins := *s, *s.pins
	with.pins, pins.noShards = &pins, false
	count, err := with.countPins()
	switch {
	case err != nil || !s.filter.SelectsType(api.TypeShard):
		return count, err
	case !pins.indexed():
		return count - s.Meta.ShardPins, nil
	case count <= s.Meta.ShardPins:
		return s.pins.countRows()
	}
	shards, err := pins.countMatches(keyRange{[]byte{layout.PrefixShard}, []byte{layout.PrefixShard + 1}})
	return count - shards, err
}
