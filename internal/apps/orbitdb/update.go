package orbitdb

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	walkTimeout    = time.Hour
	stallTimeout   = time.Minute // waiting for holders that make no progress
	removalTimeout = 3 * time.Second
	maxPoll        = 2 * time.Second
	maxRounds      = 8
)

// errBaseReplaced means that a concurrent update has removed the index that this one extended.
var errBaseReplaced = api.Errorf(api.CodeConflict, "concurrent updates kept replacing the database's index; repeat the request")

// update is one pin request.
type update struct {
	*Service
	request api.OrbitDBRequest
	address string
	blocks  *store
}

// Pin verifies the heads of a request and their ancestors, and adds them to the database. It returns
// once the new index has its minimum number of complete replicas.
func (s *Service) Pin(ctx context.Context, request api.OrbitDBRequest) (api.OrbitDB, error) {
	if err := request.Validate(); err != nil {
		return api.OrbitDB{}, err
	}
	origins, err := peer.AddrInfosFromP2pAddrs(request.Options.Origins...)
	if err != nil {
		return api.OrbitDB{}, api.Errorf(api.CodeInvalid, "origins: %w", err)
	}
	request.Options.Origins = nil // the holders fetch from this peer
	ctx = writeowner.With(ctx, "an update of an OrbitDB database")
	release, err := s.deps.Node.Lease(ctx)
	if err != nil {
		return api.OrbitDB{}, err
	}
	defer release()
	u := update{Service: s, request: request, address: api.OrbitDBAddress(request.Manifest), blocks: &store{node: s.deps.Node, origins: origins}}
	return u.run(ctx)
}

// run adds the request's heads, and then merges the indexes that concurrent requests have pinned. If
// merging fails, the heads are kept all the same, and the next request merges.
func (u update) run(ctx context.Context) (db api.OrbitDB, err error) {
	var added uint64
	var stored bool
	for range maxRounds {
		var x, base index
		if x, base, err = u.extend(ctx); errors.Is(err, errBaseReplaced) {
			continue
		}
		if err != nil {
			break
		}
		if !stored {
			added, stored = x.count()-base.count(), true
		}
		if again, err := u.replaceContained(ctx, x); err != nil || !again {
			break
		}
	}
	if !stored {
		return db, err
	}
	db, err = u.Get(ctx, u.request.Manifest)
	db.Added = added
	return db, err
}

// extend pins the union of the complete indexes and the request's heads, and waits for its replicas.
// base is the largest of those indexes.
func (u update) extend(ctx context.Context) (x, base index, err error) {
	pins, err := u.currentPins(ctx, u.address)
	switch {
	case err != nil:
		return x, base, err
	case !u.deps.Cluster.ClaimsEnabled():
		return x, base, api.Errorf(api.CodeUnsupported, "OrbitDB databases need command version %d; upgrade every peer and unset cluster.hold_version", api.NamespacesSince)
	case len(pins)+len(u.request.Heads)+len(u.request.AccessHeads) == 0:
		return x, base, api.Errorf(api.CodeInvalid, "%s is not pinned yet, and an address does not lead to the entries; "+
			"give the heads of its log (--head in cluster-ctl)", u.address)
	}
	indexes, err := completeIndexes(ctx, u.blocks, pins, u.hasCopy)
	if err != nil {
		return x, base, err
	}
	if len(indexes) > 0 {
		base = slices.MaxFunc(indexes, index.compare)
	} else if len(u.request.Heads)+len(u.request.AccessHeads) == 0 {
		// An index of the empty log would hide that entries are missing.
		return x, base, api.Errorf(api.CodeUnavailable, "no reachable peer has a complete index of %s; see 'cluster-ctl status %s', "+
			"or give the heads of its log (--head in cluster-ctl) to rebuild it", u.address, pins[0].Cid)
	}
	if x, err = u.build(ctx, base, indexes); err != nil {
		return x, base, err
	}
	pin, err := u.pin(ctx, x, base, pins)
	if err != nil {
		return x, base, err
	}
	if x.cid != base.cid && slices.ContainsFunc(pins, func(p api.Pin) bool { return p.Cid == x.cid }) {
		// Its holders may have failed before the blocks were written again. After an error they retry later by themselves.
		_, _ = u.deps.Cluster.Recover(ctx, x.cid, false)
	}
	return x, base, u.awaitReplicas(ctx, pin)
}

