package reduction

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Limits on the former values in a warning, in bytes.
const (
	maxValue  = 100
	maxValues = 600
)

// ResetWarning names the options that a request with the options asked has changed from old to next without
// setting them, and says how to keep them. It returns "" if there are none.
func ResetWarning(id api.Cid, asked, old, next api.PinOptions) string {
	values, flags := Unrepeated(asked, old, next)
	if flags == "" {
		return ""
	}
	return fmt.Sprintf("Pinning %s again reset the options that were not repeated: %s. To keep them, pin it again with these values (%s in cluster-ctl).",
		id, values, flags)
}

// Unrepeated lists the options of old that differ in next although asked does not set them: their former values, and
// their flags in cluster-ctl. Both are "" if there are none.
func Unrepeated(asked, old, next api.PinOptions) (formerValues, flagNames string) {
	if asked.Mode == api.ModeRecursive { // the APIs fill in this default
		asked.Mode = ""
	}
	asked.ShardSize = old.ShardSize // stored shards keep their size
	asked.Metadata, old.Metadata, next.Metadata = nil, lostMetadata(old.Metadata, next.Metadata), nil
	var values, metadata, flags []string
	for _, option := range api.Options {
		if option.Update == api.OfRequest || option.Given(&asked) || !option.Given(&old) || option.Equal(&old, &next) {
			continue
		}
		former, to := url.Values{}, &values
		if option.Write(&old, former); option.Params[0].Keyed() {
			to = &metadata // last, because it can be long
		}
		for _, name := range slices.Sorted(maps.Keys(former)) {
			*to = append(*to, fmt.Sprintf("%s=%q", strings.Trim(fmt.Sprintf("%q", clip(name)), `"`), clip(former.Get(name))))
		}
		flags = append(flags, "--"+option.Params[0].Flag)
	}
	return list(append(values, metadata...)), strings.Join(flags, ", ")
}

// lostMetadata returns the entries of old whose keys next lacks, except those that the cluster writes.
func lostMetadata(old, next map[string]string) map[string]string {
	lost := maps.Clone(old)
	maps.DeleteFunc(lost, func(key, _ string) bool {
		_, kept := next[key]
		return kept || strings.HasPrefix(key, "holdfast-") || strings.HasPrefix(key, "holdfast.")
	})
	return lost
}

func clip(text string) string {
	if len(text) <= maxValue {
		return text
	}
	return strings.ToValidUTF8(text[:maxValue], "") + "..."
}

// list joins as many values as fit.
func list(values []string) string {
	size := 0
	for i, value := range values {
		if size += len(value) + len(", "); size > maxValues && i > 0 {
			return fmt.Sprintf("%s and %d more", strings.Join(values[:i], ", "), len(values)-i)
		}
	}
	return strings.Join(values, ", ")
}
