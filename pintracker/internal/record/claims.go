package record

import (
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Claims is what a record keeps about the claims on its pin. It is zero for a plain pin.
type Claims struct {
	Revision uint64 // of the pin when its claims were last read
	Newest   int64  // creation time of the newest claim so far, in Unix microseconds
	Shared   bool   // several namespaces have had claims at once
	// Copies has the copy for the direct claims, and that for the deepest depth-limited claim. The mode is
	// empty if there is no such claim.
	Copies [2]api.ShallowCopy

	completedFor string // api.PinInfoShort.CompletedFor, joined so that records stay comparable
}

const refSeparator = "\x00"

func (c *Claims) completedRefs() []string {
	if c.completedFor == "" {
		return nil
	}
	return strings.Split(c.completedFor, refSeparator)
}

// SameCompleted reports whether both list the same pending claims as completed.
func (c *Claims) SameCompleted(other Claims) bool { return c.completedFor == other.completedFor }

// Deepest returns the mode of the deepest complete copy, or "".
func (c *Claims) Deepest() (mode api.PinMode) {
	for _, one := range c.Copies {
		if one.Complete {
			mode = one.Mode
		}
	}
	return mode
}

// Complete records that the DAG is pinned in a mode, with the given size.
func (c *Claims) Complete(mode api.PinMode, blocks, bytes uint64) {
	for i := range c.Copies {
		switch one := &c.Copies[i]; {
		case one.Mode == "":
		case one.Mode == mode:
			*one = api.ShallowCopy{Mode: mode, Complete: true, Measured: true, Blocks: blocks, Bytes: bytes}
		case mode.Covers(one.Mode):
			one.Complete = true
		}
	}
}

// Lose records that a block of the DAG in a mode may be missing. api.ModeDirect thus affects every copy.
func (c *Claims) Lose(mode api.PinMode) {
	for i := range c.Copies {
		if c.Copies[i].Mode.Covers(mode) {
			c.Copies[i].Complete = false
		}
	}
}

// LacksSince reports whether an incomplete copy is needed that was not needed before.
func (c *Claims) LacksSince(before Claims) bool {
	for i, one := range c.Copies {
		if one.Mode != "" && !one.Complete && one.Mode != before.Copies[i].Mode {
			return true
		}
	}
	return false
}

// List returns the copies that are needed, shallowest first.
func (c *Claims) List() (copies []api.ShallowCopy) {
	for _, one := range c.Copies {
		if one.Mode != "" {
			copies = append(copies, one)
		}
	}
	return copies
}

// setClaims matches the record to the claims on its pin.
func (r *Record) setClaims(pin api.Pin, claims []api.Claim) {
	c, before, held := &r.Claims, r.Claims, r.Claims.Deepest()
	var modes [len(c.Copies)]api.PinMode
	for _, claim := range claims {
		c.Newest = max(c.Newest, claim.LastRequested().UnixMicro())
		c.Shared = c.Shared || claim.Namespace != claims[0].Namespace
		if depth := claim.Options.Mode.MaxDepth(); depth > modes[1].MaxDepth() || depth == 0 {
			modes[min(depth, 1)] = claim.Options.Mode
		}
		if claim.Pending && claim.Bytes > 0 { // it was a complete direct claim, and still pays for the root
			modes[0] = api.ModeDirect
		}
	}
	for i, mode := range modes {
		if mode != c.Copies[i].Mode {
			c.Copies[i] = api.ShallowCopy{Mode: mode, Complete: mode != "" && held != "" && held.Covers(mode)}
		}
	}
	if c.Revision = pin.Revision; r.Status == api.StatusPinned {
		c.Complete(r.Mode, r.Blocks, r.Bytes)
	}
	if c.Shared {
		r.noteCompleted(claims, before)
	}
}

// exceedsLimits reports whether a size is above a claim's max-size or what its quota had left.
func exceedsLimits(claim api.Claim, size uint64) bool {
	return claim.Limit > 0 && size > claim.Limit || claim.Options.MaxSize > 0 && size > uint64(claim.Options.MaxSize)
}

// noteCompleted remembers the pending claims for which this peer reports the entire DAG as pinned, or has
// done so. The leader may lower their limits before it learns of that.
func (r *Record) noteCompleted(claims []api.Claim, before Claims) {
	complete, known := r.Status == api.StatusPinned && r.Mode == api.ModeRecursive, before.completedRefs()
	var refs []string
	for _, claim := range claims {
		if !claim.Pending || !claim.Options.Mode.Covers(api.ModeRecursive) {
			continue
		}
		fetchedAlone := !before.Shared && claim.LastRequested().UnixMicro() <= before.Newest
		if complete && (fetchedAlone || !exceedsLimits(claim, r.Bytes)) || slices.Contains(known, claim.Ref()) {
			refs = append(refs, claim.Ref())
		}
	}
	r.Claims.completedFor = strings.Join(refs, refSeparator)
}

// Pinned is the function Pinned, and also notes the claims for which a shared pin is complete.
func (p *Policy) Pinned(rec Record, pin api.Pin, now int64) Record {
	rec.Distinct = true
	if rec = Pinned(rec, pin.Mode, now); !rec.Claims.Shared {
		return rec
	}
	if claims, err := p.ClaimsOn(pin.Cid.Cid); err == nil {
		rec.noteCompleted(claims, rec.Claims)
	} else {
		rec.Claims.Revision = 0 // Converge reads them again
	}
	return rec
}

// Oversized reports whether the holder must give up the content of a pin, because no claim accepts its size.
func (p *Policy) Oversized(r *Record, pin api.Pin, claims []api.Claim) bool {
	return r.fetchedForAnother(pin, claims) || p.QuotasBind != nil && r.refusedByQuota(pin, claims) && p.QuotasBind()
}

// refusedByQuota reports whether the content exceeds what the quota has left for each claim that asks for it. A direct
// claim that has been charged keeps its block.
func (r *Record) refusedByQuota(pin api.Pin, claims []api.Claim) bool {
	return len(claims) > 0 && pin.MaxSize > 0 && r.Bytes > uint64(pin.MaxSize) && !slices.ContainsFunc(claims, func(claim api.Claim) bool {
		refused := claim.AwaitsQuota() && r.Bytes > claim.Limit && (claim.Bytes == 0 || claim.Options.Mode != api.ModeDirect)
		return claim.Options.Mode.Covers(pin.Mode) && !refused
	})
}

// fetchedForAnother reports whether the content was fetched for another namespace, and exceeds the limits of all
// claims that still ask for it. None of these has been charged for it or told that it is pinned. That
// excludes shallow claims, which are reported as pinned before they are measured.
func (r *Record) fetchedForAnother(pin api.Pin, claims []api.Claim) bool {
	if !r.Claims.Shared || r.Claims.completedFor != "" || !pin.Mode.Covers(api.ModeRecursive) ||
		pin.MaxSize == 0 || r.Bytes <= uint64(pin.MaxSize) || len(claims) == 0 {
		return false
	}
	return !slices.ContainsFunc(claims, func(claim api.Claim) bool { // they may be newer than pin
		return claim.Options.Mode.Covers(pin.Mode) && !(claim.Pending && exceedsLimits(claim, r.Bytes))
	})
}

// followClaims updates rec if the claims on pin have changed. It reports whether the pin must start over,
// so that a claim does not inherit the failures and the backoff of another namespace (INV-ISOLATED).
func (p *Policy) followClaims(rec *Record, pin api.Pin) (startOver bool) {
	if !pin.Claimed || p.ClaimsOn == nil {
		rec.Claims = Claims{}
		return false
	}
	if rec.Claims.Revision == pin.Revision {
		return false
	}
	claims, err := p.ClaimsOn(pin.Cid.Cid)
	if err != nil {
		return false // the revision still differs, so the next call tries again
	}
	before := rec.Claims
	switch rec.setClaims(pin, claims); {
	case rec.Status == api.StatusPinned:
		return p.Oversized(rec, pin, claims)
	case rec.Attempts == 0:
		return false
	}
	arrived := rec.Claims.Shared && rec.Claims.Newest > before.Newest
	return rec.Claims.LacksSince(before) || arrived && !rec.stillTooLarge(pin) || rec.Claims.Shared && rec.Mode != pin.Mode
}

// stillTooLarge reports whether a pin that was rejected for its size would be rejected again.
func (r *Record) stillTooLarge(pin api.Pin) bool {
	return r.Code == api.CodeTooLarge && r.Mode == pin.Mode && pin.Exceeded(r.Bytes)
}