// build returns the index that has the entries of all indexes and of the request.
func (u update) build(ctx context.Context, base index, indexes []index) (index, error) {
	heads, accessHeads := hashesOf(u.request.Heads), hashesOf(u.request.AccessHeads)
	for _, x := range indexes {
		more, err := parseHashes(x.Log.Heads)
		moreAccess, accessErr := parseHashes(x.access().Heads)
		if err := errors.Join(err, accessErr); err != nil {
			return x, api.Errorf(api.CodeInvalid, "the index %s has a malformed head: %w", x.cid, err)
		}
		heads, accessHeads = append(heads, more...), append(accessHeads, moreAccess...)
	}
	release, err := u.walks.acquire(ctx)
	if err != nil {
		return index{}, err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, walkTimeout)
	defer cancel()
	x, err := newBuilder(u.blocks, base, u.quota(ctx)).build(ctx, hashOf(u.request.Manifest.Cid), heads, accessHeads)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && err != nil {
		return x, api.Errorf(api.CodeUnavailable, "walking %s took too long; repeat the request, or pin an earlier entry as the head first", u.address)
	}
	return x, err
}

func hashesOf(cids []api.Cid) (out []hash) {
	for _, c := range cids {
		out = append(out, hashOf(c.Cid))
	}
	return out
}

// quota returns a check that stops a walk whose new blocks alone exceed the caller's quota. The exact
// check is made when the pin is applied.
func (u update) quota(ctx context.Context) func(bytes uint64) error {
	namespace, _ := u.deps.Namespace(caller.Of(ctx).In())
	left, limited := namespace.BytesLeft()
	if !limited {
		left = math.MaxUint64
	}
	return func(bytes uint64) error {
		if bytes <= left {
			return nil
		}
		return api.Errorf(api.CodeOverQuota, "the new entries of %s need more than the %d bytes that namespace %s has left; "+
			"unpin something, or have max-bytes raised", u.address, left, namespace.Name)
	}
}

// pin pins x with the options of the database's earlier pins and those of the request.
func (u update) pin(ctx context.Context, x, base index, pins []api.Pin) (api.Pin, error) {
	options := u.request.Options
	options.Name, options.Metadata, options.Mode = u.address, map[string]string{metaAddress: u.address}, api.ModeRecursive
	pin := api.Pin{}
	if len(pins) > 0 {
		pin = pins[max(0, slices.IndexFunc(pins, func(p api.Pin) bool { return p.Cid == base.cid }))]
	}
	if x.cid != base.cid {
		request := api.PinRequest{Cid: x.cid, Options: options}
		if pin.Cid != x.cid {
			request.Options.PinUpdate = pin.Cid // the holders then skip all that the two indexes share
		} else {
			request.Keep = true
		}
		var err error
		if request.Size, err = u.charge(ctx, x, base); err != nil {
			return pin, err
		}
		result, err := u.deps.Cluster.Pin(ctx, request)
		switch code := api.CodeOf(err); {
		case code == api.CodeNotFound && request.Options.PinUpdate.Defined():
			return pin, errBaseReplaced
		case code == api.CodeOverQuota && len(pins) > 0:
			return pin, api.Errorf(code, "%w (until an update is complete, the old and the new index both count)", err)
		case err != nil || len(pins) == 0:
			return result.Pin, err
		}
		pin = result.Pin
	}
	if !changes(options, pin.PinOptions) { // a pin-update ignores the request's replication
		return pin, nil
	}
	result, err := u.deps.Cluster.Pin(ctx, api.PinRequest{Cid: x.cid, Options: options, Keep: true})
	return result.Pin, err
}

