package follow

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// siteVersion is a target that gateways may serve, with what orders it among those of other namespaces. Its JSON
// is permanent.
type siteVersion struct {
	Cid       api.Cid           `json:"cid"`
	Path      api.Path          `json:"path,omitempty"`      // the /ipfs path that led to Cid
	Alias     api.Path          `json:"alias,omitempty"`     // see resolution
	Resolved  time.Time         `json:"resolved"`            // when the lookup that found it began
	Sequences map[string]uint64 `json:"sequences,omitempty"` // of the keys on the way
	Pin       api.Cid           `json:"pin,omitzero"`        // the pin that contains it, unless the follow keeps it
}

func (found resolution) siteVersion(resolved time.Time) siteVersion {
	v := siteVersion{Cid: found.target, Path: found.path, Alias: found.alias, Resolved: resolved, Sequences: map[string]uint64{}}
	for _, key := range found.keys {
		if !key.Unused {
			v.Sequences[key.Name] = key.Sequence
		}
	}
	return v
}

func (r *record) targetVersion() siteVersion {
	return resolution{r.Path, r.Target, r.Keys, r.Alias}.siteVersion(cmp.Or(r.Resolved, r.Seen))
}

// outranks reports whether v was reached through a later record of some key than other.
func (v siteVersion) outranks(other siteVersion) bool {
	for key, sequence := range other.Sequences {
		if v.Sequences[key] > sequence {
			return true
		}
	}
	return false
}

// newerThan compares sequences before times, because a follower can replay an old record from its own origin.
func (v siteVersion) newerThan(other siteVersion) bool {
	if ahead := v.outranks(other); ahead != other.outranks(v) {
		return ahead
	}
	return v.Resolved.After(other.Resolved)
}

// storeComplete records the newest complete one of versions for the gateways. It must precede the removal of
// older ones.
func (w *worker) storeComplete(ctx context.Context, r *record, versions []version) error {
	i := slices.IndexFunc(versions, version.complete)
	if i < 0 {
		return nil
	}
	newest := siteVersion{Cid: versions[i].Cid, Resolved: versions[i].Seen} // all that is known if another leader found it
	for _, known := range []siteVersion{r.Complete, w.superseded, r.targetVersion()} {
		if known.Cid == newest.Cid {
			newest = known
		}
	}
	_, err := w.deps.update(ctx, r.namespace, r.name, func(r *record) {
		if r.Complete = newest; !r.Shared.newerThan(newest) {
			r.Shared = siteVersion{}
		}
	})
	return err
}

// storeShared records v in a follow if some pin of the cluster has all of it: one of v itself, or of the root of
// its path.
func (d *Deps) storeShared(ctx context.Context, key followKey, v siteVersion) error {
	for _, v.Pin = range slices.Compact([]api.Cid{v.Cid, rootOf(v.Path)}) {
		if !d.pinnedRecursively(v.Pin) {
			continue
		}
		have, err := d.copiesOfPin(ctx, v.Pin)
		if err != nil {
			return err
		}
		if have.Complete > 0 { // not the pin's minimum, which any claimant can raise
			_, err = d.update(ctx, key.namespace, key.name, func(r *record) {
				if v.newerThan(r.Shared) {
					r.Shared = v
				}
			})
			return err
		}
	}
	return nil
}

func rootOf(path api.Path) api.Cid {
	root, _, _ := strings.Cut(strings.TrimPrefix(string(path), "/ipfs/"), "/")
	c, _ := api.DecodeCid(root) // undefined for an /ipns path
	return c
}

// copiesOfPin asks the holders of a pin until one has all of it.
func (d *Deps) copiesOfPin(ctx context.Context, c api.Cid) (copies.Summary, error) {
	updates, err := d.Watcher.FreshUntil(ctx, func(u watch.Update) bool { return copies.Of(u.Pin, u.Status).Complete > 0 }, c)
	if err != nil {
		return copies.Summary{}, err
	}
	return copies.Of(updates[0].Pin, updates[0].Status), nil
}

func (d *Deps) pinnedRecursively(c api.Cid) bool {
	if !c.Defined() {
		return false
	}
	pin, exists, err := d.Pinset.Get(c.Cid)
	return err == nil && exists && pin.Mode.MaxDepth() < 0 && !trash.Is(pin.Namespace)
}

// candidate is a version in the record of one follow.
type candidate struct {
	siteVersion
	of *record
}

// candidatesOf returns the versions in the follows of one name, newest first.
func candidatesOf(follows []*record) (all []candidate) {
	for _, r := range follows {
		for _, v := range []siteVersion{r.Complete, r.Shared} {
			if !v.Cid.Defined() {
				continue
			}
			// The order is not transitive if a domain changes between keys, so a sort could put v before a newer one.
			at := len(all)
			for at > 0 && v.newerThan(all[at-1].siteVersion) {
				at--
			}
			all = slices.Insert(all, at, candidate{v, r})
		}
	}
	return all
}

// stillPinned reports whether a candidate is still kept. A version that was unpinned and is being fetched again is not.
func (d *Deps) stillPinned(c candidate) bool {
	if c.Pin.Defined() {
		return d.pinnedRecursively(c.Pin)
	}
	claims, _ := d.Pinset.ClaimsOf(c.of.namespace, c.Cid.Cid) // after an error, the gateway resolves the name itself
	return slices.ContainsFunc(claims, func(claim api.Claim) bool {
		var v version
		return claim.ID.Key == c.of.claimKey() && json.Unmarshal([]byte(claim.Options.Metadata[metaVersion]), &v) == nil && v.complete()
	})
}
