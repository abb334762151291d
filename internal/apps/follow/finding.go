package follow

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Following proves no ownership, so a customer's version is served only for as long as the name's owner can be
// assumed to want it. Every lookup, by a worker or a gateway, updates that time.
const (
	// updateGrace is how long a version is served after the name has moved to a target that the cluster lacks, or
	// after the fetch of that target has made progress.
	updateGrace = 15 * time.Minute
	// outageGrace is how long a version is served while DNS does not answer. An IPNS record has its own expiry.
	outageGrace = 24 * time.Hour
)

// longAgo returns a time that has passed on the clock of every peer.
func longAgo() time.Time { return time.Unix(0, 0).UTC() }

// earlier returns the earlier of two ends, of which the zero time is the latest.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// finding is what one lookup has found out about a name.
type finding struct {
	siteVersion               // as far as the lookup got; Pin is set if the target is known to be complete
	err         error         // of the lookup
	ahead       time.Duration // how far Resolved is after the real start of the lookup
}

func (found resolution) finding(begun time.Time, err error) finding {
	return finding{siteVersion: found.siteVersion(begun), err: err}
}

// orderAfter makes f later than a lookup that preceded it, even if a clock that was ahead has dated that one.
func (f *finding) orderAfter(earlier time.Time) {
	if !f.Resolved.After(earlier) {
		next := earlier.Add(time.Nanosecond)
		f.Resolved, f.ahead = next, f.ahead+next.Sub(f.Resolved)
	}
}

func (f finding) withdrawn() bool { return errors.As(f.err, new(noDNSLinkError)) }

// pointsTo reports whether the name leads to v.
func (f finding) pointsTo(v siteVersion) bool {
	return f.err == nil && f.Cid.Defined() && f.Cid == v.Cid
}

// contradicts reports whether the name has been changed to lead elsewhere than to v, or nowhere.
func (f finding) contradicts(v siteVersion) bool {
	if !v.Cid.Defined() || f.pointsTo(v) || v.newerThan(f.siteVersion) {
		return false
	}
	return f.err == nil || f.withdrawn() || api.CodeOf(f.err) == api.CodeInvalid ||
		f.Path != "" && f.Path != v.Path || f.Alias != "" && f.Alias != v.Alias
}

// applyTo returns v with what f has found out about it.
func (f finding) applyTo(v siteVersion) siteVersion {
	switch {
	case !v.Cid.Defined() || v.newerThan(f.siteVersion):
	case f.pointsTo(v):
		v.Path, v.Alias, v.Sequences, v.Owned, v.Until = f.Path, f.Alias, f.Sequences, f.Owned, f.Until
		if v.Pin.Defined() {
			v.Pin = cmp.Or(f.Pin, v.Pin)
		}
	case f.contradicts(v) && (f.withdrawn() || f.Pin.Defined()):
		v.Until = longAgo()
	case f.contradicts(v):
		v.Until = earlier(v.Until, f.Resolved.Add(updateGrace-f.ahead))
	case v.Until.IsZero():
		v.Until = f.Resolved.Add(outageGrace - f.ahead)
	}
	return v
}

// note updates what gateways serve with the result of a lookup. Repeating it changes nothing.
func (r *record) note(f finding) {
	if r.Pinset {
		return
	}
	newer, older := &r.Complete, &r.Shared
	if older.newerThan(*newer) {
		newer, older = older, newer
	}
	isLater := !f.pointsTo(*newer) && f.newerThan(*newer)
	r.Complete, r.Shared = f.applyTo(r.Complete), f.applyTo(r.Shared)
	switch {
	case isLater && f.pointsTo(*older): // the name has gone back
		older.Resolved = f.Resolved
	case isLater && f.Pin.Defined():
		r.Shared = f.siteVersion
	}
	r.Keys = slices.Clone(r.Keys)
	for i, key := range r.Keys {
		if f.Sequences[key.Name] > key.Sequence { // republishing it would undo the later record once that has expired
			r.Keys[i].Data = nil
		}
	}
}

// extendGrace keeps serving the earlier versions while the fetch of the target makes progress.
func (r *record) extendGrace(now time.Time) {
	for _, v := range []*siteVersion{&r.Complete, &r.Shared} {
		if left := v.Until.Sub(now); v.Cid != r.Target && left > 0 && left < stallTime {
			v.Until = now.Add(updateGrace)
		}
	}
}

// limitVersions sets the ends that follow from the rest of the record, and that earlier releases did not store.
func (r *record) limitVersions() {
	for _, v := range []*siteVersion{&r.Complete, &r.Shared} {
		if v.Until.IsZero() && len(v.Sequences) > 0 {
			v.Until = r.targetVersion().Until
		}
	}
	if r.Complete.Cid.Defined() && r.Shared.Cid != r.Complete.Cid && r.Shared.newerThan(r.Complete) {
		r.Complete.Until = longAgo()
	}
}
