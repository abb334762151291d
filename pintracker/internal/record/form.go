package record

import "github.com/holdfast-ipfs/holdfast/api"

// Building reports whether the pin's shards are being built, and this peer is not to keep a whole copy.
func (r *Record) Building() bool { return r.Form == string(api.ShardsBuilding) }

// InShards reports whether the pin's shards have its content, and this peer only the root block.
func (r *Record) InShards() bool { return r.Form != "" && !r.Building() }

// ExemptFromMaxSize reports whether the pin was complete here, in a way that the node cannot tell from its
// own pins. Such a pin is never given up for its max-size.
func (r *Record) ExemptFromMaxSize() bool { return r.Converting || r.InShards() && r.Loss != "" }

// inNewForm returns the record queued for the form that pin has now (INV-FORM).
func (p *Policy) inNewForm(old Record, pin api.Pin, now int64) Record {
	rec := p.queued(old, pin, now)
	rec.Converting = old.Converting || old.Mode == api.ModeRecursive && (old.Status == api.StatusPinned || old.Loss != "")
	if !rec.InShards() {
		rec.Blocks, rec.Bytes, rec.LastBlock = 0, 0, 0
	}
	if old.InShards() {
		rec.Claims.SetInShards(false)
	}
	p.followClaims(&rec, pin)
	return p.queued(rec, pin, now) // the claims select the lane
}

// SetInShards records whether shards stand for the depth-limited copy, if one is needed.
func (c *Claims) SetInShards(complete bool) {
	c.Copies[1].Complete = complete && c.Copies[1].Mode != ""
}
