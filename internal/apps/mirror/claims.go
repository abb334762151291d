package mirror

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// Metadata keys that mark the pins of this package. The value is the key of the claim.
const (
	metaIndex = "holdfast-pinset-index"
	metaEntry = "holdfast-pinset-entry"
)

// A claimSet is the claims with one key in one namespace. Users cannot choose the key of a claim, so
// removing these never removes a pin of theirs.
type claimSet struct {
	Deps
	namespace, key string
	label          string // metaIndex or metaEntry
}

func (s claimSet) get(c cid.Cid) (api.Claim, bool, error) {
	claims, err := s.Pinset.ClaimsOf(s.namespace, c)
	for _, claim := range claims {
		if claim.ID.Key == s.key {
			return claim, true, nil
		}
	}
	return api.Claim{}, false, err
}

// all lists the claims, newest first.
func (s claimSet) all(ctx context.Context) iter.Seq2[api.Claim, error] {
	return func(yield func(api.Claim, error) bool) {
		for claim, err := range s.Pinset.NewestClaims(ctx, api.PinFilter{Namespace: s.namespace, Meta: map[string]string{s.label: s.key}}) {
			if (err != nil || claim.ID.Key == s.key) && !yield(claim, err) {
				return
			}
		}
	}
}

// put creates or replaces the claim on c.
func (s claimSet) put(ctx context.Context, c cid.Cid, options api.PinOptions) error {
	metadata := map[string]string{}
	maps.Copy(metadata, options.Metadata)
	metadata[s.label], options.Metadata = s.key, metadata
	_, err := s.Cluster.Pin(ctx, api.PinRequest{Cid: api.NewCid(c), Claim: s.key, Options: options, Force: true})
	return err
}

// putIndex pins the root of an index. With the previous root as its base, the holders read only the
// blocks that differ. A root that was retiring stays.
func (s claimSet) putIndex(ctx context.Context, root, previous cid.Cid, options api.PinOptions) error {
	if claim, exists, err := s.get(root); exists && !claim.ReplacedBy.Defined() || err != nil {
		return err
	}
	if previous.Defined() {
		if _, exists, _ := s.get(previous); exists {
			options.PinUpdate = api.NewCid(previous)
		}
	}
	options.Mode, options.MaxSize, options.Protect = api.ModeRecursive, 0, true
	return s.put(ctx, root, options)
}

// complete reports whether some peer has all blocks of the pin of c.
func (s claimSet) complete(ctx context.Context, c cid.Cid) (bool, error) {
	info, err := s.Cluster.Status(watch.Batched(ctx), api.NewCid(c), false)
	return copies.In(info).HasCopy(), err
}

// lost reports whether no peer has all blocks of the pin of c, not even one that is down.
func (s claimSet) lost(ctx context.Context, c cid.Cid) (bool, error) {
	info, err := s.Cluster.Status(ctx, api.NewCid(c), false)
	if errors.Is(err, api.ErrNotFound) {
		return true, nil
	}
	return err == nil && copies.In(info).Possible() == 0, err
}

// removeLost removes the claims of the set that are lost, except the one on keep.
func (s claimSet) removeLost(ctx context.Context, keep cid.Cid) error {
	return s.each(ctx, func(c cid.Cid) bool { return c != keep }, func(cids []cid.Cid) error {
		return concurrently(ctx, cids, func(ctx context.Context, c cid.Cid) error {
			if lost, err := s.lost(ctx, c); !lost {
				return err
			}
			return s.remove(ctx, c)
		})
	})
}

// remove removes the claim on c, if there is one. Naming the revision exempts the request from the guard
// against mass unpins, which nobody could confirm here.
func (s claimSet) remove(ctx context.Context, c cid.Cid) error {
	for {
		pin, _, err := s.Pinset.Get(c)
		if err != nil {
			return err
		}
		if _, exists, err := s.get(c); !exists {
			return err
		}
		_, err = s.Cluster.Unpin(ctx, api.UnpinRequest{Cid: api.NewCid(c), Claim: &s.key, Force: true, Revision: pin.Revision})
		if errors.Is(err, api.ErrNotFound) {
			return nil
		}
		if now, _, _ := s.Pinset.Get(c); api.CodeOf(err) != api.CodeConflict || now.Revision == pin.Revision {
			return err
		}
	}
}

// charged returns the bytes with which the claims of the set count toward the quota.
func (s claimSet) charged(ctx context.Context) (bytes uint64, err error) {
	for claim, err := range s.all(ctx) {
		if err != nil {
			return 0, err
		}
		bytes += claim.Bytes - claim.Exempt
	}
	return bytes, nil
}

// retireExcept has the index current replace all others of the set but those on keep. If current is not pinned,
// nothing reads them, and they go at once.
func (s claimSet) retireExcept(ctx context.Context, current cid.Cid, keep ...cid.Cid) error {
	var old []api.Claim
	var next api.Claim
	for claim, err := range s.all(ctx) {
		switch {
		case err != nil:
			return err
		case claim.ID.Cid.Cid == current:
			next = claim
		case !slices.Contains(keep, claim.ID.Cid.Cid):
			old = append(old, claim)
		}
	}
	if !next.ID.Defined() {
		return s.removeExcept(ctx, keep...)
	}
	_, err := replace.RetireClaims(ctx, s.Cluster, s.Pinset, old, next) // the next update repeats what is postponed
	return err
}

// removeExcept removes all claims of the set but those on keep.
func (s claimSet) removeExcept(ctx context.Context, keep ...cid.Cid) error {
	return s.each(ctx, func(c cid.Cid) bool { return !slices.Contains(keep, c) },
		func(cids []cid.Cid) error { return concurrently(ctx, cids, s.remove) })
}

// each passes the claimed CIDs that match to flush, in batches.
func (s claimSet) each(ctx context.Context, match func(cid.Cid) bool, flush func([]cid.Cid) error) error {
	b := batches[cid.Cid]{flush: flush}
	for claim, err := range s.all(ctx) {
		if err == nil && match(claim.ID.Cid.Cid) {
			err = b.add(claim.ID.Cid.Cid)
		}
		if err != nil {
			return err
		}
	}
	return b.finish()
}
