package api

import (
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

func checkPriority(o *PinOptions) error {
	switch o.Priority {
	case "", PriorityLow, PriorityNormal, PriorityHigh:
		return nil
	}
	return Errorf(CodeInvalid, "unknown priority %q; use low, normal or high", o.Priority)
}

func factorsUnset(o *PinOptions) bool {
	return o.ReplicationFactorMin == 0 && o.ReplicationFactorMax == 0
}

func readNumber(to *int, in Given) (err error) {
	if *to, err = syntax.Integer(in.Text); err != nil {
		return Errorf(CodeInvalid, "%q is not an integer", in.Text)
	}
	return nil
}

// readMaxDepth sets the mode from a depth. It fails if that contradicts the mode parameter.
func readMaxDepth(o *PinOptions, in Given) error {
	var depth int
	if err := readNumber(&depth, in); err != nil {
		return err
	}
	mode, err := o.Mode.withDepth(depth)
	if err == nil {
		o.Mode = mode
	}
	return err
}

// Bytes is a size in bytes, which users write as 10GiB or 500MB.
type Bytes uint64

// String returns the size rounded to binary units.
func (b Bytes) String() string { return humanize.IBytes(uint64(b)) }

func readMaxSize(o *PinOptions, in Given) error {
	size, err := syntax.Size(in.Text)
	if err != nil {
		return Errorf(CodeInvalid, "%v", err)
	}
	if size == 0 { // a pin update would treat 0 as unset and inherit the other pin's limit
		return Errorf(CodeInvalid, "the size limit cannot be 0; omit it to allow any size")
	}
	o.MaxSize = Bytes(size)
	return nil
}

// Most returns the effective size limit of the pin in bytes: the smaller of MaxSize and the peer's
// limit per pin. A limit of 0, given or returned, means none.
func (o *PinOptions) Most(peerLimit uint64) uint64 {
	if own := uint64(o.MaxSize); own > 0 && (peerLimit == 0 || own < peerLimit) {
		return own
	}
	return peerLimit
}

// Exceeded reports whether bytes has reached MaxSize, so that a pin that is still incomplete at
// that size is too large.
func (o *PinOptions) Exceeded(bytes uint64) bool {
	return o.MaxSize > 0 && bytes >= uint64(o.MaxSize)
}

func readExpireIn(o *PinOptions, in Given) error {
	after, err := syntax.Duration(in.Text)
	if err != nil {
		return Errorf(CodeInvalid, "%q is not a duration such as 72h or 30d", in.Text)
	}
	if after < time.Second {
		return Errorf(CodeInvalid, "%q is shorter than a second", in.Text)
	}
	o.ExpireAt = in.Now.Add(after)
	return nil
}

// readExpireAt rejects times in the past, except the zero time, which IPFS Cluster clients send to mean
// never.
func readExpireAt(o *PinOptions, in Given) error {
	at, err := syntax.Time(in.Text)
	switch {
	case err != nil:
		return Errorf(CodeInvalid, "%v", err)
	case at.IsZero():
		at = time.Time{}
	case !at.After(in.Now):
		return Errorf(CodeInvalid, "%q is not in the future", in.Text)
	}
	o.ExpireAt = at
	return nil
}

// metaSyncTime is outside the limits on metadata, because syncs could reach those before versions had a time.
const metaSyncTime = "holdfast-sync-time"

func checkMetadata(o *PinOptions) error {
	keys, size := len(o.Metadata), 0
	if at := o.Metadata[metaSyncTime]; at != "" && len(at) <= len(time.RFC3339Nano) {
		keys, size = keys-1, -len(metaSyncTime)-len(at)
	}
	if keys > MaxMetadataKeys {
		return Errorf(CodeInvalid, "%d metadata keys given; the limit is %d", keys, MaxMetadataKeys)
	}
	for k, v := range o.Metadata {
		if k == "" {
			return Errorf(CodeInvalid, "a metadata key is empty")
		}
		size += len(k) + len(v)
	}
	if size > MaxMetadataBytes {
		return Errorf(CodeInvalid, "the metadata has %d bytes; the limit is %d", size, MaxMetadataBytes)
	}
	return nil
}

// ValidateSpreadBy checks a list of tag names to spread replicas across.
func ValidateSpreadBy(tags []string) error {
	if len(tags) > MaxSpreadBy {
		return Errorf(CodeInvalid, "%d tags given; replicas can be spread across at most %d", len(tags), MaxSpreadBy)
	}
	for i, tag := range tags {
		if tag == "" || strings.ContainsAny(tag, ",= ") || len(tag) > MaxTagBytes {
			return Errorf(CodeInvalid, "%q is not a tag name, such as zone", tag)
		}
		if slices.Contains(tags[:i], tag) {
			return Errorf(CodeInvalid, "duplicate tag %q", tag)
		}
	}
	return nil
}

// ValidateTags checks a list of TAG=VALUE placement constraints.
func ValidateTags(tags []string) error {
	if len(tags) > MaxTags {
		return Errorf(CodeInvalid, "%d tags given; the limit is %d", len(tags), MaxTags)
	}
	for _, tag := range tags {
		if name, value, _ := strings.Cut(tag, "="); name == "" || value == "" || strings.ContainsAny(tag, ", ") || len(tag) > MaxTagBytes {
			return Errorf(CodeInvalid, "%q is not TAG=VALUE, such as zone=eu-1", tag)
		}
	}
	return nil
}

func errUnprotectNeedsForce() error {
	return Errorf(CodeInvalid, "removing protection requires force: omit protect=false and use "+
		"'cluster-ctl pin add --force', or force=true in the REST API")
}
