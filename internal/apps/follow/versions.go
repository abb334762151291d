package follow

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// The metadata keys of a version's claim.
const (
	metaFollow  = "holdfast-follow"         // the name
	metaVersion = "holdfast-follow-version" // a version in JSON
)

// version is a pinned target of a follow. Its JSON is permanent.
type version struct {
	api.FollowVersion
	Number  uint64 `json:"number"`  // orders the versions without a clock
	Options string `json:"options"` // digest of the follow's pin options when the claim was written

	claim api.Claim // zero until it is pinned
	near  []peer.ID // the holders to prefer when it is first pinned
}

func (v version) complete() bool { return !v.Completed.IsZero() }

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:10])
}

// claimKey returns the key of the claims of r. It depends only on the name, so a follow that is added
// again takes over the versions that were kept. The state machine charges a claim by its prefix and length.
func (r *record) claimKey() string { return managed.FollowKind + digest(r.name) }

// versions returns the pinned versions of a follow, newest first.
func (d *Deps) versions(ctx context.Context, r *record) (out []version, err error) {
	key := r.claimKey()
	for claim, err := range d.Pinset.NewestClaims(ctx, api.PinFilter{Namespace: r.namespace, Meta: map[string]string{metaFollow: r.name}}) {
		if err != nil {
			return nil, err
		}
		v := version{claim: claim}
		if claim.ID.Key == key && json.Unmarshal([]byte(claim.Options.Metadata[metaVersion]), &v) == nil {
			v.Cid = claim.ID.Cid
			out = append(out, v)
		}
	}
	slices.SortStableFunc(out, func(a, b version) int { return cmp.Compare(b.Number, a.Number) })
	return out, nil
}

// earlierHolders returns the peers that probably have most blocks of the next version: the holders of the
// newest complete version, or else of the newest.
func (d *Deps) earlierHolders(versions []version) ([]peer.ID, error) {
	if len(versions) == 0 {
		return nil, nil
	}
	pin, _, err := d.Pinset.Get(versions[max(slices.IndexFunc(versions, version.complete), 0)].Cid.Cid)
	return pin.Allocations, err
}

// pinVersion writes the claim of a version, with the current pin options of its follow.
func (d *Deps) pinVersion(ctx context.Context, r *record, v version) (version, error) {
	req := api.PinRequest{Cid: v.Cid, Claim: r.claimKey(), Options: r.options}
	req.Options.Name = cmp.Or(r.options.Name, r.name)
	if v.claim.ID.Defined() { // a request with a revision replaces the options, and inherits none
		pin, _, err := d.Pinset.Get(v.Cid.Cid)
		if err != nil {
			return v, err
		}
		if req.Revision = pin.Revision; v.Options == digest(r.Options) {
			req.Options, req.Allocations = v.claim.Options, pin.Allocations
			req.Annotate = !v.claim.ReplacedBy.Defined() // keeping a retired version is a new request
		} else if v.complete() {
			req.Options.MaxSize = v.claim.Options.MaxSize // a lower limit applies only to later versions
		}
	} else {
		// With pin-update, it would inherit the options of the namespace's other requests for the earlier version.
		req.Affinity = v.near
	}
	v.Options = digest(r.Options)
	encoded, err := json.Marshal(v)
	if err != nil {
		return v, err
	}
	req.Options.Metadata = map[string]string{metaFollow: r.name, metaVersion: string(encoded)}
	maps.Copy(req.Options.Metadata, r.options.Metadata)
	result, err := d.Cluster.Pin(ctx, req)
	if err != nil {
		return v, fmt.Errorf("cannot pin %s: %w", v.Cid, err)
	}
	if result.Claim != nil {
		v.claim = *result.Claim
	}
	return v, nil
}

// cancelReplacements pins again the versions of a follow that the leader would remove once they are replaced.
func (d *Deps) cancelReplacements(ctx context.Context, key followKey) error {
	ctx = api.WithCaller(ctx, api.Caller{Namespace: key.namespace, User: auditUser}) // the caller may lack the scope pin
	versions, err := d.versions(ctx, &record{namespace: key.namespace, name: key.name})
	for _, v := range versions {
		if !v.claim.ReplacedBy.Defined() {
			continue
		}
		pin, _, err := d.Pinset.Get(v.Cid.Cid)
		if err == nil {
			_, err = d.Cluster.Pin(ctx, api.PinRequest{Cid: v.Cid, Claim: v.claim.ID.Key, Options: v.claim.Options,
				Revision: pin.Revision, Allocations: pin.Allocations})
		}
		if now, _, _ := d.Pinset.Get(v.Cid.Cid); errors.Is(err, api.ErrConflict) && now.Revision != pin.Revision {
			return d.cancelReplacements(ctx, key) // the leader has moved or removed this version meanwhile
		}
		if err != nil {
			return fmt.Errorf("cannot keep %s, so the follow stays; try again: %w", v.Cid, err)
		}
	}
	return err
}

// unpinVersions removes the follow's own claims on versions. Other claims on the same CIDs stay.
func (d *Deps) unpinVersions(ctx context.Context, versions []version) error {
	for _, v := range slices.Backward(versions) {
		pin, _, err := d.Pinset.Get(v.Cid.Cid)
		if err == nil { // with a revision, the guard against mass unpinning does not apply
			_, err = d.Cluster.Unpin(ctx, api.UnpinRequest{Cid: v.Cid, Claim: &v.claim.ID.Key, Revision: pin.Revision})
		}
		if err != nil && !errors.Is(err, api.ErrNotFound) {
			return fmt.Errorf("cannot unpin %s: %w", v.Cid, err)
		}
	}
	return nil
}
