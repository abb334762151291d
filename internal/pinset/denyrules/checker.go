package denyrules

import (
	"context"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Checker looks rules up in this peer's pinset. It keeps no copy of them, so a rule is in effect as soon
// as it is applied, and before any worker has started. It is safe for concurrent use.
type Checker struct {
	pinset *state.Pinset
	cached presenceCache
}

// NewChecker returns a Checker for a pinset.
func NewChecker(pinset *state.Pinset) *Checker { return &Checker{pinset: pinset} }

// HasRules reports whether anything may be denied. It reads the database once for each log entry.
func (c *Checker) HasRules() bool { return c.cached.has(c.pinset, Kind.Name, records.ClusterWide) }

var _ denylist.ListedRules = (*Checker)(nil)

// Revision returns a number that grows with each change to the rules.
func (c *Checker) Revision() (uint64, error) { return c.pinset.RecordRevision(Kind.Name) }

// Hashes returns the multihashes that the rules name.
func (c *Checker) Hashes() (hashes []multihash.Multihash, _ error) {
	entries, err := Kind.In(records.NewTable(nil, c.pinset)).List(context.Background(), records.ClusterWide)
	for _, entry := range entries {
		hashes = append(hashes, entry.Value.Cid.Hash())
	}
	return hashes, err
}

// Denies reports whether a rule names a multihash.
func (c *Checker) Denies(hash multihash.Multihash) (bool, error) {
	if !c.HasRules() {
		return false, nil
	}
	record, err := c.pinset.Record(state.RecordKey{Kind: Kind.Name, Name: idOf(hash)})
	return record.Revision != 0, err
}

var _ denylist.StripeRules = (*Checker)(nil)

// IsStripeHead reports whether a multihash is that of an erasure-coded shard in the pinset.
func (c *Checker) IsStripeHead(hash multihash.Multihash) (bool, error) {
	if c.pinset.ShardCount() == 0 {
		return false, nil
	}
	pin, found, err := c.pinset.Get(cid.NewCidV1(cid.DagCBOR, hash))
	return found && layout.Of(pin).Coded(), err
}
