package api

import (
	"net/url"
	"slices"
	"strings"
	"time"
)

// Option describes one field of PinOptions. See Options.
type Option struct {
	Key    string  // JSON key
	Params []Param // query parameters that set the option; the last one present wins
	Update Update
	// Since is the first log command version that supports the option, or 0 if all do. Options added
	// later appear in JSON only when set.
	Since uint32

	// InMeta reports whether Pinning Service API clients, which have no parameter for the option, can
	// set it through metadata.
	InMeta bool

	// Open reports whether the option is unset, so that a default applies. If nil, it is the negation of Given.
	Open  func(*PinOptions) bool
	Check func(*PinOptions) error       // validates the value; nil if every value is valid
	Write func(*PinOptions, url.Values) // encodes an option that is set as query parameters
	Given func(*PinOptions) bool        // reports whether the option is set; defaults to comparing with the zero value

	// These accessors are set by newOption from the PinOptions field.
	Value func(*PinOptions) any
	Copy  func(to, from *PinOptions)
	Equal func(a, b *PinOptions) bool
}

// Update says where an option comes from when a pin inherits the options of another pin
// (pin_update).
type Update int

// Sources of an option in a pin update.
const (
	Kept      Update = iota // always the other pin
	Asked                   // the request if it sets the option, otherwise the other pin
	OfRequest               // always the request
)

// Param describes a query parameter and the corresponding cluster-ctl flag.
type Param struct {
	Name    string // a name ending in "-KEY" matches every name with that prefix
	Kind    Kind
	Means   string // description in the API reference
	Example string // sample value; empty if another parameter of the option has one
	Read    func(*PinOptions, Given) error

	Flag    string   // empty if cluster-ctl has no such flag
	Short   []string // flag aliases
	Default string   // default shown in the help
	Help    string   // flag help; the word in backquotes is the placeholder for the value
}

// Keyed reports whether p is a family of parameters, one per key. Its flag takes KEY=VALUE.
func (p *Param) Keyed() bool { return strings.HasSuffix(p.Name, "-KEY") }

// Kind is the type of a parameter's value, as named in the API reference.
type Kind string

// Parameter types.
const (
	Words      Kind = "text"
	Number     Kind = "whole number"
	Count      Kind = "number from 0"
	Switch     Kind = "true or false"
	Time       Kind = "time"
	Duration   Kind = "duration"
	ContentID  Kind = "CID"
	PeerIDs    Kind = "peer IDs"
	Multiaddrs Kind = "multiaddrs"
)

// Given is the value supplied for a parameter.
type Given struct {
	Text string // the value; can be empty only for metadata
	Key  string // the KEY of a meta-KEY parameter
	Now  time.Time
}

// metaPrefix is the prefix of metadata query parameters.
const metaPrefix = "meta-"

// newOption completes o with accessors for the PinOptions field that of points to.
func newOption[T any](o Option, of func(*PinOptions) *T, equal func(a, b T) bool) *Option {
	var zero T
	if o.Given == nil {
		o.Given = func(p *PinOptions) bool { return !equal(*of(p), zero) }
	}
	o.Value = func(p *PinOptions) any { return *of(p) }
	o.Copy = func(to, from *PinOptions) { *of(to) = *of(from) }
	o.Equal = func(a, b *PinOptions) bool { return equal(*of(a), *of(b)) }
	if o.Open == nil {
		o.Open = func(p *PinOptions) bool { return !o.Given(p) }
	}
	return &o
}

func equalValues[T comparable](a, b T) bool { return a == b }

func joinCommas[T interface{ String() string }](items []T) string {
	out := make([]string, len(items))
	for i, item := range items {
		out[i] = item.String()
	}
	return strings.Join(out, ",")
}

// ParamError reports an invalid query parameter.
type ParamError struct {
	Param *Param
	Name  string // the name used in the request
	Err   error
}

// Error returns the message, including the parameter name.
func (e *ParamError) Error() string { return "parameter " + e.Name + " invalid: " + e.Err.Error() }

