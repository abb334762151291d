package naming

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
)

// KindName is the kind of the records of names.
const KindName = managed.NameKind

// kind declares the records of names. A record is named /ipns/KEY, so a new label is one write.
var kind = records.Kind[record]{Name: KindName, Limit: 1000, RestoreClaim: restoreTarget}

type entry = records.Entry[record]

// noKey is the secret of a removed name. A record cannot lose its secret otherwise.
const noKey = "-"

// These bound the size of a record.
const (
	maxPending  = 8
	maxHolds    = 64
	maxRequests = 64
)

// record is the stored state of a name. Its JSON is permanent.
type record struct {
	managed.Name

	Pinned   bool       `json:"pinned,omitempty"`
	Complete api.Path   `json:"complete,omitempty"`
	Pending  []api.Path `json:"pending,omitempty"` // targets after Complete, oldest first
	Holds    []hold     `json:"holds,omitempty"`

	Requests  []string `json:"requests,omitempty"` // IDs of the latest requests, to recognize retries
	LastError string   `json:"last_error,omitempty"`
}

// A hold lists a CID on which the name may have a claim that does not expire.
type hold struct {
	Cid      api.Cid   `json:"cid"`
	Until    time.Time `json:"until,omitzero"`    // when the last record that points to it expires
	Reserved time.Time `json:"reserved,omitzero"` // until then, a request may be about to publish it
}

// rootOf returns the CID that a path begins with, which is undefined for an /ipns/ path.
func rootOf(path api.Path) api.Cid {
	rest, ok := strings.CutPrefix(string(path), "/ipfs/")
	if !ok {
		return api.Cid{}
	}
	root, _, _ := strings.Cut(rest, "/")
	c, _ := api.DecodeCid(root) // the path was checked before it was stored
	return c
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// findHold returns the hold on c, or nil.
func (r *record) findHold(c api.Cid) *hold {
	if i := slices.IndexFunc(r.Holds, func(h hold) bool { return h.Cid == c }); i >= 0 {
		return &r.Holds[i]
	}
	return nil
}

// hold returns the hold on c, which it adds or extends to last until the given time.
func (r *record) hold(c api.Cid, until time.Time) *hold {
	if r.findHold(c) == nil {
		r.Holds = append(r.Holds, hold{Cid: c})
	}
	h := r.findHold(c)
	h.Until = later(h.Until, until)
	return h
}

// needs reports whether the claim on c must not expire yet.
func (r *record) needs(c api.Cid) bool {
	return r.Pinned && (rootOf(r.Complete) == c || slices.ContainsFunc(r.Pending, func(p api.Path) bool { return rootOf(p) == c }))
}

// advance raises the sequence to explicit or, if that is 0, by at least one and to the clock. The clock keeps it
// rising when the record has been lost.
func (r *record) advance(explicit uint64, now time.Time) error {
	switch {
	case r.Sequence == math.MaxUint64:
		return api.Errorf(api.CodeInvalid, "the name has used the highest sequence, so no record can follow; create another name")
	case explicit != 0 && explicit <= r.Sequence:
		return api.Errorf(api.CodeConflict, "the sequence must be greater than the current one, %d; raise it or omit it", r.Sequence)
	}
	r.Sequence = cmp.Or(explicit, max(r.Sequence+1, uint64(max(now.UnixMilli(), 0))))
	return nil
}

// publish is the only change of Path, and always takes a new sequence (INV-NAME). The paths of req are canonical.
func (r *record) publish(req api.NamePublish, now time.Time) error {
	if current := cmp.Or(r.Path, api.NoPath); req.Previous != "" && req.Previous != current {
		return api.Errorf(api.CodeConflict, "the target of %s is %s, not %s; read the name again", r.Label, current, req.Previous)
	}
	if err := r.checkTimes(req.NameTarget); err != nil {
		return err
	}
	if r.Standby && req.Sequence == 0 {
		r.passOriginal(now)
	}
	if err := r.advance(req.Sequence, now); err != nil {
		return err
	}
	r.Path, r.Pinned, r.Updated, r.Standby = req.Path, pins(req.NameTarget), now, false
	r.TTL, r.Lifetime = cmp.Or(req.TTL, r.TTL), cmp.Or(req.Lifetime, r.Lifetime)
	r.renew(now)
	if r.Pinned {
		r.hold(rootOf(r.Path), r.Expires).Reserved = time.Time{}
	}
	r.Pending = slices.DeleteFunc(r.Pending, func(p api.Path) bool { return p == r.Path })
	if len(r.Pending) == maxPending { // the oldest have had the most time to be fetched
		r.Pending = slices.Delete(r.Pending, maxPending/2, maxPending/2+1)
	}
	r.Pending = append(r.Pending, r.Path)
	return nil
}

// checkTimes refuses a request that makes a chosen TTL exceed the lifetime.
func (r *record) checkTimes(t api.NameTarget) error {
	ttl, lifetime := cmp.Or(t.TTL, r.TTL), cmp.Or(t.Lifetime, r.Lifetime)
	if ttl <= lifetime || t.TTL == 0 && (t.Lifetime == 0 || ttl == api.DefaultNameTTL) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "the TTL of %s would be %s, but its records would be valid for only %s; give a shorter ttl or a longer lifetime",
		r.Label, syntax.DurationText(ttl), syntax.DurationText(lifetime))
}

// signedTTL keeps resolvers from caching a record for longer than it is valid.
func (r *record) signedTTL() time.Duration { return min(r.TTL, r.Lifetime) }

func pins(t api.NameTarget) bool { return !t.NoPin && rootOf(t.Path).Defined() }

// renew starts a new lifetime.
func (r *record) renew(now time.Time) {
	r.Expires = now.Add(r.Lifetime)
	r.ValidUntil = later(r.ValidUntil, r.Expires)
	if r.Pinned {
		r.hold(rootOf(r.Path), r.Expires)
	}
}

// renewAt leaves three quarters of the lifetime for an outage.
func (r *record) renewAt() time.Time { return r.Expires.Add(-r.Lifetime / 4 * 3) }

// completed notes that a target has a complete copy, and reports whether that changed the record.
func (r *record) completed(target api.Path) bool {
	i := slices.Index(r.Pending, target)
	if i < 0 {
		return false
	}
	if h := r.findHold(rootOf(r.Complete)); h != nil { // its successor has time to get more copies
		h.Until = later(h.Until, r.Expires)
	}
	r.Complete, r.Pending = target, r.Pending[i+1:]
	return true
}

func (r *record) answered(requestID string) bool { return slices.Contains(r.Requests, requestID) }

func (r *record) remember(requestID string) {
	if requestID != "" {
		r.Requests = append(r.Requests[max(0, len(r.Requests)-maxRequests+1):], requestID)
	}
}

func view(e entry) api.OwnedName {
	r := e.Value
	return api.OwnedName{
		Namespace: e.Namespace, Label: r.Label, Name: e.Name, Created: r.Created, Manager: r.Manager,
		Path: r.Path, Complete: r.Complete, Pinned: r.Pinned, Sequence: r.Sequence,
		TTLSeconds: int64(r.signedTTL() / time.Second), LifetimeSeconds: int64(r.Lifetime / time.Second),
		Updated: r.Updated, Expires: r.Expires, LastError: r.LastError,
	}
}
