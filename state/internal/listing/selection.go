package listing

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Selection answers queries for a filter. Without a namespace it reads the stored pins, and
// for api.AllNamespaces those that are not only in a trash. For a
// namespace it reads that namespace's claims, and for the default one also the pins that have no
// claim records. That one and api.AllNamespaces have shards only if the filter names their type.
type Selection struct {
	Source
	filter api.PinFilter
	pins   *table // nil if no pin can be a result
	claims *table // nil if no claim record can be a result
}

// Select plans the queries for a filter.
func Select(from Source, filter api.PinFilter) *Selection {
	s := &Selection{Source: from, filter: filter}
	isDefault := filter.Namespace == api.DefaultNamespace
	switch {
	case filter.Namespace == "" || filter.Namespace == api.AllNamespaces, isDefault && from.Meta.ClaimedPins == 0:
		s.pins = newTable(from, filter, "")
		s.pins.noTrash = filter.Namespace == api.AllNamespaces && from.Meta.TrashedPins > 0
		s.pins.noShards = s.hidesShards()
		return s
	case isDefault && from.Meta.Pins > from.Meta.ClaimedPins:
		s.pins = newTable(from, filter, "")
		s.pins.plainOnly, s.pins.noShards = true, s.hidesShards()
	}
	if !isDefault || from.Meta.DefaultClaims > 0 {
		filter.Peer, filter.Types = "", nil
		s.claims = newTable(from, filter, filter.Namespace)
	}
	return s
}

// hidesShards reports whether there are shards that the results must omit.
func (s *Selection) hidesShards() bool {
	return s.Meta.ShardPins > 0 && s.filter.Namespace != "" && !slices.Contains(s.filter.Types, api.TypeShard)
}

// order is a way to read a table, such as table.each.
type order func(*table, func(row) (bool, error)) error

// Pins calls fn with the matching pins in CID order until it returns false. If the filter names a
// namespace, each pin has the options of that namespace's claims.
func (s *Selection) Pins(fn func(api.Pin) (bool, error)) error {
	return s.views((*table).each, func(a, b api.Pin) int { return strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()) }, fn)
}

// Newest is like Pins but orders by creation second, newest first.
func (s *Selection) Newest(fn func(api.Pin) (bool, error)) error {
	byTime := func(t *table, fn func(row) (bool, error)) error { return t.eachInRange(t.timeRange(), true, fn) }
	return s.views(byTime, func(a, b api.Pin) int { return b.Timestamp.Compare(a.Timestamp) }, fn)
}

// BelowMax calls fn, until it returns false, with the pins that are allocated to fewer peers than
// both their maximum replication factor and holders. Pins with the fewest come first.
func (s *Selection) BelowMax(holders int, fn func(api.Pin) (bool, error)) error {
	end := layout.PeerKey(layout.PrefixBelowMax, uint32(min(holders, maxHolders)))
	return s.pins.eachInRange(keyRange{[]byte{layout.PrefixBelowMax}, end}, false, converted(s.pinOf, fn))
}

// Under calls fn, until it returns false, with the pins whose index keys have a prefix, in key order.
func (s *Selection) Under(prefix []byte, fn func(api.Pin) (bool, error)) error {
	return s.pins.eachInRange(keyRange{prefix, layout.PrefixEnd(prefix)}, false, converted(s.pinOf, fn))
}

// maxHolders exceeds the number of holders of any pin.
const maxHolders = 1 << 30

// NewestClaims calls fn with the matching claims, newest first, until it returns false.
func (s *Selection) NewestClaims(fn func(api.Claim) (bool, error)) error {
	if s.filter.Namespace == api.AllNamespaces {
		return errAllClaims()
	}
	var plain, records stream[api.Claim]
	if s.pins != nil {
		plain = func(fn func(api.Claim) (bool, error)) error { return s.pins.newest(converted(claimOf, fn)) }
	}
	if s.claims != nil {
		records = func(fn func(api.Claim) (bool, error)) error {
			return s.eachClaim((*table).newest, converted(claimOf, fn))
		}
	}
	return merge(plain, records, func(a, b api.Claim) int {
		if order := b.Created.Compare(a.Created); order != 0 {
			return order
		}
		return strings.Compare(b.ID.Cid.KeyString(), a.ID.Cid.KeyString())
	}, fn)
}

func errAllClaims() error {
	return api.Errorf(api.CodeInvalid, "claims can only be listed for one namespace; name it instead of %s", api.AllNamespaces)
}

func (s *Selection) pinOf(r row) (api.Pin, error) { return layout.PinFromProto(r.cid, r.pin, s.Peers) }

func claimOf(r row) (api.Claim, error) {
	if r.claim == nil {
		r.claim = layout.PlainClaim(r.pin)
	}
	return layout.ClaimFromProto(r.cid, r.claim)
}

// converted returns a callback that converts each row with convert and passes the result to fn.
func converted[T api.Pin | api.Claim](convert func(row) (T, error), fn func(T) (bool, error)) func(row) (bool, error) {
	return func(r row) (bool, error) {
		item, err := convert(r)
		if err != nil {
			return false, err
		}
		return fn(item)
	}
}

// views calls fn with the matching pins and with the pins built from matching claims, merged into
// one sequence. compare must describe the order in which read yields rows.
func (s *Selection) views(read order, compare func(a, b api.Pin) int, fn func(api.Pin) (bool, error)) error {
	var pins, views stream[api.Pin]
	if s.pins != nil {
		pins = func(fn func(api.Pin) (bool, error)) error { return read(s.pins, converted(s.pinOf, fn)) }
	}
	if s.claims != nil {
		views = func(fn func(api.Pin) (bool, error)) error {
			return s.eachView(read, func(r row, pin *statepb.Pin, own []*statepb.Claim) (bool, error) {
				view, err := s.viewOf(r, pin, own)
				if err != nil {
					return false, err
				}
				return fn(view)
			})
		}
	}
	return merge(pins, views, compare, fn)
}

