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
	Until     time.Time         `json:"until,omitzero"`      // if set, a customer's version is not served from then on
	Owned     bool              `json:"owned,omitempty"`     // see signedRecord; of any key on the way
}

func (found resolution) siteVersion(resolved time.Time) siteVersion {
	v := siteVersion{Cid: found.target, Path: found.path, Alias: found.alias, Resolved: resolved, Sequences: map[string]uint64{}}
	for _, key := range found.keys {
		if !key.Unused {
			v.Sequences[key.Name] = key.Sequence
			v.Until, v.Owned = earlier(v.Until, key.Expires), v.Owned || key.Owned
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
	_, err := w.deps.update(ctx, r.namespace, r.name, func(r *record) {
		newest := w.siteVersionOf(r, versions[i])
		if newest.Cid != r.Complete.Cid { // otherwise lookups have kept it current
			r.Complete = newest
		} else if newest.Cid == r.Target && newest.Resolved.After(r.Complete.Resolved) { // the name has gone back
			r.Complete.Resolved = newest.Resolved
		}
		if !r.Shared.newerThan(r.Complete) {
			r.Shared = siteVersion{}
		}
	})
	return err
}

// siteVersionOf returns what is known about a version that has become the newest complete one.
func (w *worker) siteVersionOf(r *record, v version) siteVersion {
	if v.Cid == r.Target {
		return r.targetVersion()
	}
	known := siteVersion{Cid: v.Cid, Resolved: v.Seen} // all that is known if another leader found it
	if v.Cid == w.superseded.Cid {
		known = w.superseded
	}
	known.Until = longAgo() // an earlier follow has left it, or a later one has been unpinned
	if r.Complete.Cid.Defined() && known.Resolved.After(r.Complete.Resolved) {
		known.Until = r.Seen.Add(updateGrace)
	}
	return known
}

// completePin returns a pin of the cluster that has all of v: one of v itself, or of the root of its path. It is
// undefined if there is none.
func (d *Deps) completePin(ctx context.Context, v siteVersion) (api.Cid, error) {
	for _, pin := range slices.Compact([]api.Cid{v.Cid, rootOf(v.Path)}) {
		if !d.pinnedRecursively(pin) {
			continue
		}
		have, err := d.copiesOfPin(ctx, pin)
		if err != nil {
			return api.Cid{}, err
		}
		if have.Complete > 0 { // not the pin's minimum, which any claimant can raise
			return pin, nil
		}
	}
	return api.Cid{}, nil
}

// shareTarget has gateways serve a target that the follow cannot pin, if another pin has all of it. It is repeated
// with the failed check.
func (w *worker) shareTarget(ctx context.Context, r *record) {
	f := finding{siteVersion: r.targetVersion()}
	if f.Pin, _ = w.deps.completePin(ctx, f.siteVersion); f.Pin.Defined() {
		_, _ = w.deps.update(ctx, w.namespace, w.name, func(r *record) { r.note(f) })
	}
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

// byOperator reports whether the operator has chosen to serve the version, whatever becomes of the name.
func (c candidate) byOperator() bool { return c.of.namespace == api.DefaultNamespace }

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
