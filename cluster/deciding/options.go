package deciding

import (
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/state"
)

// mergeOptions is Amended for a request that may not shorten a pin's life: expiry and max-size take the more
// generous value, where unset means unlimited.
func mergeOptions(requested, current api.PinOptions) api.PinOptions {
	out := current.Amended(requested)
	out.ExpireAt, out.MaxSize = laterExpiry(requested.ExpireAt, current.ExpireAt), largerLimit(requested.MaxSize, current.MaxSize)
	return out
}

// laterExpiry returns the later of two expiry times. Zero means never.
func laterExpiry(a, b time.Time) time.Time {
	if a.IsZero() || b.IsZero() {
		return time.Time{}
	}
	if a.Before(b) {
		return b
	}
	return a
}

// largerLimit returns the larger of two size limits. Zero means unlimited.
func largerLimit(a, b api.Bytes) api.Bytes {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// inheritMaxSize returns the max-size for a pin that takes its options from another pin or an
// export. An existing pin's limit never shrinks, because its actual size is not checked, unless its
// mode changes too.
func inheritMaxSize(options *api.PinOptions, current *api.Pin) api.Bytes {
	if current.Revision == 0 || current.Mode != options.Mode {
		return options.MaxSize
	}
	return largerLimit(options.MaxSize, current.MaxSize)
}

// withoutReplacedBy removes the replaced-by marker: pinning a CID again cancels its pending
// replacement.
func withoutReplacedBy(metadata map[string]string) map[string]string {
	return withoutKeys(metadata, api.MetaReplacedBy)
}

// withoutKeys returns metadata without keys. It does not modify metadata, which may be shared.
func withoutKeys(metadata map[string]string, keys ...string) map[string]string {
	if !slices.ContainsFunc(keys, func(key string) bool { _, ok := metadata[key]; return ok }) {
		return metadata
	}
	metadata = maps.Clone(metadata)
	for _, key := range keys {
		delete(metadata, key)
	}
	if len(metadata) == 0 {
		return nil
	}
	return metadata
}

// mergeWithMFS adjusts the merged options when a user's pin and a peer's MFS pin have the same CID.
// A peer unpins its MFS root when the files change, so the pin always becomes the user's, whichever
// came first, and also keeps the MFS content.
func mergeWithMFS(requested, current api.Pin, both api.PinOptions) api.PinOptions {
	switch {
	case requested.IsFiles() && !current.IsFiles():
		both = current.PinOptions
		both.Mode = api.ModeRecursive
	case !requested.IsFiles() && current.IsFiles():
		both.Metadata = withoutKeys(both.Metadata, api.MetaFilesOf, api.MetaFilesIn)
	}
	return both
}

// inherited reports which options come from the cluster's defaults rather than from a user.
// requested holds the request's options, options the merged ones before defaults are applied, and
// the parameter before is the Inherited value of the pin they were merged from.
func inherited(requested, options *api.PinOptions, before api.Inherited) api.Inherited {
	noFactors := func(o *api.PinOptions) bool { return o.ReplicationFactorMin == 0 && o.ReplicationFactorMax == 0 }
	return api.Inherited{
		Replication: noFactors(options) || before.Replication && noFactors(requested),
		Require:     len(options.Require) == 0 || before.Require && len(requested.Require) == 0,
		Avoid:       len(options.Avoid) == 0 || before.Avoid && len(requested.Avoid) == 0,
	}
}

func unionInherited(a, b api.Inherited) api.Inherited {
	return api.Inherited{Replication: a.Replication || b.Replication, Require: a.Require || b.Require, Avoid: a.Avoid || b.Avoid}
}

// storedInherited returns the flags, stored with a pin, that mark its options as cluster defaults:
// none until the command version supports them, and none for empty constraints.
func storedInherited(version uint32, i api.Inherited, options *api.PinOptions) api.Inherited {
	if version < (state.SetPolicyCommand{}).Version() { // the flags came with the same command version as SetPolicyCommand
		return api.Inherited{}
	}
	i.Require, i.Avoid = i.Require && len(options.Require) > 0, i.Avoid && len(options.Avoid) > 0
	return i
}

// inherit resolves a pin-update. It returns the options taken from the source pin, the holders to
// start from, and the source's Inherited flags.
func (c *Decider) inherit(namespace string, options api.PinOptions, current api.Pin,
	now time.Time) (api.PinOptions, []peer.ID, api.Inherited, error) {
	if !options.PinUpdate.Defined() {
		return options, current.Allocations, api.Inherited{}, nil
	}
	from, exists, err := c.updateBase(namespace, options.PinUpdate)
	if err != nil {
		return options, nil, api.Inherited{}, err
	}
	if !exists {
		return options, nil, api.Inherited{}, api.Errorf(api.CodeNotFound, "pin-update: %s is not part of the pinset", options.PinUpdate)
	}
	have := current.Allocations
	if len(have) == 0 {
		have = c.successors(from.Allocations) // they already have most of the blocks
	}
	out := options.Updating(from.PinOptions)
	if options.ExpireAt.IsZero() { // the request sets no expiry
		if out.ExpireAt = from.InheritedExpiry(now); current.Revision != 0 {
			out.ExpireAt = laterExpiry(out.ExpireAt, current.ExpireAt)
		}
	}
	if options.MaxSize == 0 {
		out.MaxSize = inheritMaxSize(&out, &current)
	}
	return out, have, from.Inherited, nil
}

// applyDefaults fills in default options and runs the checks that need cluster state. A protected
// pin stays protected when it is pinned again, so that a routine re-add does not unprotect it.
func (c *Decider) applyDefaults(options *api.PinOptions, current api.Pin, now time.Time) error {
	options.Protect = options.Protect || current.Protect
	if options.Mode == "" {
		options.Mode = api.ModeRecursive
	}
	lo, hi := c.defaultFactors(withCodedFactors(*options))
	if err := api.ValidateFactors(lo, hi); err != nil {
		return err
	}
	options.ReplicationFactorMin, options.ReplicationFactorMax = lo, hi
	if options.InShards() {
		if err := c.checkShardOptions(options); err != nil {
			return err
		}
	}
	defaults := api.PinOptions{Require: c.cfg.Require, Avoid: c.cfg.Avoid}
	if defaults.AsksNew() && defaults.Since() <= c.deps.State.Version() {
		*options = defaults.Under(*options)
	}
	if !options.ExpireAt.IsZero() && !options.ExpireAt.Equal(current.ExpireAt) {
		if err := c.deps.Peers.CheckClock(); err != nil {
			return err
		}
	}
	if !options.ExpireAt.IsZero() && !options.ExpireAt.After(now) {
		return api.Errorf(api.CodeInvalid, "expire-at %s is in the past", options.ExpireAt.Format(time.RFC3339))
	}
	options.ExpireAt = options.ExpireAt.UTC().Truncate(time.Second)
	return c.checkDepthSupport(options)
}

// defaults returns the current default replication factors.
func (c *Decider) defaults() (lo, hi int) {
	if source, ok := c.deps.Monitor.(factors.Source); ok {
		return source.DefaultFactors()
	}
	return c.cfg.DefaultMin, c.cfg.DefaultMax
}

// defaultFactors returns the replication factors of options, with defaults for those that are unset.
func (c *Decider) defaultFactors(options api.PinOptions) (lo, hi int) {
	lo, hi = options.ReplicationFactorMin, options.ReplicationFactorMax
	defaultMin, defaultMax := c.defaults()
	switch {
	case lo == 0 && hi == 0:
		lo, hi = defaultMin, defaultMax
	case lo == 0 && hi == api.Everywhere:
		lo = api.Everywhere
	case lo == 0:
		lo = min(max(defaultMin, 1), hi)
	case hi == 0 && lo == api.Everywhere:
		hi = api.Everywhere
	case hi == 0:
		hi = max(defaultMax, lo)
	}
	return lo, hi
}

// pinnedLargerThan reports whether a peer has finished a copy larger than size. An unproven one counts,
// because the limit would prevent its repair.
func pinnedLargerThan(holder copies.Holder, size api.Bytes) bool {
	return holder.Finished() && holder.Bytes > uint64(size)
}

// checkDepthSupport rejects a depth-limited pin on all peers if some peer does not support such pins.
func (c *Decider) checkDepthSupport(o *api.PinOptions) error {
	if o.Mode.MaxDepth() < 1 || o.ReplicationFactorMin != api.Everywhere {
		return nil
	}
	for _, v := range c.deps.Monitor.View() {
		if v.Report.NoLevels {
			return api.Errorf(api.CodeUnsupported,
				"%s uses an external IPFS node, which does not support depth-limited pins, so this pin cannot go on every peer; "+
					"set a replica count, for example --replication 2", v.Report.Name)
		}
	}
	return nil
}