// placedFunc receives a claim, its pin and all claims of its namespace on that pin.
type placedFunc func(r row, pin *statepb.Pin, own []*statepb.Claim) (bool, error)

// viewOf returns the view of a pin with the name, metadata and time of the claim in r.
func (s *Selection) viewOf(r row, pin *statepb.Pin, own []*statepb.Claim) (api.Pin, error) {
	view, err := layout.View(r.cid, pin, own, s.Peers)
	if err != nil || !s.selectsByLabel() {
		return view, err
	}
	claim, err := claimOf(r)
	view.Name, view.Metadata, view.Timestamp = claim.Options.Name, claim.Options.Metadata, claim.Created
	return view, err
}

// eachView calls fn once for each CID whose shown claim in the namespace matches. A namespace sees
// a pin with the name, metadata and time of that claim.
func (s *Selection) eachView(read order, fn placedFunc) error {
	return s.eachPlaced(read, func(r row, pin *statepb.Pin, own []*statepb.Claim) (bool, error) {
		if layout.CompareClaims(s.shown(own), r.claim) != 0 {
			return true, nil
		}
		return fn(r, pin, own)
	})
}

// selectsByLabel reports whether the filter has a condition on the name or the metadata.
func (s *Selection) selectsByLabel() bool {
	return s.filter.Name != "" || s.filter.NamePrefix != "" || len(s.filter.Meta) > 0
}

// shown is layout.ShownClaim, except that a filter by name or metadata also finds a CID under its earlier names.
// Replaced claims and those of IPNS names stay hidden.
func (s *Selection) shown(own []*statepb.Claim) *statepb.Claim {
	newest := layout.ShownClaim(own)
	if len(own) == 1 || !s.selectsByLabel() || s.hasLabels(newest.Options) {
		return newest
	}
	named := slices.DeleteFunc(slices.Clone(own), func(claim *statepb.Claim) bool {
		return len(claim.Options.Name) == 0 || !s.hasLabels(claim.Options) || len(claim.ReplacedBy) > 0 || layout.IsNameKey(claim.Key)
	})
	if len(named) == 0 {
		return newest
	}
	return layout.ShownClaim(named)
}

// hasLabels reports whether options meet the filter's conditions on the name and the metadata.
func (s *Selection) hasLabels(options *statepb.Pin) bool {
	pin := api.Pin{Type: api.TypeData, PinOptions: api.PinOptions{Name: string(options.Name), Metadata: map[string]string{}}}
	for _, entry := range options.Metadata {
		pin.Metadata[string(entry.Key)] = string(entry.Value)
	}
	return api.PinFilter{Name: s.filter.Name, NamePrefix: s.filter.NamePrefix, Meta: s.filter.Meta}.Selects(pin)
}

// placement returns a query for the filter's Peer and Types conditions, which apply to a claim's
// pin and not to the claim itself. It returns nil if there are none.
func (s *Selection) placement() *table {
	conditions := newTable(s.Source, api.PinFilter{Peer: s.filter.Peer, Types: s.filter.Types}, "")
	if !conditions.filterTypes && s.filter.Peer == "" {
		return nil
	}
	return conditions
}

// eachClaim calls fn with the matching claim records. It reads their pins only if the filter needs them.
func (s *Selection) eachClaim(read order, fn func(row) (bool, error)) error {
	if s.placement() == nil {
		return read(s.claims, fn)
	}
	return s.eachPlaced(read, func(r row, _ *statepb.Pin, _ []*statepb.Claim) (bool, error) { return fn(r) })
}

// eachPlaced calls fn with the matching claim records and their pins.
func (s *Selection) eachPlaced(read order, fn placedFunc) error {
	viewer, err := NewViewer(s.Reader, s.claims.claimsOf)
	if err != nil {
		return err
	}
	placement := s.placement()
	err = read(s.claims, func(r row) (bool, error) {
		pin, own, err := viewer.Load(r.cid)
		switch {
		case err != nil:
			return false, err
		case len(own) == 0:
			return false, fmt.Errorf("the pinset is inconsistent: a namespace has a claim on %s, but its pin record is missing", r.cid)
		case placement != nil && !placement.matches(pin):
			return true, nil
		}
		return fn(r, pin, own)
	})
	return errors.Join(err, viewer.Close())
}

// stream calls fn with one item after the other until it returns false.
type stream[T api.Pin | api.Claim] func(fn func(T) (bool, error)) error

// merge calls fn with the items of two sorted streams, in order, until it returns false. Either may be nil.
func merge[T api.Pin | api.Claim](first, second stream[T], compare func(a, b T) int, fn func(T) (bool, error)) error {
	switch {
	case first == nil && second == nil:
		return nil
	case first == nil:
		return second(fn)
	case second == nil:
		return first(fn)
	}
	var secondErr error
	next, stop := iter.Pull(func(yield func(T) bool) {
		secondErr = second(func(item T) (bool, error) { return yield(item), nil })
	})
	defer stop()
	waiting, ok := next()
	more := true
	// flush passes on the items of second that come before limit, or all if it is nil.
	flush := func(limit *T) (err error) {
		for ok && more && err == nil && (limit == nil || compare(waiting, *limit) <= 0) {
			if more, err = fn(waiting); more && err == nil {
				waiting, ok = next()
			}
		}
		return errors.Join(err, secondErr)
	}
	err := first(func(item T) (_ bool, err error) {
		if err = flush(&item); err == nil && more {
			more, err = fn(item)
		}
		return more, err
	})
	if err != nil {
		return err
	}
	return flush(nil)
}
