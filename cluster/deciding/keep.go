package deciding

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// mergeOptions returns the options for re-pinning an existing pin. Options that the request omits
// are kept, except that expiry and max-size take the more generous value, where unset means
// unlimited. Only a request that replaces the pin can lower those.
func mergeOptions(requested, current api.PinOptions) api.PinOptions {
	out := current.Under(requested)
	out.UserAllocations, out.PinUpdate = requested.UserAllocations, requested.PinUpdate // never carried over
	out.ReplicationFactorMin, out.ReplicationFactorMax = mergeFactors(requested, current)
	out.ExpireAt = laterExpiry(requested.ExpireAt, current.ExpireAt)
	out.MaxSize = largerLimit(requested.MaxSize, current.MaxSize)
	if len(current.Metadata) > 0 {
		out.Metadata = maps.Clone(current.Metadata)
		maps.Copy(out.Metadata, requested.Metadata)
	}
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

// inheritExpiry returns the expiry of a pin that updates as: it gets the same lifetime, counted
// from now. With the same expiry time it could expire at once.
func inheritExpiry(as api.Pin, now time.Time) time.Time {
	if as.ExpireAt.IsZero() || as.Timestamp.IsZero() {
		return as.ExpireAt
	}
	return laterExpiry(as.ExpireAt, now.Add(as.ExpireAt.Sub(as.Timestamp.Truncate(time.Second))))
}

// largerLimit returns the larger of two size limits. Zero means unlimited.
func largerLimit(a, b api.Bytes) api.Bytes {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// inheritMaxSize returns the max-size for a pin that takes its options from another pin or an
// export. The limit never shrinks, because the pin's actual size is not checked. A limit set for
// another mode is ignored.
func inheritMaxSize(options *api.PinOptions, current *api.Pin) api.Bytes {
	if current.Revision == 0 || current.Mode != options.Mode {
		return options.MaxSize
	}
	return largerLimit(options.MaxSize, current.MaxSize)
}

// mergeFactors applies the requested replication factors and adjusts an omitted one only as far as needed.
func mergeFactors(requested, current api.PinOptions) (lo, hi int) {
	lo, hi = requested.ReplicationFactorMin, requested.ReplicationFactorMax
	switch {
	case lo == 0 && hi == 0:
		return current.ReplicationFactorMin, current.ReplicationFactorMax
	case lo == 0 && hi > 0 && current.ReplicationFactorMin > 0:
		lo = min(current.ReplicationFactorMin, hi)
	case hi == 0 && lo > 0 && current.ReplicationFactorMax > 0:
		hi = max(current.ReplicationFactorMax, lo)
	}
	return lo, hi
}

// withoutReplacedBy removes the replaced-by marker: pinning a CID again cancels its pending
// replacement.
func withoutReplacedBy(metadata map[string]string) map[string]string {
	return withoutKeys(metadata, api.MetaReplacedBy)
}

// withoutKeys returns metadata without keys. It does not modify metadata, which may be shared.
func withoutKeys(metadata map[string]string, keys ...string) map[string]string {
	if !slices.ContainsFunc(keys, func(key string) bool { _, there := metadata[key]; return there }) {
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