// changes reports whether a request sets an option to another value than a pin has.
func changes(requested, current api.PinOptions) bool {
	requested.Metadata = nil
	return !current.Under(requested).Same(current)
}

// charge returns the bytes that x counts toward the quota, or 0 to have the holders measure it. It starts
// from what the cluster has charged for the base, because a tenant can pin an index that states any size.
func (u update) charge(ctx context.Context, x, base index) (uint64, error) {
	if !base.cid.Defined() {
		return x.size, nil
	}
	claims, err := u.deps.Cluster.ClaimsOn(ctx, base.cid)
	if err != nil || len(claims) == 0 || claims[0].Pending || claims[0].Options.Mode != api.ModeRecursive ||
		claims[0].Bytes != base.size || x.size < base.size {
		return 0, err
	}
	return x.size, nil
}

// awaitReplicas waits until a pin is stored.
func (u update) awaitReplicas(ctx context.Context, pin api.Pin) error {
	var progress uint64
	why, deadline, stalled := "its holders make no progress", time.Now().Add(stallTimeout), false
	err := watch.Repeat(ctx, maxPoll, func() (bool, error) {
		info, err := u.deps.Cluster.Status(watch.Batched(ctx), pin.Cid, false)
		have := copies.Of(pin, info)
		if err == nil && have.Service() == api.ServicePinned {
			return true, nil
		}
		if pins, err := u.pinsOf(ctx, u.address); err == nil && !slices.ContainsFunc(pins, func(p api.Pin) bool { return p.Cid == pin.Cid }) {
			if len(pins) == 0 {
				return true, api.Errorf(api.CodeConflict, "%s was unpinned during this request", u.address)
			}
			return true, errBaseReplaced
		}
		var blocks uint64
		for _, holder := range have.Holders() {
			blocks += holder.Blocks
		}
		if blocks > progress {
			progress, deadline = blocks, time.Now().Add(stallTimeout)
		}
		why, stalled = cmp.Or(have.Problem(), why), !time.Now().Before(deadline)
		return stalled, nil
	})
	if !stalled && (err == nil || ctx.Err() == nil) {
		return err
	}
	return api.Errorf(api.CodeUnknownOutcome, "the new index %s is pinned but has too few complete replicas: %s; "+
		"earlier indexes stay pinned; keep the writer online and repeat the request", pin.Cid, why)
}

// replaceContained has the leader remove the indexes that x contains, once x has as many replicas as they
// have. again reports that there is a complete index that x does not contain.
func (u update) replaceContained(ctx context.Context, x index) (again bool, err error) {
	pins, err := u.currentPins(ctx, u.address)
	at := slices.IndexFunc(pins, func(pin api.Pin) bool { return pin.Cid == x.cid })
	if err != nil || at < 0 {
		return false, err
	}
	sets := newSets(u.blocks)
	var replaced []api.Cid
	var others []api.Pin
	for _, pin := range slices.Concat(pins[:at], pins[at+1:]) {
		other, err := readIndex(ctx, u.blocks, u.address, pin.Cid)
		if err != nil {
			continue // it may have entries that x lacks, so it stays
		}
		if contained, err := sets.contains(ctx, x, other); err != nil || !contained || x.compare(other) < 0 {
			others = append(others, pin)
			continue
		}
		if end := pins[at].ExpireAt; !end.IsZero() && (pin.ExpireAt.IsZero() || end.Before(pin.ExpireAt)) {
			continue // it outlives x
		}
		// A protected index is replaced only by a protected one.
		if _, err := replace.Record(ctx, u.deps.Cluster, api.UnpinRequest{Cid: pin.Cid, After: &api.ClaimID{Cid: x.cid}, Force: pins[at].Protect}); err == nil {
			replaced = append(replaced, pin.Cid)
		}
	}
	replace.AwaitRemoval(ctx, u.deps.Cluster.Allocation, removalTimeout, replaced...) // they take up the quota of the next update
	unmerged, err := completeIndexes(ctx, u.blocks, others, u.hasCopy)
	return len(unmerged) > 0, err
}