// Unwrap returns the underlying error.
func (e *ParamError) Unwrap() error { return e.Err }

// ReadPinOptions parses and validates the pin options in a query. Empty and unrelated parameters
// are ignored. Errors have code invalid.
func ReadPinOptions(q url.Values, now time.Time) (PinOptions, error) {
	if len(q) == 0 {
		return PinOptions{Mode: ModeRecursive}, nil // fast path for the common case
	}
	o := PinOptions{Mode: ModeRecursive}
	for _, option := range Options {
		for i := range option.Params {
			if err := option.Params[i].read(&o, q, now); err != nil {
				return o, err
			}
		}
	}
	return o, o.Validate()
}

func (p *Param) read(o *PinOptions, q url.Values, now time.Time) error {
	if p.Keyed() {
		for name, values := range q {
			if key, ok := strings.CutPrefix(name, metaPrefix); ok && key != "" {
				if err := p.Read(o, Given{Key: key, Text: values[0], Now: now}); err != nil {
					return &ParamError{Param: p, Name: name, Err: err}
				}
			}
		}
		return nil
	}
	text := q.Get(p.Name)
	if text == "" {
		return nil
	}
	if err := p.Read(o, Given{Text: text, Now: now}); err != nil {
		return &ParamError{Param: p, Name: p.Name, Err: err}
	}
	return nil
}

// Query encodes the options as query parameters for ReadPinOptions.
func (o PinOptions) Query() url.Values {
	q := url.Values{}
	for _, option := range Options {
		if option.Given(&o) {
			option.Write(&o, q)
		}
	}
	return q
}

// Validate performs the checks that do not depend on cluster state. Errors have code invalid.
func (o *PinOptions) Validate() error {
	for _, option := range Options {
		if option.Check != nil {
			if err := option.Check(o); err != nil {
				return err
			}
		}
	}
	return nil
}

// Same reports whether o and other have the same value for every pin option.
func (o PinOptions) Same(other PinOptions) bool {
	return !slices.ContainsFunc(Options, func(option *Option) bool { return !option.Equal(&o, &other) })
}

// Under returns options with every unset option taken from o.
func (o PinOptions) Under(options PinOptions) PinOptions {
	out := options
	for _, option := range Options {
		if option.Open(&options) {
			option.Copy(&out, &o)
		}
	}
	return out
}

// Updating returns the options of a pin update: o holds the requested options, and other those of
// the pin being updated.
func (o PinOptions) Updating(other PinOptions) PinOptions {
	for _, option := range Options {
		if option.Update == OfRequest || option.Update == Asked && option.Given(&o) {
			option.Copy(&other, &o)
		}
	}
	if o.InShards() { // each shard gets its own holders
		other.UserAllocations = o.UserAllocations
	}
	return other
}

// Since returns the lowest log command version that supports all options set in o.
func (o PinOptions) Since() uint32 {
	version := uint32(1)
	if o.Mode.MaxDepth() > 0 {
		version = depthSince
	}
	if !o.AsksNew() {
		return version
	}
	return max(version, o.optionsVersion())
}

// Log command versions that introduced depth-limited pins and max-size.
const (
	depthSince   = 6
	maxSizeSince = 7
)

// AsksNew reports whether o sets an option that log command version 1 lacks. It is a cheap test to
// run before Since, which walks the Options table and forces a heap copy of o.
func (o *PinOptions) AsksNew() bool {
	return o.Priority != "" || o.Protect || o.MaxSize > 0 || o.InShards() || o.Places()
}

// Places reports whether o has placement constraints.
func (o *PinOptions) Places() bool { return len(o.Require)+len(o.Avoid)+len(o.SpreadBy) > 0 }

// HasTags reports whether o requires or avoids tags.
func (o *PinOptions) HasTags() bool { return len(o.Require)+len(o.Avoid) > 0 }

func (o PinOptions) optionsVersion() uint32 {
	version := uint32(1)
	for _, option := range Options {
		if option.Since > version && option.Given(&o) {
			version = option.Since
		}
	}
	return version
}
