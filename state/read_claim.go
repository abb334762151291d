package state

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/internal/listing"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// PlainClaim returns the claim that a pin without claim records stands for: one of the default
// namespace, with an empty key and the pin's options.
func PlainClaim(pin api.Pin) api.Claim {
	return api.Claim{Namespace: api.DefaultNamespace, ID: api.ClaimID{Cid: pin.Cid}, Options: pin.PinOptions,
		Inherited: pin.Inherited, Created: pin.Timestamp, Renewed: pin.Renewed}
}

// HasClaims reports whether the pinset has any claim record. It does not access the disk.
func (r *reader) HasClaims() bool { return r.databases.current().cached().meta.Claims > 0 }

// ClaimsOn returns the claim records of all namespaces on a CID, oldest first. A plain pin has none.
// A writer must read the pin's revision before its claims.
func (r *reader) ClaimsOn(c cid.Cid) (claims []api.Claim, err error) {
	if pin, _, err := r.Get(c); err != nil || !pin.Claimed {
		return nil, err
	}
	err = r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
		claims, err = loadClaims(snapshot, c)
		return err
	})
	return claims, err
}

func loadClaims(snapshot pebble.Reader, c cid.Cid) ([]api.Claim, error) {
	stored, err := layout.LoadClaims(snapshot, c)
	if err != nil {
		return nil, err
	}
	return layout.ClaimsFromProto(c, stored)
}

// ClaimsOf returns one namespace's claims on a CID, oldest first. A plain pin appears as the default
// namespace's primary claim. An empty name means the default namespace.
func (r *reader) ClaimsOf(namespace string, c cid.Cid) (claims []api.Claim, err error) {
	namespace = cmp.Or(namespace, api.DefaultNamespace)
	pin, found, err := r.Get(c)
	switch {
	case found && !pin.Claimed && !pin.IsShard() && namespace == api.DefaultNamespace:
		return []api.Claim{PlainClaim(pin)}, nil
	case !pin.Claimed:
		return nil, err
	}
	err = r.withOwnClaims(namespace, c, func(_ *generation, _ *statepb.Pin, own []*statepb.Claim) error {
		claims, err = layout.ClaimsFromProto(c, own)
		return err
	})
	return claims, err
}

// View returns a pin with the options of one namespace's claims on it, and whether there are any.
// An empty name means the default namespace; api.AllNamespaces returns the stored pin that all share.
// No namespace sees a shard.
func (r *reader) View(namespace string, c cid.Cid) (view api.Pin, found bool, err error) {
	namespace = cmp.Or(namespace, api.DefaultNamespace)
	pin, pinned, err := r.Get(c)
	switch {
	case pin.IsShard():
		return api.Pin{}, false, err
	case namespace == api.AllNamespaces, !pin.Claimed && namespace == api.DefaultNamespace:
		return pin, pinned, err
	case !pin.Claimed:
		return api.Pin{}, false, err
	}
	err = r.withOwnClaims(namespace, c, func(g *generation, pin *statepb.Pin, own []*statepb.Claim) error {
		view, err = layout.View(c, pin, own, *g.peers.Load())
		found = err == nil
		return err
	})
	return view, found, err
}

// withOwnClaims calls fn with a pin and a namespace's claims on it, if there are any.
func (r *reader) withOwnClaims(namespace string, c cid.Cid, fn func(*generation, *statepb.Pin, []*statepb.Claim) error) error {
	return r.withSnapshot(func(g *generation, snapshot pebble.Reader) error {
		viewer, err := listing.NewViewer(snapshot, namespace)
		if err != nil {
			return err
		}
		pin, own, err := viewer.Load(c)
		if err == nil && len(own) > 0 {
			err = fn(g, pin, own)
		}
		return errors.Join(err, viewer.Close())
	})
}

// NewestClaims lists the claims of filter.Namespace that match filter, newest first by microsecond. In the
// default namespace, which an empty name also selects, plain pins appear as primary claims. After is ignored.
//
// Up to 65,536 matches of the name and metadata conditions are read from the indexes and sorted. Otherwise
// the claims are read in order of time. Plain pins are read a second at a time.
func (r *reader) NewestClaims(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Claim, error] {
	filter.Namespace, filter.After = cmp.Or(filter.Namespace, api.DefaultNamespace), api.Cid{}
	return list(ctx, r, filter, (*listing.Selection).NewestClaims)
}

// CountClaims returns the number of claims that NewestClaims would list without a limit. Without
// conditions it comes from counters.
func (r *reader) CountClaims(ctx context.Context, filter api.PinFilter) (count uint64, err error) {
	filter.Namespace, filter.After, filter.Limit = cmp.Or(filter.Namespace, api.DefaultNamespace), api.Cid{}, 0
	err = r.withSelection(ctx, filter, func(s *listing.Selection) error {
		count, err = s.CountClaims()
		return err
	})
	return count, err
}

// PendingClaims lists a namespace's claims whose size has not been measured yet, ordered by binary
// CID and key. If after is defined, it starts after that claim.
func (r *reader) PendingClaims(namespace string, after api.ClaimID) iter.Seq2[api.Claim, error] {
	scope := layout.Scope(layout.PrefixClaimPending, cmp.Or(namespace, api.DefaultNamespace))
	end := layout.PrefixEnd(scope)
	if after.Defined() {
		scope = append(append(append(scope, after.Cid.Bytes()...), after.Key...), 0)
	}
	return r.indexedClaims(scope, end)
}

// ClaimsAfter lists the claim records of all namespaces, ordered by namespace, binary CID and key. If after
// has an ID, it starts after that claim.
func (r *reader) ClaimsAfter(after api.Claim) iter.Seq2[api.Claim, error] {
	from := []byte{layout.PrefixClaim}
	if after.ID.Defined() {
		from = append(layout.ClaimKey(after.ID.Cid.Bytes(), layout.ClaimRef{Namespace: after.Namespace, Key: after.ID.Key}), 0)
	}
	return r.indexedClaims(from, []byte{layout.PrefixClaim + 1})
}

// ReplacedClaims lists the claims of all namespaces that have ReplacedBy set.
func (r *reader) ReplacedClaims() iter.Seq2[api.Claim, error] {
	return r.indexedClaims([]byte{layout.PrefixClaimReplaced}, []byte{layout.PrefixClaimReplaced + 1})
}

// ExpiredClaims lists the claims of all namespaces that have expired at now, earliest first.
func (r *reader) ExpiredClaims(now time.Time) iter.Seq2[api.Claim, error] {
	return r.indexedClaims([]byte{layout.PrefixClaimExpiry}, layout.AppendSeconds([]byte{layout.PrefixClaimExpiry}, now.Unix()+1))
}

// indexedClaims lists the claims that the index keys from from up to, but excluding, to refer to.
func (r *reader) indexedClaims(from, to []byte) iter.Seq2[api.Claim, error] {
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(api.Claim) error) error {
		stop := r.databases.stopCheck(context.Background())
		return layout.ScanRange(snapshot, from, to, func(key, _ []byte) error {
			c, ref, err := layout.ParseClaimKey(key)
			if err = cmp.Or(err, stop()); err != nil {
				return err
			}
			stored, err := layout.LoadClaim(snapshot, c, ref)
			if err != nil {
				return err
			}
			claim, err := layout.ClaimFromProto(c, stored)
			if err != nil {
				return err
			}
			return yield(claim)
		})
	})
}
