package api

import (
	"maps"
	"slices"
	"strings"
)

// Reset names the stored options that a request returns to their defaults before it sets its own.
// All other options stay as they are.
type Reset struct {
	// Clear lists options by their flags or parameters, such as name or replication. meta-KEY is one
	// metadata entry, and metadata all of them.
	Clear []string `json:"clear,omitempty" codec:",omitempty"`
	// All resets every option, so that those of the request replace them.
	All bool `json:"replace_options,omitempty" codec:",omitempty"`
}

// IsZero reports whether r resets nothing.
func (r Reset) IsZero() bool { return !r.All && len(r.Clear) == 0 }

// Validate checks that Clear names only options that a pin stores. Errors have code invalid.
func (r Reset) Validate() error {
	for _, name := range r.Clear {
		if _, isKey := metadataKey(name); isKey || clearable(name) != nil {
			continue
		}
		var known []string
		for _, option := range Options {
			if flag := option.Params[0].Flag; clearable(flag) != nil {
				known = append(known, flag)
			}
		}
		return Errorf(CodeInvalid, "cannot clear %s; the options are %s, and meta-KEY for one metadata entry", quoteShort(name), strings.Join(known, ", "))
	}
	return nil
}

func metadataKey(name string) (key string, ok bool) {
	key, ok = strings.CutPrefix(name, metaPrefix)
	return key, ok && key != ""
}

// clearable returns the stored option that has a flag or parameter, or nil.
func clearable(name string) *Option {
	for _, option := range Options {
		if name != "" && option.Update != OfRequest &&
			slices.ContainsFunc(option.Params, func(p Param) bool { return p.Name == name || p.Flag == name }) {
			return option
		}
	}
	return nil
}

// Apply returns o without the options that r resets. It does not modify the metadata of o.
func (r Reset) Apply(o PinOptions) PinOptions {
	if r.All {
		return PinOptions{}
	}
	for _, name := range r.Clear {
		if key, isKey := metadataKey(name); isKey {
			o.Metadata = maps.Clone(o.Metadata)
			delete(o.Metadata, key)
		} else if option := clearable(name); option != nil {
			option.Copy(&o, &PinOptions{})
		}
		if name == "replication" { // a parameter of the maximum that sets both factors
			o.ReplicationFactorMin = 0
		}
	}
	return o
}

// Amended returns the stored options o with those that a request has set. Metadata is merged by key, and a
// replication factor that is not set moves only as far as the other requires. The expiry is always that of the request.
func (o PinOptions) Amended(requested PinOptions) PinOptions {
	out := o.Under(requested)
	out.Prefer, out.PinUpdate, out.ExpireAt = requested.Prefer, requested.PinUpdate, requested.ExpireAt
	if requested.InShards() { // each shard gets its own holders
		out.UserAllocations = nil
	}
	switch lo, hi := &out.ReplicationFactorMin, &out.ReplicationFactorMax; {
	case *lo == 0 && *hi > 0 && o.ReplicationFactorMin > 0:
		*lo = min(o.ReplicationFactorMin, *hi)
	case *hi == 0 && *lo > 0 && o.ReplicationFactorMax > 0:
		*hi = max(o.ReplicationFactorMax, *lo)
	}
	if len(o.Metadata) > 0 {
		out.Metadata = maps.Clone(o.Metadata)
		maps.Copy(out.Metadata, requested.Metadata)
	}
	return out
}
